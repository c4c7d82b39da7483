// The batches of one partition, from closing to completion. Only this class determines their order.
// Synchronous and without a clock.
//
// After a failure, the queue sends nothing until all in-flight batches have a response or their connection is
// lost. It then resends the returned batches in order with their original sequence numbers. Batches therefore
// never overtake each other, and the leader sees no temporary gaps. If sequence numbers become unusable,
// because a batch was abandoned or the leader lost its producer state, the queue raises the partition's
// producer epoch and restarts at sequence 0. This fences requests that are still in transit (KIP-360). The
// queue does not raise the epoch while a sent batch may have been stored without an acknowledgement, since it
// would then be stored twice. Batches before the failed one are resent first. Batches after it keep their
// sequence numbers, so that the leader can detect a gap.
//
// Only one batch is in flight until the first one is stored under a producer id and epoch. A leader accepts
// any sequence number from an unknown producer. If the first of two batches were lost, the leader would
// accept the second one as the start and treat the resent first one as a duplicate: acknowledged, but never
// stored. The same applies after the topic was deleted and recreated.
import { invariant, MAX_INT32, type TidemarkError } from '@tidemark/core';
import { LeaderBackoff } from '../metadata/leader-backoff.ts';
import { OVERDUE_MS, type CancellableCallback, type ProducerBatch } from './producer-batch.ts';

const MAX_EPOCH = 2 ** 15 - 1;
const SEQUENCE_MASK = MAX_INT32;

/** `baseSequence + count`, wrapping from 2^31 - 1 to 0 like Kafka's DefaultRecordBatch.incrementSequence. */
export function sequenceAfter(baseSequence: number, count: number): number {
  return (baseSequence + count) & SEQUENCE_MASK;
}

/**
 * Map from a producer ID to the highest epoch that was used by any queue which the producer has since
 * dropped.
 */
export type RetiredEpochs = Map<number, number>;

export class PartitionQueue {
  readonly topic: string;
  readonly partition: number;
  /** The batch that accepts records. Undefined if the next record starts a new batch. */
  open: ProducerBatch | undefined;
  /**
   * The open batch has reached `linger.ms`, but must wait for earlier batches. It accepts records until it is
   * sent. During an outage, records therefore fill complete batches instead of one batch per linger interval
   * (as in Kafka's RecordAccumulator).
   */
  isDue = false;
  /** The broker that the in-flight batches were sent to. */
  leaderId = -1;
  /** Rejected records have left a gap in the sequence numbers of this epoch, which the leader will report. */
  hasSequenceGap = false;
  /**
   * Set while the leader refuses the first batch, because a queue is full or too few replicas are in sync.
   */
  rejectedBy: TidemarkError | undefined;
  /** The part of `buffer.memory` that the partition's batches occupy. */
  heldBytes = 0;
  /** Batches do not grow beyond this size, because a broker has refused one of twice the size. */
  maxBatchBytes = Infinity;
  /** Delays the next attempt after an error. */
  readonly backoff = new LeaderBackoff();
  #closed: ProducerBatch[] = [];
  #inFlight: ProducerBatch[] = [];
  #returned: ProducerBatch[] = [];
  /** Ordinals of the batches with sequence numbers that were completed while an earlier batch was not. */
  #completedEarly: number[] = [];
  #producerId = -1;
  #producerEpoch = -1;
  #nextSequence = 0;
  /** Sequence numbers are unusable from the batch with this ordinal on. Undefined if all are valid. */
  #resetFrom: number | undefined;
  /** Whether a leader has stored a batch with the current producer id and epoch. */
  #isKnown = false;
  #rejectedProducerId = -1;
  /** The in-flight batches were sent to a former topic of the same name. */
  #isElsewhere = false;
  /** Id of the topic that batches are sent to. Empty until the first one is sent. */
  #topicId = '';
  /** See `failRestOfCalls`. */
  #failedCalls: WeakSet<AbortSignal> | undefined;

  readonly #retiredEpochs: RetiredEpochs;

  constructor(topic: string, partition: number, retiredEpochs: RetiredEpochs = new Map()) {
    this.#retiredEpochs = retiredEpochs;
    this.topic = topic;
    this.partition = partition;
  }

  /** Batches that wait to be sent, including the open batch if it is due. */
  get waiting(): number {
    return this.#closed.length + this.#returned.length + (this.isDue ? 1 : 0);
  }

  get inFlight(): number {
    return this.#inFlight.length;
  }

  /**
   * The number of batches that count towards `max.in.flight.requests.per.connection`. A batch counts while it
   * is in flight. After it completes, it still counts until all older batches are complete, too.
   *
   * The reason is that the leader keeps the sequence numbers of only the last five batches per producer. If a
   * completed batch stopped counting at once, a batch could be stored twice:
   *
   * 1. The leader stores batch 1, but its response is lost or its retries time out.
   * 2. Batches 2 to 5 are acknowledged, so batch 6 is sent and stored. The leader drops the entry for
   *    batch 1.
   * 3. The leader restarts, and reports the next retry of batch 1 as out of order.
   * 4. The queue treats that as a gap, and sends batch 1 again under a new epoch.
   */
  get windowUsed(): number {
    return this.#inFlight.length + this.#completedEarly.length;
  }

  /** The incomplete batches before the open one. */
  get batchesAhead(): number {
    return this.#inFlight.length + this.#returned.length + this.#closed.length;
  }

  get isIdle(): boolean {
    return this.open === undefined && this.waiting + this.inFlight === 0;
  }

  /** The next batch to send. Undefined if there is none or if it must wait for others. */
  get next(): ProducerBatch | undefined {
    if (this.#returned.length > 0) return undefined;
    const isOpening = this.#producerId >= 0 && !this.#isKnown;
    const isResetting = this.#resetFrom !== undefined;
    // Batches behind a refused one would be rejected too, and would use up the client's quota.
    const goesAlone = isResetting || this.#isElsewhere || isOpening || this.rejectedBy !== undefined;
    if (goesAlone && this.#inFlight.length > 0) return undefined;
    return this.#closed[0] ?? (this.isDue ? this.open : undefined);
  }

  /** Sets the topic id for the next batches. The leaders of a recreated topic do not know the producer. */
  goesTo(topicId: string): void {
    if (topicId === this.#topicId) return;
    if (this.#topicId !== '') this.#isElsewhere = true;
    this.#topicId = topicId;
    this.#settleDown();
  }

  /** Closes the open batch and queues it. */
  closeOpen(): void {
    if (this.open === undefined) return;
    this.#closed.push(this.open);
    this.#noneOpen();
  }

  /**
   * Takes the batch returned by `next` and marks it as in flight. `idempotent` is the producer id to use;
   * undefined without idempotence.
   */
  take(idempotent: { readonly producerId: number; readonly producerEpoch: number } | undefined): {
    batch: ProducerBatch;
    identity: { producerId: number; producerEpoch: number; baseSequence: number };
  } {
    const batch = this.next;
    invariant(batch !== undefined, 'take follows next');
    if (batch === this.open) this.#noneOpen();
    else this.#closed.shift();
    this.#inFlight.push(batch);
    batch.attempts += 1;
    if (idempotent === undefined) {
      return { batch, identity: { producerId: -1, producerEpoch: -1, baseSequence: -1 } };
    }
    this.#adopt(idempotent);
    if (batch.identity !== undefined) return { batch, identity: batch.identity };
    const baseSequence = this.#nextSequence;
    this.#nextSequence = sequenceAfter(baseSequence, batch.recordCount);
    return {
      batch,
      identity: { producerId: this.#producerId, producerEpoch: this.#producerEpoch, baseSequence },
    };
  }

  /** Replaces a closed batch that is not in flight with its parts. Without parts, drops it. */
  replaceWaiting(batch: ProducerBatch, parts: readonly ProducerBatch[]): void {
    const batches = this.#returned.includes(batch) ? this.#returned : this.#closed;
    const at = batches.indexOf(batch);
    invariant(at >= 0, 'a batch is closed before it is replaced');
    batches.splice(at, 1, ...parts);
  }

  /** The leader has stored the batch. */
  stored(batch: ProducerBatch): void {
    this.#isKnown = true;
    this.rejectedBy = undefined;
    this.#complete(batch);
  }

  /** Drops the batch. */
  discard(batch: ProducerBatch): void {
    this.#complete(batch);
  }

  /** Replaces the batch with its parts, which are sent once nothing is in flight. */
  replace(batch: ProducerBatch, parts: readonly ProducerBatch[]): void {
    this.#land(batch);
    this.#returned.push(...parts);
    this.#settleDown();
  }

  /** Queues the batch for a retry once nothing is in flight. */
  reenqueue(batch: ProducerBatch): void {
    this.#land(batch);
    this.#returned.push(batch);
    this.#settleDown();
  }

  /**
   * Whether all earlier batches are complete. In that case, a sequence gap before this batch is permanent.
   */
  isFirstUnsettled(batch: ProducerBatch): boolean {
    return ![...this.#inFlight, ...this.#returned].some((other) => other.ordinal < batch.ordinal);
  }

  /**
   * Sequence numbers are unusable from this batch on. Starts a new epoch once nothing is in flight and all
   * earlier batches are complete. Returns true if no reset was pending.
   */
  resetSequence({ ordinal }: ProducerBatch): boolean {
    return this.#resetFromOrdinal(ordinal);
  }

  /**
   * Abandons a batch that may have been stored. Batches sent after it may have been stored too, and a new
   * epoch would store them twice. They are therefore resent unchanged, and the sequence is reset only if the
   * leader reports a gap. If no batch was sent after it, the sequence is reset now, because the batch's
   * sequence numbers may be missing forever. Returns true if this started a reset.
   */
  abandonSequence(given: ProducerBatch): boolean {
    const { ordinal } = given;
    const wereSentBehind = [...this.#inFlight, ...this.#returned, ...this.#closed].some(
      (batch) => batch.ordinal > ordinal && batch.identity !== undefined,
    );
    return wereSentBehind ? false : this.resetSequence(given);
  }

  /**
   * Call this when a batch fails with an error after which its callers try again. Their later records for
   * this partition become overdue, including those that are added afterwards. Otherwise these could be stored
   * first. A call's own deadline does not prevent that, because a batch can fail before it.
   */
  failRestOfCalls(failed: ProducerBatch): void {
    const calls = new Set(failed.calls);
    if (calls.size === 0) return;
    for (const call of calls) this.closeToCall(call);
    for (const batch of [...this.#inFlight, ...this.unsent()])
      if (batch.ordinal > failed.ordinal) batch.expireCalls(calls);
  }

  /** Makes the records of a call overdue that join a batch from now on. */
  closeToCall(call: AbortSignal | undefined): void {
    if (call !== undefined) (this.#failedCalls ??= new WeakSet()).add(call);
  }

  /** Returns the deadline with which a record joins a batch. */
  deadlineFor(callback: CancellableCallback | undefined, deadlineMs: number): number {
    const call = callback?.signal;
    return call !== undefined && this.#failedCalls?.has(call) === true ? OVERDUE_MS : deadlineMs;
  }

  /** The producer id was rejected. The next `take` needs another one. */
  forgetProducerId(): boolean {
    this.#producerEpoch = MAX_EPOCH;
    return this.#resetFromOrdinal(-Infinity);
  }

  /** Whether this partition can no longer use the producer id, so that `take` needs another one. */
  rejects(producerId: number): boolean {
    if (this.#producerId >= 0) return false;
    return producerId === this.#rejectedProducerId || this.#retiredEpochs.get(producerId) === MAX_EPOCH;
  }

  /**
   * Saves the epoch of an idle queue that is about to be dropped. Later queues restart at sequence 0, so they
   * need a higher epoch, or else the leader would treat their batches as duplicates.
   */
  retire(): void {
    const epochs = this.#retiredEpochs;
    if (this.#rejectedProducerId >= 0) epochs.set(this.#rejectedProducerId, MAX_EPOCH);
    if (this.#producerId >= 0)
      epochs.set(this.#producerId, Math.max(this.#producerEpoch, epochs.get(this.#producerId) ?? -1));
  }

  /** The next batch starts a transaction with another epoch. Nothing may be waiting or in flight. */
  beginEpoch(): void {
    invariant(this.isIdle, 'a transaction begins after the previous one', { topic: this.topic });
    this.#producerId = -1;
    this.#rejectedProducerId = -1;
    this.#resetFrom = undefined;
  }

  /** Returns the batches that are not in flight, including the open one. */
  unsent(): ProducerBatch[] {
    return [...this.#returned, ...this.#closed, ...(this.open === undefined ? [] : [this.open])];
  }

  /** Removes and returns expired batches that are not in flight. */
  expire(isOld: (batch: ProducerBatch) => boolean): ProducerBatch[] {
    const expired = this.unsent().filter(isOld);
    if (this.open !== undefined && isOld(this.open)) this.#noneOpen();
    this.#returned = this.#returned.filter((batch) => !isOld(batch));
    this.#closed = this.#closed.filter((batch) => !isOld(batch));
    const sent = expired.filter((batch) => batch.identity !== undefined);
    const [last] = sent.sort((a, b) => b.ordinal - a.ordinal);
    if (last !== undefined) this.abandonSequence(last);
    this.#settleDown();
    return expired;
  }

  /** Removes and returns all batches, including those in flight. The queue must not be used afterwards. */
  takeAll(): ProducerBatch[] {
    const all = [...this.#inFlight, ...this.unsent()];
    this.#noneOpen();
    this.#inFlight = [];
    this.#returned = [];
    this.#closed = [];
    return all;
  }

  /** Expired batches that are in flight. They stay until they get a response. */
  overdue(isOld: (batch: ProducerBatch) => boolean): ProducerBatch[] {
    return this.#inFlight.filter((batch) => !batch.settled && isOld(batch));
  }

  #resetFromOrdinal(ordinal: number): boolean {
    if (this.#producerId < 0) return false;
    const isNew = this.#resetFrom === undefined;
    this.#resetFrom = Math.min(this.#resetFrom ?? Infinity, ordinal);
    this.#settleDown();
    return isNew;
  }

  #noneOpen(): void {
    this.open = undefined;
    this.isDue = false;
  }

  #land(batch: ProducerBatch): void {
    const at = this.#inFlight.indexOf(batch);
    invariant(at >= 0, 'an answered batch was in flight', { topic: this.topic, partition: this.partition });
    this.#inFlight.splice(at, 1);
  }

  #complete(batch: ProducerBatch): void {
    this.#land(batch);
    if (this.#producerId >= 0) this.#completedEarly.push(batch.ordinal);
    this.#settleDown();
  }

  /** Stops counting a completed batch once all earlier batches are complete. */
  #advanceWindow(): void {
    if (this.#completedEarly.length === 0) return;
    let oldest = this.#closed[0]?.ordinal ?? Infinity;
    for (const { ordinal } of [...this.#inFlight, ...this.#returned]) oldest = Math.min(oldest, ordinal);
    this.#completedEarly = this.#completedEarly.filter((ordinal) => ordinal > oldest);
  }

  #settleDown(): void {
    this.#advanceWindow();
    if (this.#inFlight.length > 0) return;
    if (this.#returned.length > 0) {
      this.#returned.sort((a, b) => a.ordinal - b.ordinal);
      this.#closed.unshift(...this.#returned);
      this.#returned = [];
    }
    if (this.#isElsewhere) this.#isKnown = false;
    this.#isElsewhere = false;
    const from = this.#resetFrom;
    if (from === undefined) return;
    if (this.#closed.some((batch) => batch.identity !== undefined && batch.ordinal < from)) return;
    this.hasSequenceGap = false;
    this.#resetFrom = undefined;
    this.#isKnown = false;
    this.#nextSequence = 0;
    if (this.#producerEpoch < MAX_EPOCH) {
      this.#producerEpoch += 1;
    } else {
      this.#rejectedProducerId = this.#producerId;
      this.#producerId = -1;
    }
    for (const batch of this.#closed) batch.forgetIdentity();
  }

  #adopt(idempotent: { readonly producerId: number; readonly producerEpoch: number }): void {
    if (this.#producerId >= 0) return;
    this.#producerId = idempotent.producerId;
    const retiredEpoch = this.#retiredEpochs.get(idempotent.producerId) ?? -1;
    this.#producerEpoch = Math.max(idempotent.producerEpoch, retiredEpoch + 1);
    this.#isKnown = false;
    this.#nextSequence = 0;
  }
}
