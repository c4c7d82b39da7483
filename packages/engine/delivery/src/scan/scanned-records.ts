// The records of one read of a scan. They are views of the log's memory: `copyRecord` makes one that can be
// kept.

import type { Failure } from '@tidemark/core';
import { batchBaseOffset, batchRecordCount, RecordCursor, type Codecs } from '@tidemark/record';
import { fetchedBatches, type FetchOutcome, type FoundRecord, type ReadBatch } from '@tidemark/replica';
import { isSelected, type JobSelection, type SelectedBatches } from './job-selection.ts';

/**
 * Creates a cursor that skips CRC checks. Use it only for batches that the log or the write path has already
 * verified.
 */
export const checkedBatchCursor = (codecs: Codecs, showControlRecords = false): RecordCursor =>
  new RecordCursor({ codecs, checkCrcs: false, showControlRecords });

export const batchBytes = ({ part, from, to }: ReadBatch): Uint8Array => part.subarray(from, to);

export interface ScannedRange {
  readonly firstOffset: number;
  readonly endOffset: number;
  /** False if open transactions can still add jobs at these offsets. */
  readonly isFinal: boolean;
}

export class ScannedRecords implements ScannedRange {
  readonly firstOffset: number;
  readonly endOffset: number;
  readonly isFinal: boolean;
  /**
   * The batches of the read, without control batches and aborted batches. The first and the last batch can
   * contain records outside the range.
   */
  readonly batches: readonly ReadBatch[];
  /** The subset of `batches` whose transaction is still open. Their records are not jobs yet. */
  readonly undecided: ReadonlySet<ReadBatch>;
  /** The decoding error that ended `jobs` or `records` early, if any. The scan then fails with this error. */
  failure: Failure | undefined;
  readonly #codecs: Codecs;
  readonly #selection: JobSelection;
  readonly #read: FetchOutcome;

  constructor(
    codecs: Codecs,
    selection: JobSelection,
    read: FetchOutcome,
    { batches, undecided }: SelectedBatches,
    { firstOffset, endOffset, isFinal }: ScannedRange,
  ) {
    this.#codecs = codecs;
    this.#selection = selection;
    this.#read = read;
    this.firstOffset = firstOffset;
    this.endOffset = endOffset;
    this.isFinal = isFinal;
    this.batches = batches.filter((batch) => batch.firstOffset < endOffset);
    this.undecided = undecided;
  }

  /** The size of the whole read, including any batches after the end of the range. */
  get sizeBytes(): number {
    return this.#read.sizeBytes;
  }

  /** All batches as they are in the log, including control batches and aborted ones. */
  storedBatches(): readonly Uint8Array[] {
    return [...fetchedBatches(this.#read)].filter((batch) => batchBaseOffset(batch) < this.endOffset);
  }

  /**
   * Iterates over the records that the selection accepts, reusing one cursor object. Jobs that follow an open
   * transaction are included, although workers cannot get them yet.
   */
  *jobs(): Generator<RecordCursor> {
    for (const record of this.records(this.#decided.map(batchBytes))) {
      if (isSelected(this.#selection, record)) yield record;
    }
  }

  /**
   * Iterates over the records of these batches that lie in the range, including control records, reusing one
   * cursor object.
   */
  *records(batches: readonly Uint8Array[]): Generator<RecordCursor> {
    const cursor = checkedBatchCursor(this.#codecs, true);
    for (const batch of batches) {
      cursor.load(batch, this.firstOffset);
      while (cursor.next() && cursor.offset < this.endOffset) yield cursor;
      this.failure = cursor.failure;
      if (this.failure !== undefined) return;
    }
  }

  /** Counts the jobs in the range. A batch is decoded only if the count cannot be derived from its header. */
  countJobs(): number {
    const cursor = checkedBatchCursor(this.#codecs);
    let count = 0;
    for (const batch of this.#decided) {
      const { firstOffset, lastOffset, part, from } = batch;
      const overlap = Math.min(lastOffset + 1, this.endOffset) - Math.max(firstOffset, this.firstOffset);
      const [size, recordCount] = [lastOffset + 1 - firstOffset, batchRecordCount(part, from)];
      if (overlap <= 0) continue;
      // Duplicates, delayed jobs and compaction leave offset gaps in a batch. So the header gives the count
      // only if the batch lies entirely in the range or has no gaps.
      if (this.#selection.filter === undefined && (overlap === size || recordCount === size)) {
        count += Math.min(overlap, recordCount);
        continue;
      }
      cursor.load(batchBytes(batch), this.firstOffset);
      while (cursor.next() && cursor.offset < this.endOffset)
        if (isSelected(this.#selection, cursor)) count += 1;
    }
    return count;
  }

  get #decided(): readonly ReadBatch[] {
    return this.batches.filter((batch) => !this.undecided.has(batch));
  }
}

/** The current record of the cursor, without references to its batch. */
export const copyRecord = (cursor: RecordCursor): FoundRecord => ({
  offset: cursor.offset,
  leaderEpoch: cursor.leaderEpoch,
  timestampMs: cursor.timestampMs,
  key: copied(cursor.key()),
  value: copied(cursor.value()),
  headers: cursor.headers().map(({ key, value }) => ({ key, value: copied(value) })),
});

/** Estimates the size of a record in a response, in bytes. */
export const sizeOfRecord = ({ key, value, headers }: FoundRecord): number =>
  headers.reduce(
    (sum, header) => sum + 16 + header.key.length + (header.value?.length ?? 0),
    64 + (key?.length ?? 0) + (value?.length ?? 0),
  );

const copied = (bytes: Uint8Array | null): Uint8Array | null => bytes && new Uint8Array(bytes);
