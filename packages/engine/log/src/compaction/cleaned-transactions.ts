// Tracks transactions while a cleaning reads the log from its start (Kafka's CleanedTransactionMetadata).
// Contract: every batch is passed to `batchRead` or `markerRead` in offset order, and `enter` is called
// before the first batch of each segment. The log is only cleaned below its last stable offset, so the
// outcome of every transaction is known.

import type { BatchHeader, ControlRecordType } from '@tidemark/record';
import type { AbortedTransaction } from '../indexes/aborted-transaction.ts';

export class CleanedTransactions {
  /** Aborted transactions whose first record is not read yet, in the order of their first offsets. */
  #upcoming: readonly AbortedTransaction[] = [];
  #nextUpcoming = 0;
  /** Map from producer ID to the aborted transaction that is open at the current read position. */
  readonly #aborted = new Map<number, { readonly transaction: AbortedTransaction; hasBatches: boolean }>();
  /**
   * IDs of the producers with a committed transaction of which a batch has been read, but not yet the commit
   * marker.
   */
  readonly #committed = new Set<number>();

  /**
   * Call this before reading a segment. `aborted` lists the aborted transactions that overlap the segment:
   * they begin before its end, and their marker is in it or after it.
   */
  enter(aborted: readonly AbortedTransaction[]): void {
    const left = this.#upcoming.slice(this.#nextUpcoming);
    const known = new Set(left.map(({ lastOffset }) => lastOffset));
    for (const { transaction } of this.#aborted.values()) known.add(transaction.lastOffset);
    const added = aborted.filter(({ lastOffset }) => !known.has(lastOffset));
    this.#upcoming = [...left, ...added].sort((one, other) => one.firstOffset - other.firstOffset);
    this.#nextUpcoming = 0;
  }

  /** Returns whether the records of this data batch were aborted. */
  batchRead({ producerId, lastOffset, isTransactional }: BatchHeader): boolean {
    this.#begin(lastOffset);
    if (!isTransactional) return false;
    const aborted = this.#aborted.get(producerId);
    // A batch after the end of the aborted transaction belongs to a later transaction of the same producer.
    // It must be kept, even if the abort marker is missing from the log.
    if (aborted === undefined || aborted.transaction.lastOffset < lastOffset) {
      this.#committed.add(producerId);
      return false;
    }
    aborted.hasBatches = true;
    return true;
  }

  /**
   * Returns whether the transaction has no batches left, so that the marker is no longer needed. Otherwise,
   * the index of the cleaned segment must contain the returned aborted transaction.
   */
  markerRead(
    { producerId, lastOffset }: BatchHeader,
    type: ControlRecordType,
  ): { readonly isUnneeded: boolean; readonly aborted?: AbortedTransaction } {
    this.#begin(lastOffset);
    if (type === 'commit') return { isUnneeded: !this.#committed.delete(producerId) };
    const aborted = this.#aborted.get(producerId);
    this.#aborted.delete(producerId);
    if (aborted?.hasBatches !== true) return { isUnneeded: true };
    return { isUnneeded: false, aborted: aborted.transaction };
  }

  /** Moves the aborted transactions that begin at or before `offset` from `#upcoming` to `#aborted`. */
  #begin(offset: number): void {
    for (;;) {
      const transaction = this.#upcoming[this.#nextUpcoming];
      if (transaction === undefined || transaction.firstOffset > offset) return;
      this.#nextUpcoming += 1;
      this.#aborted.set(transaction.producerId, { transaction, hasBatches: false });
    }
  }
}
