// The transactions of a partition that determine its last stable offset: open ones, and ended ones whose
// marker may still be above the high watermark (Kafka's ProducerStateManager). Contract: open transactions
// are in the order of their first offsets. `revert` undoes changes of failed writes.

import type { ProducerEntry } from './producer-sequences.ts';
import type { AbortedTransaction } from '../indexes/aborted-transaction.ts';

/** A committed or aborted transaction, with the same fields as in the index of aborted ones. */
export type EndedTransaction = AbortedTransaction;

export type TransactionStart = Pick<EndedTransaction, 'firstOffset' | 'producerId'>;

/** The state of a producer before an append at `offset` began or ended its transaction. */
interface Change {
  readonly offset: number;
  readonly entry: ProducerEntry;
  readonly transactionEpoch: number;
  readonly coordinatorEpoch: number;
  readonly currentTxnFirstOffset: number;
}

/**
 * Maximum number of entries in `#ended`. Beyond it, the two oldest are merged, so the last stable offset
 * passes them only when the later marker is committed.
 */
const MAX_ENDED = 1000;
/** The producer ID of merged transactions. */
const SEVERAL = -1;

export class PendingTransactions {
  readonly #open = new Map<number, ProducerEntry>();
  /** The ended transactions whose markers may not be committed yet, in the order of their markers. */
  #ended: Omit<EndedTransaction, 'lastStableOffset'>[] = [];
  #changes: Change[] = [];

  /** Producers with an open transaction, oldest transaction first. */
  get open(): ReadonlyMap<number, ProducerEntry> {
    return this.#open;
  }

  /** First offset of the oldest open transaction; Infinity if there is none. */
  get firstOpenOffset(): number {
    const [oldest] = this.#open.values();
    return oldest?.currentTxnFirstOffset ?? Infinity;
  }

  /** The first offset that readers of committed data must not reach yet; Infinity if there is none. */
  firstUnstableOffset(highWatermark: number): number {
    // Called by every fetch, and most partitions have no transactions.
    if (this.#open.size === 0 && this.#ended.length === 0) return Infinity;
    while (this.#ended.length > 0 && this.#ended[0]!.lastOffset < highWatermark) this.#ended.shift();
    let first = this.firstOpenOffset;
    for (const { firstOffset } of this.#ended) first = Math.min(first, firstOffset);
    return first;
  }

  /**
   * Returns the transactions that are open as of the high watermark: they have a record below it, but no
   * marker below it. Returns undefined if some of them were merged (see `MAX_ENDED`), which loses their
   * producer IDs.
   */
  openAt(highWatermark: number): readonly TransactionStart[] | undefined {
    const open = [
      ...this.#ended.filter(({ lastOffset }) => lastOffset >= highWatermark),
      ...[...this.#open.values()].map((each) => ({ ...each, firstOffset: each.currentTxnFirstOffset })),
    ].filter(({ firstOffset }) => firstOffset < highWatermark);
    if (open.some(({ producerId }) => producerId === SEVERAL)) return undefined;
    return open.map(({ producerId, firstOffset }) => ({ producerId, firstOffset }));
  }

  /**
   * Opens a transaction of the producer at `offset`. Undo information below `writtenOffset` is dropped,
   * because written batches are never reverted.
   */
  begin(entry: ProducerEntry, offset: number, writtenOffset: number): void {
    this.#remember(entry, offset, writtenOffset);
    entry.transactionEpoch = entry.epoch;
    entry.currentTxnFirstOffset = offset;
    this.#open.set(entry.producerId, entry);
  }

  /**
   * Ends the producer's transaction with a marker at `offset`. The caller must have applied the marker's
   * epoch to `entry`. Returns undefined if the producer has no open transaction.
   */
  end(
    entry: ProducerEntry,
    coordinatorEpoch: number,
    offset: number,
    writtenOffset: number,
  ): EndedTransaction | undefined {
    this.#remember(entry, offset, writtenOffset);
    const { producerId, currentTxnFirstOffset: firstOffset } = entry;
    entry.transactionEpoch = entry.epoch;
    entry.coordinatorEpoch = Math.max(entry.coordinatorEpoch, coordinatorEpoch);
    entry.currentTxnFirstOffset = -1;
    if (!this.#open.delete(producerId)) return undefined;
    this.#ended.push({ producerId, firstOffset, lastOffset: offset });
    if (this.#ended.length > MAX_ENDED) this.#mergeOldest();
    const lastStableOffset = Math.min(this.firstOpenOffset, offset + 1);
    return { producerId, firstOffset, lastOffset: offset, lastStableOffset };
  }

  /** Adds an open transaction from a snapshot. Call `sort` after the last one. */
  restore(entry: ProducerEntry): void {
    this.#open.set(entry.producerId, entry);
  }

  sort(): void {
    const entries = [...this.#open.values()];
    entries.sort((one, other) => one.currentTxnFirstOffset - other.currentTxnFirstOffset);
    this.#open.clear();
    for (const entry of entries) this.#open.set(entry.producerId, entry);
  }

  /** Undoes the changes at or above `offset`. Returns the producers whose state has changed. */
  revert(offset: number): ReadonlySet<ProducerEntry> {
    const reverted = new Set<ProducerEntry>();
    for (let last = this.#changes.at(-1); last !== undefined && last.offset >= offset;) {
      const { entry, transactionEpoch, coordinatorEpoch, currentTxnFirstOffset } = last;
      Object.assign(entry, { transactionEpoch, coordinatorEpoch, currentTxnFirstOffset });
      reverted.add(entry);
      this.#changes.pop();
      last = this.#changes.at(-1);
    }
    if (reverted.size === 0) return reverted;
    this.#ended = this.#ended.filter(({ lastOffset }) => lastOffset < offset);
    for (const entry of reverted) {
      if (entry.currentTxnFirstOffset < 0) this.#open.delete(entry.producerId);
      else this.#open.set(entry.producerId, entry);
    }
    this.sort();
    return reverted;
  }

  clear(): void {
    this.#open.clear();
    this.#ended = [];
    this.#changes = [];
  }

  #remember(entry: ProducerEntry, offset: number, writtenOffset: number): void {
    const { transactionEpoch, coordinatorEpoch, currentTxnFirstOffset } = entry;
    while (this.#changes.length > 0 && this.#changes[0]!.offset < writtenOffset) this.#changes.shift();
    this.#changes.push({ offset, entry, transactionEpoch, coordinatorEpoch, currentTxnFirstOffset });
  }

  #mergeOldest(): void {
    const [first, second] = this.#ended.splice(0, 2);
    const firstOffset = Math.min(first!.firstOffset, second!.firstOffset);
    this.#ended.unshift({ producerId: SEVERAL, firstOffset, lastOffset: second!.lastOffset });
  }
}
