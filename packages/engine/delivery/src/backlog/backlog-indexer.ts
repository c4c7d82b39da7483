// Fills the `BacklogIndex` of one loaded share partition: with new records in the turn of their append, and with earlier ones from the log.
//
// Contract: an instance is valid for one state and one set of rules. The log is read once, unless the index reaches its memory limit.

import { failure, TidemarkError, type Clock, type Failure } from '@tidemark/core';
import { EMPTY_BACKLOG, type BacklogSize } from '@tidemark/queue';
import { readBatchHeader, RecordCursor, type Codecs } from '@tidemark/record';
import { fetchedBatches, type Partition } from '@tidemark/replica';
import { readLog } from '../job-batches.ts';
import type { ObservedRecords } from '../share-partition/share-leader-types.ts';
import { UndecidedBatches } from './undecided-batches.ts';

export type RecordPredicate = (cursor: RecordCursor) => boolean;

/** What the current record counts towards `share.backlog.max.bytes`. */
export const backlogBytes = ({ keyLength, valueLength }: RecordCursor): number =>
  Math.max(0, keyLength) + Math.max(0, valueLength);

export interface BacklogIndexerOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly partition: Partition;
  readonly records: ObservedRecords['records'];
  readonly isCommitted: boolean;
  /** Whether the index needs the age of records. */
  readonly hasTimestamps: boolean;
  /** Which of the records that are in the log now the group gets. */
  readonly matcher: () => RecordPredicate;
}

const READ_BYTES = 256 * 1024;

export class BacklogIndexer {
  readonly records: ObservedRecords['records'];
  readonly undecided: UndecidedBatches;
  readonly #options: BacklogIndexerOptions;
  /** The offsets that have to be read from the log, and when the last of them was there. */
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

  /** Earlier records cannot be read from the object store, but new ones are counted. */
  get awaitsStore(): boolean {
    return this.#hasRemoteReadFailed && this.#usedMemory < 1 / 2;
  }

  /** Returns what the batch adds to the backlog. */
  appended(batch: Uint8Array, cursor: RecordCursor): BacklogSize {
    const atMs = this.#options.clock.wallMs();
    // Half of the memory is left for earlier records, which leave the backlog first.
    if (this.#usedMemory < (this.isComplete ? 1 : 1 / 2)) return this.#add(batch, cursor, () => atMs);
    const from = this.isComplete ? readBatchHeader(batch).baseOffset : this.#unread.from;
    this.#unread = { from, to: this.#options.partition.log.nextOffset, atMs };
    return EMPTY_BACKLOG;
  }

  /** Reads a part of the log if necessary, and removes aborted records. Calls must not overlap. After an error, retry later. */
  async update(): Promise<Failure | undefined> {
    const failed = this.isComplete ? undefined : await this.#read();
    try {
      await this.undecided.settle(({ firstOffset, lastOffset }) => {
        if (!this.#isClosed) this.records.backlog.skipped(firstOffset, lastOffset);
      });
      return failed;
    } catch (cause) {
      if (cause instanceof TidemarkError) return failure(cause.error, cause.message);
      throw cause;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.records.backlog.clear();
  }

  get #readFrom(): number {
    return Math.max(this.#unread.from, this.records.startOffset);
  }

  /** 1 at the limit. */
  get #usedMemory(): number {
    return (this.records.backlog.sizeBytes + this.undecided.sizeBytes) / this.records.settings.maxStateBytes;
  }

  async #read(): Promise<Failure | undefined> {
    const { partition, codecs } = this.#options;
    if (this.#usedMemory >= 1) {
      const { backlog, settings } = this.records;
      const message = `${backlog.size.records} waiting records take the ${settings.maxStateBytes} bytes of memory for one partition: lower the limit, or add partitions`;
      return failure('POLICY_VIOLATION', message);
    }
    const from = Math.max(
      this.#readFrom,
      Math.min(this.records.jobs.next(undefined, this.#readFrom), this.#unread.to - 1),
    );
    const read = await readLog(partition, from, READ_BYTES);
    this.#hasRemoteReadFailed =
      read.failure?.error === 'KAFKA_STORAGE_ERROR' && from < partition.log.localLogStartOffset;
    if (read.failure !== undefined || this.#isClosed) return read.failure;
    if (read.nextOffset <= from)
      return failure('OFFSET_NOT_AVAILABLE', `offset ${from} is not committed yet`);
    // The log has checked the batches.
    const cursor = new RecordCursor({ codecs, checkCrcs: false });
    const timestampOf = (): number =>
      (this.#readMs = Math.max(this.#readMs, Math.min(cursor.timestampMs, this.#unread.atMs)));
    for (const batch of fetchedBatches(read)) this.#add(batch, cursor, timestampOf);
    this.#unread.from = read.nextOffset;
    return undefined;
  }

  #add(batch: Uint8Array, cursor: RecordCursor, timestampOf: () => number): BacklogSize {
    const { matcher, hasTimestamps, isCommitted } = this.#options;
    const matches = matcher();
    const added = { records: 0, bytes: 0 };
    cursor.load(batch);
    while (cursor.next()) {
      if (!matches(cursor)) continue;
      const bytes = backlogBytes(cursor);
      if (
        !this.records.backlog.add(cursor.offset, bytes, hasTimestamps ? Math.floor(timestampOf()) : undefined)
      )
        continue;
      added.records += 1;
      added.bytes += bytes;
    }
    const { isTransactional, producerId, baseOffset, lastOffsetDelta } = readBatchHeader(batch);
    if (isCommitted && isTransactional) {
      this.undecided.add(producerId, {
        ...added,
        firstOffset: baseOffset,
        lastOffset: baseOffset + lastOffsetDelta,
      });
    }
    return added;
  }
}
