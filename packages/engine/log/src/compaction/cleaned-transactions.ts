// Tracks transactions while a cleaning reads the log from its start (Kafka's CleanedTransactionMetadata). Contract: every batch is passed to
// `batchRead` or `markerRead` in offset order, and `enter` is called before the first batch of each segment. The log is only cleaned below
// its last stable offset, so the outcome of every transaction is known.

import type { BatchHeader, ControlRecordType } from '@tidemark/record';
import type { AbortedTransaction } from '../transaction/aborted-transaction.ts';

export class CleanedTransactions {
  /** Aborted transactions whose first record is not read yet, in the order of their first offsets. */
  #upcoming: readonly AbortedTransaction[] = [];
  #nextUpcoming = 0;
  /** Aborted transactions being read, by producer. */
  readonly #aborted = new Map<number, { readonly transaction: AbortedTransaction; hasBatches: boolean }>();
  /** Producers of committed transactions with at least one batch. */
  readonly #committed = new Set<number>();

  /** `aborted`: the aborted transactions with records in the next segment or a marker in it or after it. */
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
    // A later transaction of the same producer is never removed, even if the marker of the aborted one is missing.
    if (aborted === undefined || aborted.transaction.lastOffset < lastOffset) {
      this.#committed.add(producerId);
      return false;
    }
    aborted.hasBatches = true;
    return true;
  }

  /**
   * Returns whether the transaction has no batches left, so that the marker is no longer needed. Otherwise, the index of the cleaned segment
   * must contain the returned aborted transaction.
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

  /** Transactions that begin at or before `offset` are being read from now on. */
  #begin(offset: number): void {
    for (;;) {
      const transaction = this.#upcoming[this.#nextUpcoming];
      if (transaction === undefined || transaction.firstOffset > offset) return;
      this.#nextUpcoming += 1;
      this.#aborted.set(transaction.producerId, { transaction, hasBatches: false });
    }
  }
}
