// The leader's side of a fetch session with one follower broker, for all partitions that it follows here.
// Selects the next partition to read, round-robin, while the follower has credit. Collects batches, high
// watermarks and log start offsets into messages.
//
// Contract: the cost depends on the number of partitions with something to send, not of all partitions. Each
// partition gets one read per turn. A read returns at least one batch, so the credit can be exceeded by the
// reads in progress, but not by more. Partitions that catch up take about half of the credit at most, and
// their reads pass through a `CatchUpQueue`.

import { invariant, totalByteLength, type BrokerEpoch, type LeaderEpoch, type Offset } from '@tidemark/core';
import { CatchUpQueue, type Piece } from './catch-up-queue.ts';
import {
  compareSessions,
  MAX_MESSAGE_ENTRIES,
  type FollowerMessage,
  type LeaderEntry,
  type LeaderMessage,
  type ResetMessage,
  type SessionId,
  type SlotEnd,
  type FollowerSubscription,
} from './session-message.ts';

export interface LeaderSessionOptions<P> {
  /**
   * Whether the follower is catching up on the partition, which means that the high watermark does not wait
   * for it.
   */
  readonly isCatchingUp: (partition: P) => boolean;
  /** Maximum size of one read in bytes, unless a single batch is larger (`replica.fetch.max.bytes`). */
  readonly maxReadBytes: number;
  /**
   * A message is complete when it contains this many bytes of batches (`replica.fetch.response.max.bytes`).
   */
  readonly maxMessageBytes: number;
  /** An empty message is sent after this time without another one, in ms. */
  readonly keepAliveMs: number;
  /** The session ends after this time without a message from the follower, in ms. */
  readonly timeoutMs: number;
  /**
   * How long the leader may delay a message that carries only a new high watermark, in ms. The delay does not
   * apply if consumers read the partition from the follower.
   */
  readonly progressDelayMs: number;
}

/** The offsets of a partition that its followers need. */
export interface ReplicaOffsets {
  /** End of the written and readable data. */
  readonly logEndOffset: Offset;
  readonly highWatermark: Offset;
  readonly logStartOffset: Offset;
}

export interface LeaderReceiveResult<P> {
  /** If set, must be sent to the follower instead of anything else. */
  readonly reset: ResetMessage | undefined;
  /** Partitions that the follower no longer follows here. Process these first. */
  readonly ended: readonly P[];
  readonly acknowledged: readonly {
    readonly partition: P;
    readonly brokerEpoch: BrokerEpoch;
    readonly leaderEpoch: LeaderEpoch;
    readonly endOffset: Offset;
  }[];
  readonly logStarts: readonly {
    readonly partition: P;
    readonly brokerEpoch: BrokerEpoch;
    readonly leaderEpoch: LeaderEpoch;
    readonly logStartOffset: Offset;
  }[];
  /**
   * The follower's new subscriptions. Process them after the other fields and in order, by calling `accept`
   * or `reject` for each.
   */
  readonly subscriptions: readonly FollowerSubscription[];
}

/** A request to read from `offset` up to the log end offset. */
export interface LogReadRequest<P> {
  readonly partition: P;
  readonly slot: number;
  readonly offset: Offset;
  /** The size limit of the read. The first batch must be returned even if it is larger. */
  readonly maxBytes: number;
  readonly isCatchUp: boolean;
}

interface Slot<P> {
  readonly number: number;
  readonly partition: P;
  readonly leaderEpoch: LeaderEpoch;
  readonly hasConsumers: boolean;
  nextOffset: Offset;
  /**
   * The end offset of the latest read. `nextOffset` advances to this offset once the whole read is in the
   * outbox.
   */
  readEndOffset: Offset;
  /** The value for `SlotBatches.offloadedEnd`, captured when the latest read completed. */
  offloadedEnd: number;
  offsets: ReplicaOffsets;
  /** The offsets last sent to the follower. */
  reportedHighWatermark: number;
  reportedLogStart: number;
  state: 'resting' | 'waiting' | 'reading' | 'sending';
}

interface Session<P> {
  readonly id: SessionId;
  readonly slots: Map<number, Slot<P>>;
  /** Slots with data to read, in round-robin order. */
  readonly waiting: Set<Slot<P>>;
  /**
   * Slots with data to read for which the follower is catching up, in round-robin order. Reads alternate
   * between this set and `waiting`.
   */
  readonly behind: Set<Slot<P>>;
  readonly catchUp: CatchUpQueue<Slot<P>>;
  /** Slots with a new high watermark or log start offset to send. */
  readonly moved: Set<Slot<P>>;
  readonly outbox: LeaderEntry[];
  expected: number;
  sequence: number;
  creditBytes: number;
  sentBytes: number;
  /** Credit reserved for reads in progress. */
  reservedBytes: number;
  reservedCatchUpBytes: number;
  isCatchUpTurn: boolean;
  promotedMs: number;
  lastSentMs: number;
  lastHeardMs: number;
  /** Time since when a slot in `moved` is waiting; undefined if none is. */
  movedSinceMs: number | undefined;
}

/** How often the partitions that catch up are checked for having joined the in-sync replicas, in ms. */
const PROMOTION_INTERVAL_MS = 100;

const NOTHING = { reset: undefined, subscriptions: [], acknowledged: [], logStarts: [], ended: [] } as const;

export class LeaderSession<P> {
  readonly #options: LeaderSessionOptions<P>;
  #session: Session<P> | undefined;
  readonly #byPartition = new Map<P, Slot<P>>();
  readonly #orders = new Map<LogReadRequest<P>, Session<P>>();

  constructor(options: LeaderSessionOptions<P>) {
    this.#options = options;
  }

  /** Undefined if there is no session. */
  get id(): SessionId | undefined {
    return this.#session?.id;
  }

  receive(message: FollowerMessage, nowMs: number): LeaderReceiveResult<P> {
    const age = this.#session === undefined ? 1 : compareSessions(message.session, this.#session.id);
    if (age < 0) return NOTHING;
    let ended: readonly P[] = [];
    if (age > 0) {
      if (message.sequence !== 0) return { ...NOTHING, reset: { type: 'reset', session: message.session } };
      ended = this.close();
      this.#session = newSession(message.session, nowMs);
    }
    const session = this.#session!;
    if (message.sequence < session.expected) return NOTHING;
    if (message.sequence > session.expected) {
      return { ...NOTHING, reset: { type: 'reset', session: session.id }, ended: this.close() };
    }
    session.expected += 1;
    session.lastHeardMs = nowMs;
    session.creditBytes = Math.max(session.creditBytes, message.creditBytes);
    if (message.receipt !== undefined) session.catchUp.onReceipt(message.receipt, nowMs);
    if (nowMs - session.promotedMs >= PROMOTION_INTERVAL_MS) this.#promote(session, nowMs);
    const updates = this.#collectUpdates(session, message);
    return age > 0 ? { ...updates, ended } : updates;
  }

  /**
   * Restarts the session timeout. Called while other data is arriving on the link, because the follower's
   * messages may be queued behind that data.
   */
  linkBusy(nowMs: number): void {
    if (this.#session !== undefined) this.#session.lastHeardMs = nowMs;
  }

  /** This broker could not listen for `delayMs`, so that time does not count as silence of the follower. */
  excuse(delayMs: number, nowMs: number): void {
    const session = this.#session;
    if (session !== undefined) session.lastHeardMs = Math.min(nowMs, session.lastHeardMs + delayMs);
  }

  /** Called when the subscription's position was accepted. Sends the partition from there on. */
  accept(
    { slot: number, fetchOffset, leaderEpoch, hasConsumers }: FollowerSubscription,
    partition: P,
    offsets: ReplicaOffsets,
  ): void {
    const session = this.#session;
    if (session === undefined) return;
    const before = this.#byPartition.get(partition);
    if (before !== undefined) this.#drop(before);
    const reported = { reportedHighWatermark: -1, reportedLogStart: -1 };
    const slot: Slot<P> = {
      number,
      partition,
      leaderEpoch,
      hasConsumers: hasConsumers === true,
      nextOffset: fetchOffset,
      readEndOffset: fetchOffset,
      offloadedEnd: 0,
      offsets,
      ...reported,
      state: 'resting',
    };
    session.slots.set(number, slot);
    this.#byPartition.set(partition, slot);
    // Send the partition's offsets even if there are no batches to read, because that response tells the
    // follower that its position was accepted.
    session.moved.add(slot);
    if (slot.hasConsumers) session.movedSinceMs = -Infinity;
    this.#queue(session, slot);
  }

  /** Rejects or ends a subscription. */
  reject({ slot: number }: Pick<FollowerSubscription, 'slot'>, response: SlotEnd): void {
    const session = this.#session;
    if (session === undefined) return;
    const slot = session.slots.get(number);
    if (slot !== undefined) this.#drop(slot);
    session.outbox.push({ slot: number, response });
  }

  /** Called when this broker no longer leads the partition, or leads it in another epoch. */
  end(partition: P, response: SlotEnd): void {
    const slot = this.#byPartition.get(partition);
    if (slot !== undefined) this.reject({ slot: slot.number }, response);
  }

  /** Called when the partition's offsets have changed. */
  advanced(partition: P, offsets: ReplicaOffsets): void {
    const slot = this.#byPartition.get(partition);
    const session = this.#session;
    if (slot === undefined || session === undefined) return;
    invariant(
      offsets.highWatermark >= slot.offsets.highWatermark,
      'the high watermark of a leader never decreases',
      { from: slot.offsets.highWatermark, to: offsets.highWatermark },
    );
    slot.offsets = offsets;
    const isStarted = offsets.logStartOffset > slot.reportedLogStart;
    if (isStarted || offsets.highWatermark > slot.reportedHighWatermark) session.moved.add(slot);
    // Send a new log start offset immediately, because a DeleteRecords request waits until the followers have
    // applied it.
    if (isStarted) session.movedSinceMs = -Infinity;
    if (slot.hasConsumers && session.moved.has(slot)) session.movedSinceMs = -Infinity;
    this.#queue(session, slot);
  }

  /**
   * Returns the next read, if there is one and the follower has credit. Several reads can be in progress, but
   * only one per partition. A partition for which `mayRead` returns false keeps its turn.
   */
  nextRead(mayRead: (partition: P) => boolean = always): LogReadRequest<P> | undefined {
    const session = this.#session;
    if (session === undefined) return undefined;
    const freeBytes =
      session.creditBytes - session.sentBytes - session.reservedBytes - session.catchUp.unsentBytes;
    if (freeBytes <= 0) return undefined;
    const slot = nextSlot(session, freeBytes, mayRead);
    if (slot === undefined) return undefined;
    session.waiting.delete(slot);
    const isCatchUp = session.behind.delete(slot);
    session.isCatchUpTurn = !isCatchUp;
    invariant(slot.state === 'waiting', 'a partition has one read at a time', { state: slot.state });
    slot.state = 'reading';
    const { partition, number, nextOffset: offset } = slot;
    const order = {
      partition,
      slot: number,
      offset,
      maxBytes: Math.min(this.#options.maxReadBytes, isCatchUp ? Math.ceil(freeBytes / 2) : freeBytes),
      isCatchUp,
    };
    session.reservedBytes += order.maxBytes;
    if (isCatchUp) session.reservedCatchUpBytes += order.maxBytes;
    this.#orders.set(order, session);
    return order;
  }

  /**
   * Completes a read from `nextRead`. `parts` contains whole batches from `order.offset` up to `endOffset`.
   * If `parts` is empty, the read is repeated when the partition has more data.
   */
  readDone(
    order: LogReadRequest<P>,
    parts: readonly Uint8Array[],
    endOffset: Offset,
    offloadedEnd = 0,
  ): void {
    const found = this.#finish(order);
    if (found === undefined) return;
    const { session, slot } = found;
    slot.state = 'resting';
    if (totalByteLength(parts) === 0) return;
    invariant(endOffset > order.offset, 'batches end above the offset of their read', {
      offset: order.offset,
      endOffset,
    });
    slot.state = 'sending';
    slot.readEndOffset = endOffset;
    slot.offloadedEnd = offloadedEnd;
    if (this.#options.isCatchingUp(slot.partition)) session.catchUp.add(slot, parts);
    else this.#send(session, { key: slot, parts, isLast: true });
  }

  /**
   * Completes a read with an error that makes the follower retry, such as OFFSET_OUT_OF_RANGE, and ends the
   * subscription (slot). Returns false if the subscription had already ended. In that case, the follower may
   * have a new subscription for the partition by now.
   */
  readFailed(order: LogReadRequest<P>, response: SlotEnd): boolean {
    if (this.#finish(order) === undefined) return false;
    this.reject({ slot: order.slot }, response);
    return true;
  }

  /** Whether there is anything to read or send. */
  get hasUpdates(): boolean {
    const session = this.#session;
    if (session === undefined) return false;
    const { waiting, behind, catchUp, moved, outbox } = session;
    return waiting.size + behind.size + catchUp.unsentBytes + moved.size + outbox.length > 0;
  }

  /**
   * Returns the next message, or undefined if there is nothing to send. Call this method until it returns
   * undefined, and send each message before the next call.
   */
  takeMessage(nowMs: number): LeaderMessage | undefined {
    const session = this.#session;
    if (session === undefined) return undefined;
    if (session.outbox.length === 0) this.#continueCatchUp(session, nowMs);
    const isKeepAliveDue = nowMs - session.lastSentMs >= this.#options.keepAliveMs;
    if (session.outbox.length === 0 && !isKeepAliveDue && !this.#isProgressDue(session, nowMs))
      return undefined;
    const responses = this.#takeResponses(session);
    if (session.moved.size === 0) session.movedSinceMs = undefined;
    session.lastSentMs = nowMs;
    const message = { type: 'leader', session: session.id, sequence: session.sequence++, responses } as const;
    return session.catchUp.sent(message.sequence, nowMs) ? { ...message, wantsReceipt: true } : message;
  }

  /**
   * Ends the session if the follower was silent for too long. Returns the partitions that are no longer
   * followed.
   */
  tick(nowMs: number): readonly P[] {
    const session = this.#session;
    if (session === undefined || nowMs - session.lastHeardMs < this.#options.timeoutMs) return [];
    return this.close();
  }

  /** Time of the next timeout for `tick` or `takeMessage`, in ms; Infinity without a session. */
  get nextDeadlineMs(): number {
    if (this.#session === undefined) return Infinity;
    const { keepAliveMs, timeoutMs, progressDelayMs } = this.#options;
    const { lastSentMs, lastHeardMs, movedSinceMs } = this.#session;
    const progressMs = movedSinceMs === undefined ? Infinity : movedSinceMs + progressDelayMs;
    return Math.min(lastSentMs + keepAliveMs, lastHeardMs + timeoutMs, progressMs);
  }

  /** Ends the session. Returns the partitions that are no longer followed. */
  close(): readonly P[] {
    const ended = [...this.#byPartition.keys()];
    this.#byPartition.clear();
    this.#session?.catchUp.close();
    this.#session = undefined;
    return ended;
  }

  #collectUpdates(
    session: Session<P>,
    { unsubscribed, subscribed, acknowledged, logStarts }: FollowerMessage,
  ): LeaderReceiveResult<P> {
    const ended: P[] = [];
    for (const number of unsubscribed) {
      const slot = session.slots.get(number);
      if (slot === undefined) continue;
      this.#drop(slot);
      ended.push(slot.partition);
    }
    const { brokerEpoch } = session.id;
    const updates: { partition: P; brokerEpoch: BrokerEpoch; leaderEpoch: LeaderEpoch; endOffset: Offset }[] =
      [];
    for (const { slot: number, endOffset } of acknowledged) {
      const slot = session.slots.get(number);
      // A follower cannot acknowledge data that was not sent.
      if (slot === undefined || endOffset > slot.nextOffset) continue;
      updates.push({ partition: slot.partition, brokerEpoch, leaderEpoch: slot.leaderEpoch, endOffset });
    }
    const started = logStarts.flatMap(({ slot: number, logStartOffset }) => {
      const slot = session.slots.get(number);
      if (slot === undefined) return [];
      return [{ partition: slot.partition, brokerEpoch, leaderEpoch: slot.leaderEpoch, logStartOffset }];
    });
    return { reset: undefined, subscriptions: subscribed, acknowledged: updates, logStarts: started, ended };
  }

  /**
   * Moves the next pieces from the catch-up queue to the outbox. The outbox must be empty, which shows that
   * the previous pieces were sent, because this method releases their buffers.
   */
  #continueCatchUp(session: Session<P>, nowMs: number): void {
    const { catchUp } = session;
    catchUp.releaseTaken();
    if (catchUp.unsentBytes === 0) return;
    for (const piece of catchUp.take(this.#options.maxMessageBytes, MAX_MESSAGE_ENTRIES, nowMs))
      this.#send(session, piece);
  }

  /**
   * Moves partitions for which the follower has caught up out of the paced catch-up path. The follower can
   * join a partition's ISR while data for it is still queued, and producers would then have to wait for that
   * queue, too.
   */
  #promote(session: Session<P>, nowMs: number): void {
    const { waiting, behind, catchUp } = session;
    session.promotedMs = nowMs;
    for (const slot of [...behind, ...catchUp.keys()]) {
      if (this.#options.isCatchingUp(slot.partition)) continue;
      if (behind.delete(slot)) waiting.add(slot);
      else this.#send(session, catchUp.cut(slot, Infinity));
    }
  }

  #send(session: Session<P>, { key: slot, parts, isLast }: Piece<Slot<P>>): void {
    const sizeBytes = totalByteLength(parts);
    session.sentBytes += sizeBytes;
    if (!isLast) {
      session.outbox.push({ slot: slot.number, response: { type: 'piece', parts, sizeBytes } });
      return;
    }
    const { highWatermark, logStartOffset } = slot.offsets;
    const { nextOffset: baseOffset, offloadedEnd } = slot;
    const batches = { type: 'batches', baseOffset, highWatermark, logStartOffset, parts, sizeBytes } as const;
    session.outbox.push({
      slot: slot.number,
      response: baseOffset < offloadedEnd ? { ...batches, offloadedEnd } : batches,
    });
    slot.nextOffset = slot.readEndOffset;
    slot.state = 'resting';
    this.#markReported(session, slot);
    this.#queue(session, slot);
  }

  #isProgressDue(session: Session<P>, nowMs: number): boolean {
    if (session.moved.size === 0) return false;
    session.movedSinceMs ??= nowMs;
    return nowMs - session.movedSinceMs >= this.#options.progressDelayMs;
  }

  #takeResponses(session: Session<P>): LeaderMessage['responses'] {
    let bytes = 0;
    let length = 0;
    for (const { response } of session.outbox) {
      if (bytes >= this.#options.maxMessageBytes || length >= MAX_MESSAGE_ENTRIES) break;
      if ('parts' in response) bytes += response.sizeBytes;
      else if (response.type === 'outOfRange') bytes += response.producers?.length ?? 0;
      length += 1;
    }
    const responses = session.outbox.splice(0, length);
    for (const slot of session.moved) {
      if (responses.length >= MAX_MESSAGE_ENTRIES) break;
      const { highWatermark, logStartOffset } = slot.offsets;
      responses.push({ slot: slot.number, response: { type: 'progress', highWatermark, logStartOffset } });
      this.#markReported(session, slot);
    }
    return responses;
  }

  #markReported(session: Session<P>, slot: Slot<P>): void {
    slot.reportedHighWatermark = slot.offsets.highWatermark;
    slot.reportedLogStart = slot.offsets.logStartOffset;
    session.moved.delete(slot);
  }

  #queue(session: Session<P>, slot: Slot<P>): void {
    if (slot.state !== 'resting' || slot.nextOffset >= slot.offsets.logEndOffset) return;
    slot.state = 'waiting';
    (this.#options.isCatchingUp(slot.partition) ? session.behind : session.waiting).add(slot);
  }

  /**
   * Releases the credit that the read has reserved. Returns the read's session and slot, or undefined if
   * either has ended in the meantime.
   */
  #finish(order: LogReadRequest<P>): { readonly session: Session<P>; readonly slot: Slot<P> } | undefined {
    const session = this.#orders.get(order);
    this.#orders.delete(order);
    if (session === undefined) return undefined;
    session.reservedBytes -= order.maxBytes;
    if (order.isCatchUp) session.reservedCatchUpBytes -= order.maxBytes;
    invariant(session.reservedBytes >= 0, 'a read releases the credit that it has reserved');
    const slot = session === this.#session ? session.slots.get(order.slot) : undefined;
    return slot === undefined ? undefined : { session, slot };
  }

  #drop(slot: Slot<P>): void {
    const session = this.#session!;
    session.slots.delete(slot.number);
    session.behind.delete(slot);
    session.catchUp.delete(slot);
    session.waiting.delete(slot);
    session.moved.delete(slot);
    if (session.moved.size === 0) session.movedSinceMs = undefined;
    if (this.#byPartition.get(slot.partition) === slot) this.#byPartition.delete(slot.partition);
  }
}

const always = (): boolean => true;

function nextSlot<P>(
  session: Session<P>,
  freeBytes: number,
  mayRead: (partition: P) => boolean,
): Slot<P> | undefined {
  const { waiting, behind, catchUp, reservedCatchUpBytes, isCatchUpTurn } = session;
  if (behind.size === 0 || catchUp.sizeBytes + reservedCatchUpBytes >= freeBytes)
    return firstOf(waiting, mayRead);
  const [first, second] = isCatchUpTurn ? [behind, waiting] : [waiting, behind];
  return firstOf(first, mayRead) ?? firstOf(second, mayRead);
}

function firstOf<P>(slots: Iterable<Slot<P>>, mayRead: (partition: P) => boolean): Slot<P> | undefined {
  for (const slot of slots) if (mayRead(slot.partition)) return slot;
  return undefined;
}

function newSession<P>(id: SessionId, nowMs: number): Session<P> {
  return {
    id,
    slots: new Map(),
    waiting: new Set(),
    behind: new Set(),
    catchUp: new CatchUpQueue(),
    moved: new Set(),
    outbox: [],
    expected: 0,
    sequence: 0,
    creditBytes: 0,
    sentBytes: 0,
    reservedBytes: 0,
    reservedCatchUpBytes: 0,
    isCatchUpTurn: false,
    promotedMs: nowMs,
    // This makes a keep-alive message due at once, which confirms the new session to the follower.
    lastSentMs: -Infinity,
    lastHeardMs: nowMs,
    movedSinceMs: undefined,
  };
}
