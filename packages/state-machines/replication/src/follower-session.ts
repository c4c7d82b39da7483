// The follower's side of a fetch session with one leader broker, for all partitions followed there. Collects
// changes into messages, assigns responses to partitions, and opens a new session when the leader has lost
// the old one, a message is missing, or the leader is silent for too long.
//
// Contract: the cost depends on the number of changes, not of partitions, except once when a session is lost.
// At most `windowBytes` plus one read of the leader wait here to be appended.

import { invariant, totalByteLength, type BrokerEpoch, type Offset } from '@tidemark/core';
import type { RequestedPosition } from './partition-follower.ts';
import {
  MAX_MESSAGE_ENTRIES,
  type FollowerMessage,
  type LeaderEntry,
  type LeaderMessage,
  type ResetMessage,
  type SessionId,
  type SlotResponse,
  type FollowerSubscription,
} from './session-message.ts';

export interface FollowerSessionOptions {
  /** Epoch of this broker incarnation. */
  readonly brokerEpoch: BrokerEpoch;
  /** Limit of batch bytes that are in flight or wait to be appended. */
  readonly windowBytes: number;
  /** An empty message is sent after this time without another one, in ms. */
  readonly keepAliveMs: number;
  /**
   * A new session is opened after this time without a message from the leader, in ms. Several times
   * `keepAliveMs`.
   */
  readonly timeoutMs: number;
  readonly nowMs: number;
}

/** The position from which to follow a partition. */
export interface SubscriptionRequest extends Omit<FollowerSubscription, 'slot' | keyof RequestedPosition> {
  readonly position: RequestedPosition;
}

/** A response of the leader with the position that it belongs to. */
interface PartitionResponse<P> {
  readonly partition: P;
  readonly requested: RequestedPosition;
  readonly response: SlotResponse;
}

export interface FollowerReceiveResult<P> {
  readonly responses: readonly PartitionResponse<P>[];
  /** Partitions to subscribe again from their current positions, because a new session has started. */
  readonly lost: readonly P[];
}

interface Slot<P> {
  readonly partition: P;
  readonly requested: RequestedPosition;
  readonly subscription: FollowerSubscription;
  /** The pieces received so far of batches that the leader is sending in several messages. */
  readonly pieces: Uint8Array[];
  isSent: boolean;
  /**
   * The follower's latest acknowledged offset and log start offset, whether or not they were sent to the
   * leader yet.
   */
  acknowledged: Offset;
  logStart: Offset;
}

/**
 * Once this fraction of the flow control window has become free, the follower sends a message just to grant
 * the leader new credit.
 */
const CREDIT_SLACK = 1 / 4;

export class FollowerSession<P> {
  readonly #options: FollowerSessionOptions;
  #number = 1;
  #nextSlot = 1;
  #sequence = 0;
  #expected = 0;
  readonly #slots = new Map<number, Slot<P>>();
  readonly #byPartition = new Map<P, Slot<P>>();
  /** Changes that were not sent yet. */
  #fresh = new Set<Slot<P>>();
  #acknowledged = new Set<Slot<P>>();
  #logStarts = new Set<Slot<P>>();
  #gone: number[] = [];
  #receipt: number | undefined;
  /** Batch bytes received in this session. */
  #receivedBytes = 0;
  /** Batch bytes received in any session that are not consumed yet. */
  #waitingBytes = 0;
  #reportedCredit = 0;
  #lastSentMs = -Infinity;
  #lastHeardMs: number;

  constructor(options: FollowerSessionOptions) {
    this.#options = options;
    this.#lastHeardMs = options.nowMs;
  }

  get id(): SessionId {
    return { brokerEpoch: this.#options.brokerEpoch, number: this.#number };
  }

  /** Follows the partition from this position and replaces its previous subscription. */
  subscribe(partition: P, { position, ...where }: SubscriptionRequest): void {
    this.unsubscribe(partition);
    const { fetchOffset, lastFetchedEpoch, leaderEpoch } = position;
    const subscription = { leaderEpoch, fetchOffset, lastFetchedEpoch, slot: this.#nextSlot++, ...where };
    const { acknowledgeableEnd: acknowledged, logStartOffset: logStart } = where;
    invariant(acknowledged <= fetchOffset, 'a follower acknowledges only what it has', {
      acknowledged,
      fetchOffset,
    });
    const slot = {
      partition,
      requested: position,
      subscription,
      pieces: [],
      isSent: false,
      acknowledged,
      logStart,
    };
    this.#slots.set(subscription.slot, slot);
    this.#byPartition.set(partition, slot);
    this.#fresh.add(slot);
  }

  unsubscribe(partition: P): void {
    const slot = this.#byPartition.get(partition);
    if (slot === undefined) return;
    this.#drop(slot);
    if (slot.isSent) this.#gone.push(slot.subscription.slot);
  }

  /** Called when the partition's replica has durably replicated everything below `endOffset`. */
  acknowledged(partition: P, endOffset: Offset): void {
    const slot = this.#byPartition.get(partition);
    if (slot === undefined || endOffset <= slot.acknowledged) return;
    slot.acknowledged = endOffset;
    if (slot.isSent) this.#acknowledged.add(slot);
  }

  /** Called when the partition's replica has durably deleted everything below `logStartOffset`. */
  logStartMoved(partition: P, logStartOffset: Offset): void {
    const slot = this.#byPartition.get(partition);
    if (slot === undefined || logStartOffset <= slot.logStart) return;
    slot.logStart = logStartOffset;
    if (slot.isSent) this.#logStarts.add(slot);
  }

  /**
   * Called when `bytes` of received batches were appended or discarded. Allows the leader to send the same
   * amount again.
   */
  consumed(bytes: number): void {
    invariant(bytes <= this.#waitingBytes, 'received bytes are consumed once', {
      bytes,
      waitingBytes: this.#waitingBytes,
    });
    this.#waitingBytes -= bytes;
  }

  receive(message: LeaderMessage | ResetMessage, nowMs: number): FollowerReceiveResult<P> {
    const { session } = message;
    const isMine = session.brokerEpoch === this.#options.brokerEpoch && session.number === this.#number;
    if (!isMine) return { responses: [], lost: [] };
    if (message.type === 'reset') return { responses: [], lost: this.#restart(nowMs) };
    if (message.sequence < this.#expected) return { responses: [], lost: [] };
    if (message.sequence > this.#expected) return { responses: [], lost: this.#restart(nowMs) };
    this.#expected += 1;
    this.#lastHeardMs = nowMs;
    if (message.wantsReceipt === true) this.#receipt = message.sequence;
    const responses: PartitionResponse<P>[] = [];
    for (const { slot: number, response } of message.responses) {
      const slot = this.#slots.get(number);
      if ('parts' in response) this.#receivedBytes += response.sizeBytes;
      if (slot === undefined) continue;
      if ('parts' in response) this.#waitingBytes += response.sizeBytes;
      else if (response.type !== 'progress') this.#drop(slot);
      const { partition, requested } = slot;
      const whole = assemble(slot.pieces, response);
      if (whole !== undefined) responses.push({ partition, requested, response: whole });
    }
    return { responses, lost: [] };
  }

  /**
   * Restarts the session timeout. Called while other data is arriving on the link, because the leader's
   * messages may be queued behind that data.
   */
  linkBusy(nowMs: number): void {
    this.#lastHeardMs = nowMs;
  }

  /** This broker could not listen for `delayMs`, so that time does not count as silence of the leader. */
  excuse(delayMs: number, nowMs: number): void {
    this.#lastHeardMs = Math.min(nowMs, this.#lastHeardMs + delayMs);
  }

  /** Opens a new session if the leader was silent for too long. Returns the partitions to subscribe again. */
  tick(nowMs: number): readonly P[] {
    return nowMs - this.#lastHeardMs < this.#options.timeoutMs ? [] : this.#restart(nowMs);
  }

  /** Monotonic time of the next timeout for `tick` or `takeMessage`, in ms. */
  get nextDeadlineMs(): number {
    const { keepAliveMs, timeoutMs } = this.#options;
    return Math.min(this.#lastSentMs + keepAliveMs, this.#lastHeardMs + timeoutMs);
  }

  /** Whether `takeMessage` would return a message. */
  hasMessage(nowMs: number): boolean {
    const unreported = this.#fresh.size + this.#acknowledged.size + this.#logStarts.size + this.#gone.length;
    if (unreported > 0 || this.#receipt !== undefined) return true;
    const { windowBytes, keepAliveMs } = this.#options;
    if (this.#credit() - this.#reportedCredit >= windowBytes * CREDIT_SLACK) return true;
    return nowMs - this.#lastSentMs >= keepAliveMs;
  }

  /**
   * Returns the next message, or undefined if there is nothing to send. Call this method until it returns
   * undefined, and send the messages in order.
   */
  takeMessage(nowMs: number): FollowerMessage | undefined {
    if (!this.hasMessage(nowMs)) return undefined;
    const credit = this.#credit();
    this.#lastSentMs = nowMs;
    this.#reportedCredit = credit;
    const receipt = this.#receipt;
    this.#receipt = undefined;
    const message: FollowerMessage = {
      type: 'follower',
      session: this.id,
      sequence: this.#sequence++,
      creditBytes: credit,
      unsubscribed: this.#gone.splice(0, MAX_MESSAGE_ENTRIES),
      subscribed: take(this.#fresh, (slot) => {
        slot.isSent = true;
        return { ...slot.subscription, acknowledgeableEnd: slot.acknowledged, logStartOffset: slot.logStart };
      }),
      acknowledged: take(this.#acknowledged, ({ subscription: { slot }, acknowledged: endOffset }) => ({
        slot,
        endOffset,
      })),
      logStarts: take(this.#logStarts, ({ subscription: { slot }, logStart: logStartOffset }) => ({
        slot,
        logStartOffset,
      })),
    };
    return receipt === undefined ? message : { ...message, receipt };
  }

  #credit(): number {
    return this.#receivedBytes + Math.max(0, this.#options.windowBytes - this.#waitingBytes);
  }

  #drop(slot: Slot<P>): void {
    this.consumed(totalByteLength(slot.pieces));
    this.#slots.delete(slot.subscription.slot);
    this.#byPartition.delete(slot.partition);
    invariant(this.#slots.size === this.#byPartition.size, 'each followed partition has one slot');
    this.#fresh.delete(slot);
    this.#acknowledged.delete(slot);
    this.#logStarts.delete(slot);
  }

  #restart(nowMs: number): readonly P[] {
    const lost = [...this.#byPartition.keys()];
    this.#number += 1;
    this.#sequence = 0;
    this.#expected = 0;
    this.#receipt = undefined;
    for (const { pieces } of this.#slots.values()) this.consumed(totalByteLength(pieces));
    this.#slots.clear();
    this.#byPartition.clear();
    this.#fresh.clear();
    this.#acknowledged.clear();
    this.#logStarts.clear();
    this.#gone = [];
    this.#receivedBytes = 0;
    this.#reportedCredit = 0;
    // Announce the new session immediately, even without subscriptions.
    this.#lastSentMs = -Infinity;
    this.#lastHeardMs = nowMs;
    return lost;
  }
}

/**
 * Reassembles batches that the leader sent in pieces. A `piece` response is added to `pieces`, and the result
 * is undefined. A `batches` response is returned with the collected pieces prepended. Other responses are
 * returned unchanged.
 */
function assemble(pieces: Uint8Array[], response: LeaderEntry['response']): SlotResponse | undefined {
  if (response.type === 'piece') {
    // Copy the bytes, because the buffer of the message may be reused before the last piece arrives.
    for (const part of response.parts) pieces.push(new Uint8Array(part));
    return undefined;
  }
  if (response.type !== 'batches' || pieces.length === 0) return response;
  const parts = [...pieces.splice(0), ...response.parts];
  return { ...response, parts, sizeBytes: totalByteLength(parts) };
}

function take<S, T>(slots: Set<S>, map: (slot: S) => T): readonly T[] {
  const taken: T[] = [];
  for (const slot of slots) {
    if (taken.length >= MAX_MESSAGE_ENTRIES) break;
    slots.delete(slot);
    taken.push(map(slot));
  }
  return taken;
}
