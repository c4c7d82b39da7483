// Fills the `BacklogIndex` of one loaded share partition, which tracks the sizes of waiting records. New
// records are added synchronously when they are appended, and earlier records are read from the log.
//
// Contract: an instance is valid for one loaded state and one set of inspection rules. The log is read once,
// unless the index reaches its memory limit.

import { failure, isFailure, type Failure } from '@tidemark/core';
import { EMPTY_BACKLOG, type BacklogSize } from '@tidemark/queue';
import { batchIsTransactional, readBatchHeader, type RecordCursor } from '@tidemark/record';
import { isSelected, type JobSelection } from '../scan/job-selection.ts';
import { scanRecords, type ScanSource } from '../scan/scan-records.ts';
import { batchBytes, checkedBatchCursor } from '../scan/scanned-records.ts';
import type { ObservedRecords } from '../share-partition/share-leader-types.ts';
import { UndecidedBatches } from './undecided-batches.ts';

/**
 * Returns the size that the cursor's record counts towards `share.backlog.max.bytes`: its key and value,
 * without headers.
 */
export const backlogBytes = ({ keyLength, valueLength }: RecordCursor): number =>
  Math.max(0, keyLength) + Math.max(0, valueLength);

export interface BacklogIndexerOptions extends ScanSource {
  readonly records: ObservedRecords['records'];
  /** Whether the index needs the age of records. */
  readonly hasTimestamps: boolean;
  /** Returns the selection that decides which of the stored records are jobs for the group. */
  readonly selection: () => JobSelection;
}

export class BacklogIndexer {
  readonly records: ObservedRecords['records'];
  readonly undecided: UndecidedBatches;
  readonly #options: BacklogIndexerOptions;
  /**
   * The offset range that still has to be read from the log. `atMs` is a wall-clock time at which the whole
   * range existed, and caps the timestamps of its records.
   */
  #unread: { from: number; to: number; atMs: number };
  /** The highest timestamp that was read from the log. */
  #readMs = 0;
  #hasRemoteReadFailed = false;
  #isClosed = false;

  constructor(options: BacklogIndexerOptions) {
    const { clock, partition, records } = options;
    this.#options = options;
    this.records = records;
    this.undecided = new UndecidedBatches(partition.log);
    this.#unread = { from: records.startOffset, to: partition.log.nextOffset, atMs: clock.wallMs() };
  }

  get isComplete(): boolean {
    return this.#readFrom >= this.#unread.to;
  }

  /**
   * True while older records cannot be read because the object store is failing, but new appends are still
   * being indexed.
   */
  get awaitsStore(): boolean {
    return this.#hasRemoteReadFailed && this.#usedMemory < 1 / 2;
  }

  /** Upper bound of the number of waiting records that are not indexed yet. */
  get unreadCount(): number {
    return Math.max(0, this.#unread.to - this.#readFrom);
  }

  /**
   * Indexes a batch that was just appended, and returns how much it adds to the backlog. If memory is short,
   * the batch is read from the log later.
   */
  appended(batch: Uint8Array): BacklogSize {
    const atMs = this.#options.clock.wallMs();
    // While earlier records are still unread, new records may use only half of the memory. The rest is
    // reserved for the earlier records, which leave the backlog first.
    if (this.#usedMemory < (this.isComplete ? 1 : 1 / 2)) {
      const isUndecided = this.#options.selection().isCommitted && batchIsTransactional(batch);
      return this.#add(batch, isUndecided, () => atMs);
    }
    const from = this.isComplete ? readBatchHeader(batch).baseOffset : this.#unread.from;
    this.#unread = { from, to: this.#options.partition.log.nextOffset, atMs };
    return EMPTY_BACKLOG;
  }

  /**
   * Reads a part of the log if necessary, and removes aborted records. Calls must not overlap. After an
   * error, retry later.
   */
  async update(): Promise<Failure | undefined> {
    const failed = this.isComplete ? undefined : await this.#read();
    const unsettled = await this.undecided.settle(({ firstOffset, lastOffset }) => {
      if (!this.#isClosed) this.records.backlog.skipped(firstOffset, lastOffset);
    });
    return unsettled ?? failed;
  }

  close(): void {
    this.#isClosed = true;
    this.records.backlog.clear();
  }

  get #readFrom(): number {
    return Math.max(this.#unread.from, this.records.startOffset);
  }

  /** Used fraction of `maxStateBytes`. */
  get #usedMemory(): number {
    return (this.records.backlog.sizeBytes + this.undecided.sizeBytes) / this.records.settings.maxStateBytes;
  }

  async #read(): Promise<Failure | undefined> {
    const { partition, selection } = this.#options;
    if (this.#usedMemory >= 1) {
      const { backlog, settings } = this.records;
      const message = `${backlog.size.records} waiting records take the ${settings.maxStateBytes} bytes of memory for one partition: lower the limit, or add partitions`;
      return failure('POLICY_VIOLATION', message);
    }
    const from = Math.max(
      this.#readFrom,
      Math.min(this.records.jobs.next(undefined, this.#readFrom), this.#unread.to - 1),
    );
    if (from >= partition.highWatermark)
      return failure('OFFSET_NOT_AVAILABLE', `offset ${from} is not committed yet`);
    const timestampMs = (record: RecordCursor): number =>
      (this.#readMs = Math.max(this.#readMs, Math.min(record.timestampMs, this.#unread.atMs)));
    const nextNeeded = (offset: number): number => this.records.jobs.next(undefined, offset);
    const range = { selection: selection(), from, to: this.#unread.to, nextNeeded };
    // Stop after one read, so that the memory limit is checked again before more records are indexed.
    const scanned = await scanRecords(this.#options, range, {}, ({ batches, undecided }) => {
      for (const batch of this.#isClosed ? [] : batches)
        this.#add(batchBytes(batch), undecided.has(batch), timestampMs);
      return 'stop';
    });
    this.#hasRemoteReadFailed =
      isFailure(scanned) && scanned.error === 'KAFKA_STORAGE_ERROR' && from < partition.log.localCompleteFrom;
    if (isFailure(scanned)) return scanned;
    this.#unread.from = scanned.nextOffset;
    return undefined;
  }

  /**
   * Adds the batch's matching records to the index. Records of open transactions count too, because they need
   * space in the backlog if they commit.
   */
  #add(batch: Uint8Array, isUndecided: boolean, timestampMs: (record: RecordCursor) => number): BacklogSize {
    const { codecs, hasTimestamps } = this.#options;
    const [cursor, selection] = [checkedBatchCursor(codecs), this.#options.selection()];
    const added = { records: 0, bytes: 0 };
    cursor.load(batch);
    while (cursor.next()) {
      if (!isSelected(selection, cursor)) continue;
      const bytes = backlogBytes(cursor);
      if (
        !this.records.backlog.add(
          cursor.offset,
          bytes,
          hasTimestamps ? Math.floor(timestampMs(cursor)) : undefined,
        )
      )
        continue;
      added.records += 1;
      added.bytes += bytes;
    }
    if (isUndecided) {
      const { producerId, baseOffset, lastOffsetDelta } = readBatchHeader(batch);
      this.undecided.add(producerId, {
        ...added,
        firstOffset: baseOffset,
        lastOffset: baseOffset + lastOffsetDelta,
      });
    }
    return added;
  }
}
