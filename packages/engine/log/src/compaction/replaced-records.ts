// Finds the records that a later record with the same key has replaced, and notes each in one bit. It only
// reads the log. If the dirty keys do not fit into the table, it scans the log once for each range of hashes.
// If the bits do not fit, it searches one window of the log at a time, when the caller gets there.
//
// Contract:
// - A bit is set only if a committed dirty record below `mappedEnd` has the same key and a higher offset.
// - Unless the rewriter was interrupted, the bit of every such record is set, aborted ones aside. Otherwise a
//   value could outlive its tombstone.
// - A search reads nothing before its window, so the caller may already have replaced those segments.

import { invariant } from '@tidemark/core';
import { batchEndTxnMarker, isScheduledBatch, readBatchHeader, type BatchHeader } from '@tidemark/record';
import type { LogContext } from '../log-context.ts';
import { EventLoopBudget } from '../offload/event-loop-budget.ts';
import type { CleanableRange } from './cleanable-range.ts';
import { CleanedTransactions } from './cleaned-transactions.ts';
import type { CleaningPlan, RecordWindow } from './cleaning-plan.ts';
import { KeyHasher, SECRET_BYTES, type KeyHash } from './key-hasher.ts';
import { clearWords, KeyTable, NEW_KEY } from './key-table.ts';
import type { SegmentRewriter } from './segment-rewriter.ts';

/** The number of values of a hash's first word. */
const ALL_HASHES = 2 ** 32;
/** A range of hashes is chosen to fill this part of the table, which leaves room for chance. */
const PLANNED_FILL = 0.95;
/** With this limit, the numbers of a window's records and of the dirty records after it fit into an int32. */
const MAX_WINDOW_RECORDS = 2 ** 29;

/** `from` is included, and `upTo` is not. */
interface Range {
  readonly from: number;
  readonly upTo: number;
}

/** The bits get at most half of the memory, and the table gets what they leave. */
export const maxWindowRecords = (memoryBytes: number): number =>
  Math.min(8 * Math.floor(memoryBytes / 2), MAX_WINDOW_RECORDS);

export class ReplacedRecords {
  /** The number of scans so far, including those that ended early at a full table. */
  scans = 0;
  readonly #rewriter: SegmentRewriter;
  readonly #part: CleanableRange;
  readonly #plan: CleaningPlan;
  readonly #budget: EventLoopBudget;
  readonly #hasher: KeyHasher;
  readonly #table: KeyTable;
  readonly #bits: Int32Array;
  #nextWindow = 0;
  /** The numbers of the first record of the current batch and of the next batch, within their window. */
  #batchStart = 0;
  #batchEnd = 0;

  constructor(context: LogContext, rewriter: SegmentRewriter, part: CleanableRange, plan: CleaningPlan) {
    this.#rewriter = rewriter;
    this.#part = part;
    this.#plan = plan;
    this.#budget = new EventLoopBudget(context.clock, Infinity);
    this.#hasher = new KeyHasher(context.prng.bytes(SECRET_BYTES));
    const mostRecords = plan.windows.reduce((most, { records }) => Math.max(most, records), 0);
    this.#bits = new Int32Array(Math.ceil(mostRecords / 32));
    this.#table = new KeyTable(plan.dirtyRecords, plan.memoryBytes - this.#bits.byteLength);
  }

  get memoryBytes(): number {
    return this.#bits.byteLength + this.#table.sizeBytes;
  }

  /** Call this for every batch of the log in order, and await the result before calling `has`. */
  enter({ baseOffset, recordCount }: BatchHeader): Promise<void> | undefined {
    const window = this.#plan.windows[this.#nextWindow];
    const beginsWindow = baseOffset === window?.firstOffset;
    this.#batchStart = beginsWindow ? 0 : this.#batchEnd;
    this.#batchEnd = this.#batchStart + recordCount;
    if (!beginsWindow) return undefined;
    this.#nextWindow += 1;
    return this.#search(window);
  }

  /**
   * Whether the record at `index` of the current batch was replaced. The batch must end below `mappedEnd`.
   */
  has(index: number): boolean {
    const record = this.#batchStart + index;
    return (this.#bits[record >>> 5]! & (1 << (record & 31))) !== 0;
  }

  #mark(record: number): void {
    this.#bits[record >>> 5]! |= 1 << (record & 31);
  }

  async #search(window: RecordWindow): Promise<void> {
    const table = this.#table;
    await clearWords(this.#bits, this.#budget);
    // The number of different keys is unknown, so the first scan tries to take all of them.
    for (let from = 0, width = ALL_HASHES; from < ALL_HASHES && !this.#rewriter.isInterrupted;) {
      width = Math.min(width, ALL_HASHES - from);
      const hashes = { from, upTo: from + width };
      this.scans += 1;
      await table.clear(this.#budget);
      const readRecords = await this.#markDirty(window, hashes);
      if (table.hasOverflowed) {
        // The bits that were set are correct. Repeat the scan with a range that fits even if new keys keep
        // coming at the same rate.
        invariant(width > 1, 'the keys that share 32 bits of their hashes fit into the table');
        width *= readRecords / this.#plan.dirtyRecords;
      } else {
        await this.#markClean(window, hashes);
        from = hashes.upTo;
        width *= table.capacity / Math.max(1, table.count);
      }
      width = Math.max(1, Math.floor(width * PLANNED_FILL));
    }
  }

  /** Fills the table with the dirty keys in and after the window. Returns the number of records read. */
  #markDirty(window: RecordWindow, hashes: Range): Promise<number> {
    const from = Math.max(window.firstOffset, this.#part.firstDirtyOffset);
    return this.#eachKey({ from, upTo: this.#plan.mappedEnd }, hashes, (hash, index) => {
      const previous = this.#table.put(hash, window.cleanRecords + index);
      if (previous !== NEW_KEY && previous < window.records) this.#mark(previous);
    });
  }

  /** Clean records do not replace each other, so their keys need no room in the table. */
  async #markClean(window: RecordWindow, hashes: Range): Promise<void> {
    if (window.cleanRecords === 0 || this.#table.count === 0) return;
    const upTo = Math.min(window.endOffset, this.#part.firstDirtyOffset);
    await this.#eachKey({ from: window.firstOffset, upTo }, hashes, (hash, index) => {
      if (this.#table.has(hash)) this.#mark(index);
    });
  }

  /**
   * Visits the committed keys within `hashes` of the batches whose last offset is within `offsets`, until the
   * table overflows. `index` and the result count all records of these batches.
   */
  async #eachKey(
    offsets: Range,
    { from, upTo }: Range,
    visit: (hash: KeyHash, index: number) => void,
  ): Promise<number> {
    const rewriter = this.#rewriter;
    const transactions = new CleanedTransactions();
    let records = 0;
    let readEnd = 0;
    const read = (batch: Uint8Array): Promise<void> | undefined => {
      const header = readBatchHeader(batch);
      const marker = batchEndTxnMarker(batch);
      if (marker !== undefined) transactions.markerRead(header, marker.type);
      const isData = !header.isControl || isScheduledBatch(header);
      const isAborted = isData && transactions.batchRead(header);
      readEnd = header.lastOffset + 1;
      if (header.lastOffset < offsets.from || header.lastOffset >= offsets.upTo) return undefined;
      let index = records - 1;
      records += header.recordCount;
      // An aborted value must not replace the committed one before it.
      if (header.isControl || isAborted) return undefined;
      return rewriter.batches.forEach(batch, ({ bytes, keyAt, keyLength }) => {
        index += 1;
        if (keyLength < 0) return;
        const hash = this.#hasher.hash(bytes, keyAt, keyLength);
        const word = hash[0]! >>> 0;
        if (word >= from && word < upTo) visit(hash, index);
      });
    };
    const isDone = (): boolean => readEnd >= offsets.upTo || this.#table.hasOverflowed;
    const { segments, endOffset } = this.#part;
    for (const [index, segment] of segments.entries()) {
      const segmentEnd = segments[index + 1]?.baseOffset ?? endOffset;
      if (segmentEnd <= offsets.from) continue;
      if (isDone() || rewriter.isInterrupted) break;
      await rewriter.enter(transactions, segment, segmentEnd);
      await rewriter.eachBatch(segment, read, isDone);
    }
    return records;
  }
}
