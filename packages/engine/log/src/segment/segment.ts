// State of one segment: its base offset, size and indexes. Contract: pure bookkeeping in memory that includes
// queued writes. `mark` and `restore` revert it if those writes fail. The rules for rolls and index entries
// are Kafka's (LogSegment.append, LogSegment.shouldRoll).

import { invariant, MAX_INT32 } from '@tidemark/core';
import type { FileLease } from '../disk/open-files.ts';
import type { Checksum } from '../indexes/checksum.ts';
import { SegmentIndexes, type IndexChecksums } from '../indexes/segment-indexes.ts';
import { isCompacted, maxSegmentMs, type LogConfig } from '../log-config.ts';
import { TransactionIndex } from '../indexes/transaction-index.ts';
import { segmentFileName } from '../disk/segment-files.ts';

/** Index offsets are int32, relative to the base offset of the segment. */
export const MAX_RELATIVE_OFFSET = MAX_INT32;
/** Index positions are int32. */
export const MAX_SEGMENT_BYTES = MAX_INT32;

export interface SegmentMark {
  readonly segment: Segment;
  readonly sizeBytes: number;
  readonly firstTimestamp: number;
  readonly maxTimestamp: number;
  readonly maxTimestampOffset: number;
  readonly bytesSinceIndexEntry: number;
  readonly offsetEntries: number;
  readonly timeEntries: number;
  readonly abortedEntries: number;
}

/** A segment's entry in the manifest, which describes the parts of its files that are known to be on disk. */
export interface StoredSegment {
  readonly baseOffset: number;
  /** The checksums cover the entries below this offset. */
  readonly endOffset: number;
  /** Size of the log file. Undefined if the segment may have grown beyond `endOffset`. */
  readonly sizeBytes: number | undefined;
  /** Undefined if the files have not been verified. */
  readonly indexes: IndexChecksums | undefined;
  readonly aborted: Checksum | undefined;
}

export class Segment {
  readonly baseOffset: number;
  readonly directory: string;
  /** `index.interval.bytes` at the time the segment was created or opened. */
  readonly indexIntervalBytes: number;
  /** Size of the log in bytes, including queued writes. */
  sizeBytes = 0;
  /** Wall clock time of the first write in ms. Estimated after a restart, see `estimateSegmentCreationMs`. */
  createdMs: number;
  /** Wall clock time of the last write in ms. After a restart, the modification time of the file. */
  writtenMs: number;
  /** A cleaning has found records with IDs in the segment. */
  hasRecordIds = false;
  /**
   * The `PartitionLog.version` at which compaction or thinning has swapped in this segment; 0 if it was not
   * rewritten since the log was opened.
   */
  rewriteVersion = 0;
  /**
   * Whether there are batches without any record timestamp. Undefined if unknown, for segments written before
   * the last start.
   */
  hasUntimed: boolean | undefined = false;
  /** Largest timestamp of the first batch; -1 if there is none. */
  firstTimestamp = -1;
  /**
   * Largest timestamp in the segment and the last offset of its batch; -1 if there is none. `undefined` if
   * not loaded yet.
   */
  maxTimestamp: number | undefined = -1;
  maxTimestampOffset: number;
  bytesSinceIndexEntry = 0;
  /**
   * Set for the active segment, and for a rolled one until its index files are written. Otherwise loaded on
   * demand.
   */
  indexes: SegmentIndexes | undefined;
  /** The aborted transactions whose markers are in this segment. */
  aborted: TransactionIndex;
  /**
   * The state of the segment's search index file:
   * - `none`: there is no file.
   * - `valid`: there is a file, and no fault has been found in it.
   * - `invalid`: there may be a file, but it cannot be used.
   * - `impossible`: like `invalid`, and no new index can be built, because the log file cannot be read
   *   completely.
   */
  searchIndexFile: 'none' | 'valid' | 'invalid' | 'impossible' = 'none';
  /**
   * The segment's entry for the manifest. Undefined until its indexes are written, and again after a
   * truncation.
   */
  stored: StoredSegment | undefined;
  /** The open log file. Set while the segment has data to write or sync. */
  file: FileLease | undefined;
  /** The position of the segment's latest entry in the journal; -1 if it never had one. */
  journalPosition = -1;
  /** `.swap` while a cleaned segment does not have its final name yet. */
  fileSuffix = '';
  /** Whether the file exists. The first write creates it. */
  isCreated = false;

  constructor(directory: string, baseOffset: number, indexIntervalBytes: number, createdMs: number) {
    this.directory = directory;
    this.indexIntervalBytes = indexIntervalBytes;
    this.baseOffset = baseOffset;
    this.aborted = new TransactionIndex(directory, baseOffset);
    this.maxTimestampOffset = baseOffset;
    this.createdMs = createdMs;
    this.writtenMs = createdMs;
  }

  get path(): string {
    return `${this.directory}/${segmentFileName(this.baseOffset, 'log')}${this.fileSuffix}`;
  }

  /** Whether the batch must go to a new segment. */
  shouldRoll(
    batch: { readonly sizeBytes: number; readonly lastOffset: number; readonly maxTimestamp: number },
    config: LogConfig,
    nowMs: number,
  ): boolean {
    const isFar = batch.lastOffset - this.baseOffset > MAX_RELATIVE_OFFSET;
    if (this.sizeBytes === 0) return isFar;
    const limit = Math.min(config.segmentBytes, MAX_SEGMENT_BYTES);
    if (this.sizeBytes > limit - batch.sizeBytes) return true;
    const isTimed = this.firstTimestamp >= 0 && batch.maxTimestamp >= 0;
    if (isTimed && batch.maxTimestamp - this.firstTimestamp > maxSegmentMs(config)) return true;
    // Roll by the wall clock if timestamps are missing. Always do so in a compacted log, which must clean
    // records within a time limit, regardless of the producers' timestamps.
    if ((!isTimed || isCompacted(config)) && this.ageMs(nowMs) > maxSegmentMs(config)) return true;
    const indexes = this.#indexes();
    return (
      indexes.offsets.isFull(config.segmentIndexBytes) ||
      indexes.times.isFull(config.segmentIndexBytes) ||
      this.aborted.isFull(config.segmentIndexBytes) ||
      isFar
    );
  }

  /**
   * If the wall clock was set back since the last write, treats the segment as written now instead of in the
   * future.
   */
  writtenBy(nowMs: number): void {
    this.createdMs = Math.min(this.createdMs, nowMs);
    this.writtenMs = Math.min(this.writtenMs, nowMs);
  }

  /** Time since the first write, in ms. */
  ageMs(nowMs: number): number {
    this.writtenBy(nowMs);
    return nowMs - this.createdMs;
  }

  /** Records the write time of a batch. Call this before `account`. */
  touch(nowMs: number): void {
    if (this.sizeBytes === 0) this.createdMs = nowMs;
    this.writtenMs = nowMs;
  }

  /**
   * Adds a batch at the end. The caller must check `shouldRoll` first. A batch emptied by compaction has no
   * timestamp, although its header still contains the old one.
   */
  account(lastOffset: number, headerMaxTimestamp: number, sizeBytes: number, recordCount: number): void {
    invariant(lastOffset >= this.baseOffset, 'a batch is not below its segment');
    const maxTimestamp = recordCount === 0 ? -1 : headerMaxTimestamp;
    if (recordCount > 0 && maxTimestamp < 0) this.hasUntimed = true;
    if (this.maxTimestamp === undefined || maxTimestamp > this.maxTimestamp) {
      this.maxTimestamp = maxTimestamp;
      this.maxTimestampOffset = lastOffset;
    }
    if (this.sizeBytes === 0) this.firstTimestamp = maxTimestamp;
    if (this.bytesSinceIndexEntry > this.indexIntervalBytes) {
      const { offsets, times } = this.#indexes();
      offsets.append(lastOffset, this.sizeBytes);
      times.maybeAppend(this.maxTimestamp, this.maxTimestampOffset);
      this.bytesSinceIndexEntry = 0;
    }
    this.sizeBytes += sizeBytes;
    this.bytesSinceIndexEntry += sizeBytes;
  }

  /**
   * Adds the segment's largest timestamp as the last time index entry. Called when the segment rolls and on a
   * clean close.
   */
  finishTimeIndex(): void {
    if (this.maxTimestamp !== undefined && this.maxTimestamp >= 0) {
      this.#indexes().times.maybeAppend(this.maxTimestamp, this.maxTimestampOffset);
    }
  }

  mark(): SegmentMark {
    const { offsets, times } = this.#indexes();
    return {
      segment: this,
      sizeBytes: this.sizeBytes,
      firstTimestamp: this.firstTimestamp,
      maxTimestamp: this.maxTimestamp ?? -1,
      maxTimestampOffset: this.maxTimestampOffset,
      bytesSinceIndexEntry: this.bytesSinceIndexEntry,
      offsetEntries: offsets.count,
      timeEntries: times.count,
      abortedEntries: this.aborted.count,
    };
  }

  restore(mark: SegmentMark): void {
    invariant(mark.segment === this, 'a mark belongs to its segment');
    this.sizeBytes = mark.sizeBytes;
    this.firstTimestamp = mark.firstTimestamp;
    this.maxTimestamp = mark.maxTimestamp;
    this.maxTimestampOffset = mark.maxTimestampOffset;
    this.bytesSinceIndexEntry = mark.bytesSinceIndexEntry;
    const { offsets, times } = this.#indexes();
    offsets.entries.count = mark.offsetEntries;
    times.entries.count = mark.timeEntries;
    this.aborted.restore(mark.abortedEntries);
  }

  #indexes(): SegmentIndexes {
    invariant(this.indexes !== undefined, 'the indexes of a segment that is appended to are in memory');
    return this.indexes;
  }
}

/**
 * Estimates the time of a segment's first write after a restart: its first timestamp, limited to the time
 * between the last writes to the previous segment and to this one.
 */
export function estimateSegmentCreationMs(
  beforeMs: number | undefined,
  firstTimestamp: number,
  writtenMs: number,
): number {
  const earliestMs = beforeMs ?? (firstTimestamp < 0 ? writtenMs : 0);
  return Math.min(writtenMs, Math.max(earliestMs, firstTimestamp));
}

/** Creates an empty segment. */
export function newSegment(
  log: { readonly directory: string; readonly config: LogConfig },
  baseOffset: number,
  nowMs: number,
): Segment {
  const segment = new Segment(log.directory, baseOffset, log.config.indexIntervalBytes, nowMs);
  segment.indexes = new SegmentIndexes(baseOffset);
  return segment;
}
