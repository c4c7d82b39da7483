// Finds the records that a later record with the same key has replaced, and notes each in one bit. If the
// dirty keys do not fit into the table, it divides their hashes into ranges that do. A scan of the log then
// puts the first range into the table, and spills the following ones to a file, from which they are resolved
// in turn. Another scan is needed only for ranges that the spill had no room for. If the bits do not fit, it
// searches one window of the log at a time, when the caller gets there.
//
// Contract:
// - A bit is set only if a committed dirty record below `mappedEnd` has the same key and a higher offset.
// - Unless the rewriter was interrupted, the bit of every such record is set, aborted ones aside. Otherwise a
//   value could outlive its tombstone.
// - A search reads nothing before its window, so the caller may already have replaced those segments.

import { invariant } from '@tidemark/core';
import { batchEndTxnMarker, isScheduledBatch, readBatchHeader, type BatchHeader } from '@tidemark/record';
import { EventLoopBudget } from '../offload/event-loop-budget.ts';
import type { CleanableRange } from './cleanable-range.ts';
import { CleanedTransactions } from './cleaned-transactions.ts';
import type { CleaningPlan, RecordWindow } from './cleaning-plan.ts';
import { HashSpill, maxSpillParts, SPILL_ENTRY_BYTES, type HashVisitor } from './hash-spill.ts';
import { KeyHasher, SECRET_BYTES, type KeyHash } from './key-hasher.ts';
import { clearWords, KeyTable, NEW_KEY } from './key-table.ts';
import type { CleaningHost, SegmentRewriter } from './segment-rewriter.ts';

/** The number of values of a hash's first word. */
const ALL_HASHES = 2 ** 32;
/** A range of hashes is chosen to fill this part of the table, which leaves room for chance. */
const PLANNED_FILL = 0.8;
/** The blocks of a spill get this part of the memory that the bits leave, and the table gets the rest. */
const SPILL_BUFFER_SHARE = 1 / 8;
const MIN_SPILL_BUFFER_BYTES = 4 * SPILL_ENTRY_BYTES;
/** With this limit, the numbers of a window's records and of the dirty records after it fit into an int32. */
const MAX_WINDOW_RECORDS = 2 ** 29;

/** `from` is included, and `upTo` is not. */
interface Range {
  readonly from: number;
  readonly upTo: number;
}

/** The bits get at most half of the memory. */
export const maxWindowRecords = (memoryBytes: number): number =>
  Math.min(8 * Math.floor(memoryBytes / 2), MAX_WINDOW_RECORDS);

export class ReplacedRecords {
  /** The number of scans so far. A scan that ended early at a full table counts, too. */
  scans = 0;
  spilledBytes = 0;
  readonly #host: CleaningHost;
  readonly #rewriter: SegmentRewriter;
  readonly #part: CleanableRange;
  readonly #plan: CleaningPlan;
  readonly #budget: EventLoopBudget;
  readonly #hasher: KeyHasher;
  readonly #table: KeyTable;
  readonly #bits: Int32Array;
  readonly #spillBufferBytes: number;
  /** The size for which the file of a spill is planned. */
  #spillFileBytes: number;
  /** The number of different dirty keys in the first range of the last scan. */
  #keysPerRange = 0;
  #nextWindow = 0;
  /** The numbers of the first record of the current batch and of the next batch, within their window. */
  #batchStart = 0;
  #batchEnd = 0;

  constructor(host: CleaningHost, rewriter: SegmentRewriter, part: CleanableRange, plan: CleaningPlan) {
    const { context } = host;
    this.#host = host;
    this.#rewriter = rewriter;
    this.#part = part;
    this.#plan = plan;
    this.#budget = new EventLoopBudget(context.clock, Infinity);
    this.#hasher = new KeyHasher(context.prng.bytes(SECRET_BYTES));
    const mostRecords = plan.windows.reduce((most, { records }) => Math.max(most, records), 0);
    this.#bits = new Int32Array(Math.ceil(mostRecords / 32));
    const leftBytes = plan.memoryBytes - this.#bits.byteLength;
    const bufferBytes = Math.max(MIN_SPILL_BUFFER_BYTES, Math.floor(leftBytes * SPILL_BUFFER_SHARE));
    this.#table = new KeyTable(plan.dirtyRecords, leftBytes - bufferBytes);
    this.#spillBufferBytes = plan.dirtyRecords > this.#table.capacity ? bufferBytes : 0;
    // The entries of tiny or compressed records would otherwise take more space than the log.
    this.#spillFileBytes = part.segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) / 2;
  }

  get memoryBytes(): number {
    return this.#bits.byteLength + this.#table.sizeBytes + this.#spillBufferBytes;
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
    const plannedKeys = PLANNED_FILL * table.capacity;
    await clearWords(this.#bits, this.#budget);
    // The number of different keys is unknown, so the first scan tries to take all of them.
    for (let from = 0, width = ALL_HASHES; from < ALL_HASHES && !this.#rewriter.isInterrupted;) {
      width = Math.max(1, Math.min(Math.ceil(width), ALL_HASHES - from));
      from += width * (await this.#resolveRanges(window, from, width));
      if (table.hasOverflowed) {
        // The bits that were set are correct. Continue with ranges that fit even if all keys are different.
        invariant(width > 1, 'the keys that share 32 bits of their hashes fit into the table');
        width = Math.min(width / 2, (ALL_HASHES * plannedKeys) / this.#plan.dirtyRecords);
      } else width *= plannedKeys / Math.max(1, this.#keysPerRange);
    }
  }

  /**
   * Sets the bits for consecutive ranges of `width` hashes with one scan. Returns how many ranges it has
   * completed.
   */
  async #resolveRanges(window: RecordWindow, from: number, width: number): Promise<number> {
    const table = this.#table;
    const parts = this.#rangesToSpill(window, from, width);
    const spill = new HashSpill(this.#host, this.#rewriter, parts, this.#spillBufferBytes);
    const resolve: HashVisitor = (hash, record) => this.#resolve(window, hash, record);
    try {
      await table.clear(this.#budget);
      await this.#scan(window, spill, (hash, record) => {
        const range = Math.floor(((hash[0]! >>> 0) - from) / width);
        if (range === 0) resolve(hash, record);
        else if (range > 0 && range <= parts) spill.add(range - 1, hash, record);
      });
      this.#keysPerRange = table.count;
      let completed = 0;
      while (!table.hasOverflowed && !this.#rewriter.isInterrupted) {
        completed += 1;
        if (completed > parts) break;
        await table.clear(this.#budget);
        await spill.forEach(completed - 1, resolve);
        if (spill.isLost) break;
      }
      return completed;
    } finally {
      this.spilledBytes += spill.writtenBytes;
      // The next spill leaves half of the free space to appends.
      if (spill.isLost) this.#spillFileBytes = Math.min(this.#spillFileBytes, spill.writtenBytes) / 2;
      await spill.remove();
    }
  }

  /** Returns how many ranges after the first one there is room for, in memory and on the disk. */
  #rangesToSpill(window: RecordWindow, from: number, width: number): number {
    const recordsPerRange = ((window.cleanRecords + this.#plan.dirtyRecords) * width) / ALL_HASHES;
    return Math.min(
      Math.ceil((ALL_HASHES - from) / width) - 1,
      maxSpillParts(this.#spillBufferBytes),
      Math.floor(this.#spillFileBytes / SPILL_ENTRY_BYTES / Math.max(1, recordsPerRange)),
    );
  }

  /** The records of a range must arrive in the order of `#scan`. */
  #resolve(window: RecordWindow, hash: KeyHash, record: number): void {
    if (record < window.cleanRecords) {
      // Clean records do not replace each other, so their keys need no room in the table.
      if (this.#table.has(hash)) this.#mark(record);
      return;
    }
    const previous = this.#table.put(hash, record);
    if (previous !== NEW_KEY && previous < window.records) this.#mark(previous);
  }

  /** Visits the dirty keys in and after the window from oldest to newest, and then its clean keys. */
  async #scan(window: RecordWindow, spill: HashSpill, visit: HashVisitor): Promise<void> {
    const { firstOffset, endOffset, cleanRecords } = window;
    const { firstDirtyOffset } = this.#part;
    const dirty = { from: Math.max(firstOffset, firstDirtyOffset), upTo: this.#plan.mappedEnd };
    const clean = { from: firstOffset, upTo: Math.min(endOffset, firstDirtyOffset) };
    this.scans += 1;
    const dirtyKeys = await this.#eachKey(dirty, cleanRecords, spill, visit);
    if (dirtyKeys > 0 && cleanRecords > 0) await this.#eachKey(clean, 0, spill, visit);
  }

  /**
   * Visits the committed keys of the batches whose last offset is within `offsets`, until the table
   * overflows. All records of these batches are numbered, from `firstRecord` on. Returns the number of
   * visits.
   */
  async #eachKey(offsets: Range, firstRecord: number, spill: HashSpill, visit: HashVisitor): Promise<number> {
    const rewriter = this.#rewriter;
    const transactions = new CleanedTransactions();
    let records = firstRecord;
    let keys = 0;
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
      const visiting = rewriter.batches.forEach(batch, ({ bytes, keyAt, keyLength }) => {
        index += 1;
        if (keyLength < 0) return;
        keys += 1;
        visit(this.#hasher.hash(bytes, keyAt, keyLength), index);
      });
      return visiting === undefined ? spill.flush() : visiting.then(() => spill.flush());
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
    return keys;
  }
}
