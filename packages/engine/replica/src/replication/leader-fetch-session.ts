// The leader's side of the fetch session with one follower broker: checks the requested positions, reads
// batches and sends messages. Contract: all events of one event loop turn share a message. Requests that
// arrive before this broker knows that it leads are kept until then.

import { type TokenBucket, DelayMeter, type ListeningClock } from '@tidemark/async';
import {
  type BrokerId,
  BufferLease,
  type DeadlineClock,
  DeadlineTimer,
  type Failure,
  failure,
  isFailure,
  type Offset,
  type PartitionIndex,
  TidemarkError,
  type TopicId,
} from '@tidemark/core';
import {
  LeaderSession,
  type FollowerAcknowledgement,
  type FollowerFetchRequest,
  type FetchDecision,
  type FollowerMessage,
  type LogStartNotice,
  type LogReadRequest,
  type SessionMessage,
  type SlotEnd,
  type ReplicaOffsets,
  type FollowerSubscription,
} from '@tidemark/replication';
import type { FollowerRead } from './follower-read.ts';
import type { ReplicationSettings } from './replication-settings.ts';

/** A led partition, as a session serves it to a follower. */
export interface SessionLeaderReplica {
  readonly offsets: ReplicaOffsets;
  /** See `LogThinning.offloadedEnd`. */
  readonly offloadedEnd?: number;
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  /** Handles a follower's fetch request. If the position is accepted, the session starts to serve it. */
  onFollowerFetch(request: FollowerFetchRequest): FetchDecision;
  followerAcknowledged(acknowledgement: FollowerAcknowledgement): void;
  followerLogStartMoved(notice: LogStartNotice): void;
  servedBy(session: LeaderFetchSession): void;
  notServedBy(session: LeaderFetchSession): void;
  isThrottledFor(follower: BrokerId): boolean;
  meterRead(follower: BrokerId, sizeBytes: number, offsetCount: number): number;
  isCatchingUp(follower: BrokerId): boolean;
  producersAtStart(): Uint8Array | undefined;
  read(
    offset: Offset,
    maxBytes: number,
    follower: BrokerId,
    lease: BufferLease,
  ): FollowerRead | Promise<FollowerRead>;
}

/**
 * Returns the leading replica, an error, or 'early' if this broker may become the leader once it has the
 * newer metadata.
 */
export type LeaderLookup = (
  topicId: TopicId,
  partition: PartitionIndex,
  leaderEpoch: number,
) => SessionLeaderReplica | Failure | 'early';

export interface SessionEndpointOptions {
  readonly peer: BrokerId;
  readonly settings: ReplicationSettings;
  readonly clock: DeadlineClock;
  readonly listening: ListeningClock;
  /** Returns false if the message was dropped. */
  readonly send: (message: SessionMessage) => boolean;
  readonly onError: (cause: unknown, doing: string) => void;
}

export interface LeaderFetchSessionOptions extends SessionEndpointOptions {
  readonly find: LeaderLookup;
  /** Quota for throttled followers. */
  readonly quota: TokenBucket;
}

/**
 * After sending batches, waits this long for an acknowledgement before sending more, in ms. Batches appended
 * in the meantime share one message, one write and one sync on the follower.
 */
const HOLD_MS = 5;
/**
 * Delay for sending a high watermark without batches, in ms. It applies only to followers without consumers,
 * where nothing waits for it: a new leader learns it from its followers.
 */
const PROGRESS_DELAY_MS = 50;

/** A new session subscribes to thousands of partitions at once. This many are decided in one step. */
export const SUBSCRIPTIONS_PER_STEP = 250;

/** A session ends after this many keep-alive intervals without a message. */
export const MAX_MISSED_KEEP_ALIVES = 4;

export class LeaderFetchSession {
  readonly #options: LeaderFetchSessionOptions;
  readonly #session: LeaderSession<SessionLeaderReplica>;
  /** Subscriptions by slot that wait for their turn, or until this broker knows that it leads. */
  readonly #unchecked = new Map<number, FollowerSubscription>();
  /** The batches that were read and not yet passed to the network. */
  readonly #unsent = new BufferLease();
  readonly #timer: DeadlineTimer;
  readonly #delays: DelayMeter;
  /**
   * Time until which nothing more is sent after a message with batches, unless the follower acknowledges some
   * of them first.
   */
  #heldUntilMs = -Infinity;
  /** Time until which throttled reads wait for the quota. */
  #throttledUntilMs = -Infinity;
  /** Whether `#unchecked` may have subscriptions that can be decided now. */
  #isCheckDue = false;
  #isFlushing = false;
  #isClosed = false;

  constructor(options: LeaderFetchSessionOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => this.#due());
    this.#delays = new DelayMeter(options.listening);
    const { fetchMaxBytes, responseMaxBytes, keepAliveMs } = options.settings;
    this.#session = new LeaderSession({
      isCatchingUp: (replica) => replica.isCatchingUp(options.peer),
      maxReadBytes: fetchMaxBytes,
      maxMessageBytes: responseMaxBytes,
      keepAliveMs,
      timeoutMs: keepAliveMs * MAX_MISSED_KEEP_ALIVES,
      progressDelayMs: Math.min(PROGRESS_DELAY_MS, keepAliveMs),
    });
  }

  get follower(): BrokerId {
    return this.#options.peer;
  }

  receive(message: FollowerMessage): void {
    if (this.#isClosed) return;
    if (message.acknowledged.length > 0 || message.subscribed.length > 0 || message.receipt !== undefined)
      this.#heldUntilMs = -Infinity;
    const before = this.#session.id;
    const received = this.#session.receive(message, this.#now);
    const { id } = this.#session;
    if (!isSameSession(id, before)) this.#unchecked.clear();
    if (received.reset !== undefined) this.#options.send(received.reset);
    for (const replica of received.ended) replica.notServedBy(this);
    for (const { partition: replica, brokerEpoch, leaderEpoch, endOffset } of received.acknowledged) {
      const { peer: broker } = this.#options;
      replica.followerAcknowledged({ broker, brokerEpoch, leaderEpoch, endOffset });
    }
    for (const { partition: replica, brokerEpoch, leaderEpoch, logStartOffset } of received.logStarts) {
      replica.followerLogStartMoved({ broker: this.#options.peer, brokerEpoch, leaderEpoch, logStartOffset });
    }
    // A late message of the follower's previous process can use the same slots for other partitions.
    if (this.#unchecked.size > 0 && isSameSession(id, message.session)) this.#updateUnchecked(message);
    for (const subscription of received.subscriptions) this.#unchecked.set(subscription.slot, subscription);
    this.#isCheckDue ||= received.subscriptions.length > 0;
    this.wake();
  }

  /** Called when this broker may have become the leader of more partitions. */
  rolesChanged(): void {
    if (this.#unchecked.size === 0) return;
    this.#isCheckDue = true;
    this.wake();
  }

  advanced(replica: SessionLeaderReplica, offsets: ReplicaOffsets): void {
    this.#session.advanced(replica, offsets);
    this.wake();
  }

  /** Called when the replica stops leading. */
  ended(replica: SessionLeaderReplica, why: Failure): void {
    this.#session.end(replica, { type: 'rejected', failure: why });
    this.wake();
  }

  /** Called when there may be something to send. */
  wake(): void {
    if (this.#isFlushing || this.#isClosed) return;
    this.#isFlushing = true;
    this.#options.clock.setTimer(0, () => {
      this.#isFlushing = false;
      this.#flush();
    });
  }

  linkBusy(): void {
    this.#session.linkBusy(this.#now);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
    this.#unsent.release();
    this.#end();
  }

  #checkSubscriptions(): void {
    this.#isCheckDue = false;
    let count = 0;
    for (const subscription of this.#unchecked.values()) {
      const { slot, topicId, partition, leaderEpoch } = subscription;
      const replica = this.#options.find(topicId, partition, leaderEpoch);
      if (replica === 'early') continue;
      if (++count > SUBSCRIPTIONS_PER_STEP) {
        this.#isCheckDue = true;
        this.wake();
        return;
      }
      this.#unchecked.delete(slot);
      this.#decide(subscription, replica);
    }
  }

  #decide(subscription: FollowerSubscription, replica: SessionLeaderReplica | Failure): void {
    const { leaderEpoch, fetchOffset, lastFetchedEpoch } = subscription;
    if (isFailure(replica)) {
      this.#session.reject(subscription, { type: 'rejected', failure: replica });
      return;
    }
    const decision = replica.onFollowerFetch({
      broker: this.#options.peer,
      brokerEpoch: this.#session.id!.brokerEpoch,
      leaderEpoch,
      fetchOffset,
      lastFetchedEpoch,
      acknowledgeableEnd: subscription.acknowledgeableEnd,
      logStartOffset: subscription.logStartOffset,
    });
    if (decision.type === 'accepted') {
      this.#session.accept(subscription, replica, replica.offsets);
      replica.servedBy(this);
    } else
      this.#session.reject(subscription, decision.type === 'outOfRange' ? outOfRange(replica) : decision);
  }

  /**
   * Acknowledgements and log start offsets that arrive before the position is checked are stored with the
   * subscription.
   */
  #updateUnchecked({ unsubscribed, acknowledged, logStarts }: FollowerMessage): void {
    for (const slot of unsubscribed) this.#unchecked.delete(slot);
    for (const { slot, endOffset } of acknowledged) {
      const waiting = this.#unchecked.get(slot);
      if (waiting === undefined || endOffset <= waiting.acknowledgeableEnd || endOffset > waiting.fetchOffset)
        continue;
      this.#unchecked.set(slot, { ...waiting, acknowledgeableEnd: endOffset });
    }
    for (const { slot, logStartOffset } of logStarts) {
      const waiting = this.#unchecked.get(slot);
      if (waiting !== undefined && logStartOffset > waiting.logStartOffset)
        this.#unchecked.set(slot, { ...waiting, logStartOffset });
    }
  }

  #flush(): void {
    if (this.#isClosed) return;
    if (this.#isCheckDue) this.#checkSubscriptions();
    if (this.#now < this.#heldUntilMs) {
      this.#arm();
      return;
    }
    for (;;) {
      const order = this.#session.nextRead((replica) => this.#mayRead(replica));
      if (order === undefined) break;
      this.#read(order);
    }
    this.#sendMessages();
    this.#unsent.clear();
    this.#arm();
  }

  /** Whether the replica may be read now. If its quota is exceeded, schedules another attempt. */
  #mayRead(replica: SessionLeaderReplica): boolean {
    const { quota, peer } = this.#options;
    if (!quota.isLimited || !replica.isThrottledFor(peer)) return true;
    const waitMs = quota.waitMs(this.#now);
    // Writes wait for a follower that is about to join the ISR, so its reads are charged but not delayed.
    if (waitMs === 0 || !replica.isCatchingUp(peer)) return true;
    this.#throttledUntilMs = this.#now + waitMs;
    return false;
  }

  #sendMessages(): void {
    for (;;) {
      const message = this.#session.takeMessage(this.#now);
      if (message === undefined) return;
      // If `send` drops the message, end the session at once, because the follower would notice the gap and
      // need a new session anyway.
      if (this.#options.send(message)) {
        if (message.responses.some(({ response }) => response.type === 'batches')) {
          this.#heldUntilMs = this.#now + HOLD_MS;
        }
        continue;
      }
      this.#end();
      return;
    }
  }

  #read(order: LogReadRequest<SessionLeaderReplica>): void {
    const lease = new BufferLease();
    const read = order.partition.read(order.offset, order.maxBytes, this.#options.peer, lease);
    if (!(read instanceof Promise)) {
      this.#readDone(order, read);
      lease.release();
      return;
    }
    read.then(
      (result) => {
        this.#readDone(order, result);
        lease.release();
        this.wake();
      },
      (cause: unknown) => {
        if (!(cause instanceof TidemarkError)) this.#options.onError(cause, 'reading for a follower');
        this.#readDone(order, failure('KAFKA_STORAGE_ERROR', String(cause)));
        lease.release();
        this.wake();
      },
    );
  }

  #readDone(order: LogReadRequest<SessionLeaderReplica>, result: FollowerRead): void {
    if (result === 'copyAgain') {
      this.#readFailed(order, { type: 'copyAgain' });
      return;
    }
    if (result.ok) {
      const { quota, peer } = this.#options;
      if (quota.isLimited && order.partition.isThrottledFor(peer))
        quota.charge(
          order.partition.meterRead(peer, result.sizeBytes, result.nextOffset - order.offset),
          this.#now,
        );
      for (const part of result.parts) this.#unsent.retain(part);
      this.#session.readDone(order, result.parts, result.nextOffset, order.partition.offloadedEnd);
      return;
    }
    if (result.error === 'OFFSET_OUT_OF_RANGE') {
      this.#readFailed(order, outOfRange(order.partition));
      return;
    }
    // Corrupt records are never sent.
    this.#options.onError(
      TidemarkError.from(result),
      `reading for the follower on broker ${this.#options.peer}`,
    );
    this.#readFailed(order, { type: 'rejected', failure: result });
  }

  #readFailed(order: LogReadRequest<SessionLeaderReplica>, response: SlotEnd): void {
    if (this.#session.readFailed(order, response)) order.partition.notServedBy(this);
  }

  #end(): void {
    for (const replica of this.#session.close()) replica.notServedBy(this);
    this.#unchecked.clear();
  }

  #arm(): void {
    if (this.#isClosed) return;
    const isHeld = this.#now < this.#heldUntilMs;
    const isThrottled = this.#now < this.#throttledUntilMs;
    const dueMs = Math.min(this.#session.nextDeadlineMs, isThrottled ? this.#throttledUntilMs : Infinity);
    // While sending is held back, the follower's acknowledgement usually ends the hold before this timer
    // does. Wake up at the end of the hold only if there is something to send.
    const wakeMs = this.#session.hasUpdates ? this.#heldUntilMs : Math.max(this.#heldUntilMs, dueMs);
    this.#timer.setAt(isHeld ? wakeMs : dueMs);
  }

  #due(): void {
    this.#session.excuse(this.#delays.take(), this.#now);
    for (const replica of this.#session.tick(this.#now)) replica.notServedBy(this);
    if (this.#session.id === undefined) this.#unchecked.clear();
    this.#flush();
  }

  get #now(): number {
    return this.#options.clock.monotonicMs();
  }
}

const isSameSession = (a?: FollowerMessage['session'], b?: FollowerMessage['session']): boolean =>
  a?.number === b?.number && a?.brokerEpoch === b?.brokerEpoch;

/**
 * Returns the response for a fetch offset outside the log. The follower will restart at the log start offset,
 * so it also gets the producer state at that offset. Without that state, it would accept gaps in these
 * producers' sequences if it became the leader.
 */
function outOfRange(replica: SessionLeaderReplica): SlotEnd {
  const { logStartOffset, logEndOffset } = replica;
  return { type: 'outOfRange', logStartOffset, logEndOffset, producers: replica.producersAtStart() };
}
