// State of a partition's idempotent producers, used to recognize retries, and of their transactions (KIP-98,
// KIP-360, KIP-890; Kafka's ProducerAppendInfo). Contract: `check` and `checkMarker` change nothing. `add`
// and `end` are called in append order. `rollback` reverts the batches of failed writes. The number of
// producers is limited: beyond it, the least recently used one is forgotten, as if it had expired. Producers
// with an open transaction are never forgotten. Their number has the same limit, above which new transactions
// are rejected.

import { failure, type Failure } from '@tidemark/core';
import { PendingTransactions, type EndedTransaction, type TransactionStart } from './pending-transactions.ts';
import { ForgottenProducers } from './forgotten-producers.ts';
import {
  SEQUENCE_ACCEPTED,
  addSequence,
  checkSequence,
  countContiguousSequences,
  sequenceDistance,
  MAX_CONTIGUOUS_SEQUENCES,
  RETAINED_BATCHES_PER_PRODUCER,
  type ProducerEntry,
  type SequenceCheck,
  type SequencedBatch,
} from './producer-sequences.ts';
import type { ProducerSnapshot } from './producer-snapshot.ts';

/**
 * Ends a transaction. `isStrict`: the transaction has version 2, so the epoch must be above that of its
 * records (KIP-1228).
 */
export interface ProducerMarker {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
  readonly isStrict: boolean;
}

/**
 * A reserved producer ID under which the positions of batches with scheduled records are tracked, so that
 * producer snapshots include them. Its sequence numbers count the offsets in these batches, starting with the
 * first batch found. Real producer IDs are allocated from 0 and never get this high.
 */
export const SCHEDULED_PRODUCER_ID = Number.MAX_SAFE_INTEGER;

export class ProducerState {
  /** Called with the number of producers that are added to this state. The callback may call `expire`. */
  onAdded: ((count: number) => void) | undefined;
  readonly #maxProducers: number;
  /** Producers without an open transaction, least recently used first. */
  readonly #idle = new Map<number, ProducerEntry>();
  readonly #transactions = new PendingTransactions();
  #forgotten = new ForgottenProducers();
  /** The end of the last batch that this state has seen. */
  #endOffset = 0;
  /** The start of the last gap between two batches that this state has seen. */
  #gapOffset = 0;

  constructor(maxProducers: number) {
    this.#maxProducers = maxProducers;
  }

  get size(): number {
    return this.#idle.size + this.#transactions.open.size;
  }

  *entries(): Iterable<ProducerEntry> {
    yield* this.#idle.values();
    yield* this.#transactions.open.values();
  }

  entry(producerId: number): ProducerEntry | undefined {
    return this.#idle.get(producerId) ?? this.#transactions.open.get(producerId);
  }

  /**
   * Called for every batch in append order, with or without a producer. If offsets were skipped, their
   * producers are unknown, so every producer ID counts as possibly forgotten from then on.
   */
  advance(baseOffset: number, endOffset: number): void {
    if (baseOffset > this.#endOffset) {
      this.#forgotten.isUnbounded = true;
      this.#gapOffset = this.#endOffset;
    }
    this.#endOffset = endOffset;
  }

  /**
   * The producers whose open transaction began before a gap in a log that ends at `endOffset`, oldest
   * transaction first.
   */
  openAcrossGap(endOffset: number): readonly ProducerEntry[] {
    const gapOffset = endOffset > this.#endOffset ? this.#endOffset : this.#gapOffset;
    return [...this.#transactions.open.values()].filter((entry) => entry.currentTxnFirstOffset < gapOffset);
  }

  /** The forgotten producers of a log that ends at `endOffset`. */
  forgottenAt(endOffset: number): ForgottenProducers {
    this.advance(endOffset, endOffset);
    return this.#forgotten;
  }

  /** The state of a log that ends at `endOffset`. */
  snapshot(endOffset: number): ProducerSnapshot {
    return { entries: [...this.entries()], forgotten: this.forgottenAt(endOffset).ranges };
  }

  /** The producer with the oldest open transaction. */
  get oldestOpen(): ProducerEntry | undefined {
    const [oldest] = this.#transactions.open.values();
    return oldest;
  }

  /**
   * The first offset of a transaction that is open or whose marker is not below the high watermark; Infinity
   * if there is none.
   */
  firstUnstableOffset(highWatermark: number): number {
    return this.#transactions.firstUnstableOffset(highWatermark);
  }

  /** See `PendingTransactions.openAt`. */
  openAt(highWatermark: number): readonly TransactionStart[] | undefined {
    return this.#transactions.openAt(highWatermark);
  }

  /** Checks a batch before the leader appends it. */
  check(batch: SequencedBatch): SequenceCheck {
    const entry = batch.producerId < 0 ? undefined : this.entry(batch.producerId);
    // Any sequence of an unknown producer is accepted here. The caller checks whether it must be 0, with
    // `LogProducers.mayHaveForgotten`.
    if (entry === undefined) return this.#checkTransaction(batch) ?? SEQUENCE_ACCEPTED;
    const { producerId, producerEpoch } = batch;
    if (producerEpoch < entry.epoch) {
      return failure(
        'INVALID_PRODUCER_EPOCH',
        `Producer ${producerId} has epoch ${producerEpoch}, but its current epoch is ${entry.epoch}.`,
      );
    }
    // Batches written by a coordinator have no sequence.
    const checked = batch.baseSequence < 0 ? SEQUENCE_ACCEPTED : checkSequence(batch, entry);
    if (!checked.ok || checked.duplicateOf !== undefined) return checked;
    return this.#checkTransaction(batch, entry) ?? checked;
  }

  /** Whether the leader would append this transactional batch as the first one of its transaction. */
  begins(batch: SequencedBatch): boolean {
    const entry = this.entry(batch.producerId);
    const isOpen = entry !== undefined && entry.currentTxnFirstOffset >= 0;
    if (isOpen && entry.epoch === batch.producerEpoch) return false;
    const checked = this.check(batch);
    return checked.ok && checked.duplicateOf === undefined;
  }

  /**
   * Checks a marker before the leader appends it. A marker can be repeated until the producer begins its next
   * transaction.
   */
  checkMarker({
    producerId,
    producerEpoch,
    coordinatorEpoch,
    isStrict,
  }: ProducerMarker): Failure | undefined {
    const entry = this.entry(producerId);
    if (entry === undefined) return undefined;
    const isOpen = entry.currentTxnFirstOffset >= 0;
    if (producerEpoch < entry.epoch || (isStrict && isOpen && producerEpoch === entry.epoch)) {
      return failure(
        'INVALID_PRODUCER_EPOCH',
        `The marker for producer ${producerId} has epoch ${producerEpoch}, but the current epoch of the producer is ${entry.epoch}.`,
      );
    }
    if (coordinatorEpoch >= entry.coordinatorEpoch) return undefined;
    return failure(
      'TRANSACTION_COORDINATOR_FENCED',
      `The marker for producer ${producerId} has coordinator epoch ${coordinatorEpoch}, but the last one had ${entry.coordinatorEpoch}.`,
    );
  }

  #checkTransaction(batch: SequencedBatch, entry?: ProducerEntry): Failure | undefined {
    const isOpen = entry !== undefined && entry.currentTxnFirstOffset >= 0;
    if (isOpen === batch.isTransactional) return undefined;
    if (isOpen) {
      return failure(
        'INVALID_TXN_STATE',
        `Producer ${batch.producerId} sends a batch outside its transaction, which is still open.`,
      );
    }
    const { size } = this.#transactions.open;
    if (size < this.#maxProducers) return undefined;
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `${size} transactions are open in the partition, which is the limit. Retry later.`,
    );
  }

  /** Records an appended batch. Batches below `writtenOffset` are written and cannot be rolled back. */
  add(batch: SequencedBatch, baseOffset: number, lastOffset: number, writtenOffset: number): void {
    if (batch.producerId < 0) return;
    const entry = this.#touch(batch.producerId);
    if (batch.producerEpoch !== entry.epoch) entry.contiguous = 0;
    entry.epoch = batch.producerEpoch;
    entry.lastTimestamp = batch.maxTimestamp;
    entry.silentSinceMs = undefined;
    if (batch.isTransactional && entry.currentTxnFirstOffset < 0) {
      this.#idle.delete(batch.producerId);
      this.#transactions.begin(entry, baseOffset, writtenOffset);
    }
    if (batch.baseSequence < 0) return;
    entry.batches.push({
      epoch: batch.producerEpoch,
      baseSequence: batch.baseSequence,
      lastSequence: addSequence(batch.baseSequence, batch.lastOffsetDelta),
      baseOffset,
      lastOffset,
      timestamp: batch.maxTimestamp,
    });
    entry.contiguous = Math.min(MAX_CONTIGUOUS_SEQUENCES, entry.contiguous + batch.lastOffsetDelta + 1);
    // Remove the oldest batch only once the second oldest is written, so that a rollback leaves the latest
    // written batch.
    while (
      entry.batches.length > RETAINED_BATCHES_PER_PRODUCER &&
      entry.batches[1]!.lastOffset < writtenOffset
    ) {
      entry.batches.shift();
    }
  }

  /** Remembers where a batch with scheduled records is. */
  addScheduled(baseOffset: number, lastOffset: number, maxTimestamp: number, writtenOffset: number): void {
    const last = this.#idle.get(SCHEDULED_PRODUCER_ID)?.batches.at(-1)?.lastSequence ?? -1;
    const sequence = { baseSequence: addSequence(last, 1), lastOffsetDelta: lastOffset - baseOffset };
    const producer = { producerId: SCHEDULED_PRODUCER_ID, producerEpoch: 0, isTransactional: false };
    this.add({ ...producer, ...sequence, maxTimestamp }, baseOffset, lastOffset, writtenOffset);
  }

  /**
   * Returns the first offset at or above `offset` that may contain scheduled records, or undefined if none
   * follow. Only the positions of the latest batches are remembered, so for an older `offset` the result is
   * `offset` itself.
   */
  scheduledFrom(offset: number): number | undefined {
    const batches = this.#idle.get(SCHEDULED_PRODUCER_ID)?.batches ?? [];
    const next = batches.find(({ lastOffset }) => lastOffset >= offset);
    if (next === undefined) return undefined;
    const isFirst = next !== batches[0] || next.baseSequence === 0;
    return isFirst ? Math.max(offset, next.baseOffset) : offset;
  }

  /** Applies a marker at `offset`. Returns undefined if the producer has no open transaction. */
  end(
    marker: Omit<ProducerMarker, 'isStrict'>,
    offset: number,
    timestampMs: number,
    writtenOffset: number,
  ): EndedTransaction | undefined {
    const entry = this.#touch(marker.producerId);
    if (marker.producerEpoch > entry.epoch) {
      entry.epoch = marker.producerEpoch;
      entry.contiguous = 0;
    }
    const ended = this.#transactions.end(entry, marker.coordinatorEpoch, offset, writtenOffset);
    entry.lastTimestamp = timestampMs;
    entry.silentSinceMs = undefined;
    this.#idle.set(entry.producerId, entry);
    this.#evict();
    return ended;
  }

  /** Removes the batches and markers at or above `offset` after a failed write. */
  rollback(offset: number): void {
    this.#endOffset = Math.min(this.#endOffset, offset);
    const reverted = this.#transactions.revert(offset);
    for (const entry of reverted) {
      if (entry.currentTxnFirstOffset >= 0) this.#idle.delete(entry.producerId);
      else this.#idle.set(entry.producerId, entry);
    }
    for (const entry of this.entries()) {
      let removed = reverted.has(entry);
      for (;;) {
        const newest = entry.batches.at(-1);
        if (newest === undefined || newest.lastOffset < offset) break;
        entry.batches.pop();
        entry.contiguous -= sequenceDistance(newest.baseSequence, newest.lastSequence) + 1;
        removed = true;
      }
      if (removed) this.#rolledBack(entry);
    }
  }

  #rolledBack(entry: ProducerEntry): void {
    const newest = entry.batches.at(-1);
    const epoch = Math.max(newest?.epoch ?? -1, entry.transactionEpoch);
    if (epoch < 0) {
      this.#idle.delete(entry.producerId);
      return;
    }
    if (epoch !== entry.epoch) entry.contiguous = countContiguousSequences(entry.batches, epoch);
    entry.epoch = epoch;
    if (newest !== undefined) entry.lastTimestamp = newest.timestamp;
  }

  /**
   * The epochs and sequences of up to `maxProducers` producers at `offset`, derived from their remembered
   * batches. Prefers producers without a batch from `offset` on, then recently active ones. Open transactions
   * are left out: replaying their remaining batches opens them again.
   */
  sequencesAt(offset: number, maxProducers: number, endOffset: number): ProducerSnapshot {
    const continued: ProducerEntry[] = [];
    const ended: ProducerEntry[] = [];
    for (const entry of this.entries()) {
      const batches = entry.batches.filter(({ lastOffset }) => lastOffset < offset);
      const hasEnded = batches.length === entry.batches.length;
      // A marker may have raised the epoch after the last batch.
      const epoch = hasEnded ? entry.epoch : batches.at(-1)?.epoch;
      if (epoch === undefined || entry.producerId === SCHEDULED_PRODUCER_ID) continue;
      const found = { ...entry, epoch, batches, currentTxnFirstOffset: -1, transactionEpoch: epoch };
      (hasEnded ? ended : continued).push(found);
    }
    const all = [...continued, ...ended];
    const forgotten = ForgottenProducers.from(this.forgottenAt(endOffset).ranges);
    for (const { producerId } of all.slice(0, -maxProducers)) forgotten.add(producerId);
    return { entries: all.slice(-maxProducers), forgotten: forgotten.ranges };
  }

  /** Replaces all entries by those of a snapshot at `offset`. */
  restore({ entries, forgotten }: ProducerSnapshot, offset: number): void {
    this.clear();
    this.#forgotten = ForgottenProducers.from(forgotten);
    this.#endOffset = offset;
    for (const entry of entries) {
      entry.contiguous = countContiguousSequences(entry.batches, entry.epoch);
      if (entry.currentTxnFirstOffset >= 0) this.#transactions.restore(entry);
      else this.#idle.set(entry.producerId, entry);
    }
    this.#transactions.sort();
    this.#evict();
    this.onAdded?.(entries.length);
  }

  /**
   * Removes producers that were inactive for longer than `expirationMs`. Unlike Kafka, this does not use
   * record timestamps: a producer of old records would expire while it is active, and its next retry would be
   * appended twice. `nowMs` is monotonic. Returns whether any was removed. The `keptCount` most recently used
   * producers stay in any case.
   */
  expire(nowMs: number, expirationMs: number, keptCount = 0): boolean {
    const before = this.#idle.size;
    for (const entry of this.#idle.values()) {
      if (entry.producerId === SCHEDULED_PRODUCER_ID) continue;
      entry.silentSinceMs ??= nowMs;
      if (this.#idle.size > keptCount && nowMs - entry.silentSinceMs >= expirationMs)
        this.#forget(entry.producerId);
    }
    return this.#idle.size < before;
  }

  clear(): void {
    this.#idle.clear();
    this.#transactions.clear();
    this.#forgotten = new ForgottenProducers();
    this.#endOffset = 0;
    this.#gapOffset = 0;
  }

  #touch(producerId: number): ProducerEntry {
    let entry = this.#idle.get(producerId) ?? this.#transactions.open.get(producerId);
    if (entry !== undefined && entry.currentTxnFirstOffset >= 0) return entry;
    if (entry === undefined) {
      this.onAdded?.(1);
      entry = {
        producerId,
        epoch: -1,
        batches: [],
        contiguous: 0,
        coordinatorEpoch: -1,
        currentTxnFirstOffset: -1,
        transactionEpoch: -1,
        lastTimestamp: -1,
      };
    } else this.#idle.delete(producerId);
    this.#idle.set(producerId, entry);
    this.#evict();
    return entry;
  }

  /**
   * Whether the limit of producers is reached. Each new producer then evicts the least recently used one, no
   * matter how recently that producer was active.
   */
  get isFull(): boolean {
    return this.#idle.size >= this.#maxProducers;
  }

  #evict(): void {
    while (this.#idle.size > this.#maxProducers) {
      const [oldest, second] = this.#idle.keys();
      this.#forget(oldest === SCHEDULED_PRODUCER_ID ? second! : oldest!);
    }
  }

  #forget(producerId: number): void {
    this.#idle.delete(producerId);
    this.#forgotten.add(producerId);
  }
}
