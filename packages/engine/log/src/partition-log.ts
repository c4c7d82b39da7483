// The log of one partition and the public interface of this package for a single partition. Contract:
// `append` is synchronous and preserves call order. `logStartOffset <= flushedOffset <= logEndOffset <=
// nextOffset`. Readers see all written data, but the acknowledgeable end depends on `flush.policy`. All other
// operations on the files (checkpoint, truncation, retention, close) run one at a time.

import { NO_LIMIT } from '@tidemark/config';
import {
  type Failure,
  type LeaderEpoch,
  type Offset,
  type ProducerId,
  TidemarkError,
  type TopicId,
} from '@tidemark/core';
import type { AppendBatch, AppendOptions, AppendResult } from './append/appender.ts';
import { LogWriter } from './append/log-writer.ts';
import { firstDirtyOffsetOf, type CleanableRange } from './compaction/cleanable-range.ts';
import type { CleaningReport } from './compaction/log-compaction.ts';
import { firstCompactionGap, mayBeCleaned, PurgeTracker } from './compaction/purge-tracker.ts';
import { storageError } from './disk/disk-failure.ts';
import { LogCleanup } from './log-cleanup.ts';
import type { LogConfig } from './log-config.ts';
import { logClosedFailure, type LogContext } from './log-context.ts';
import { LogFiles } from './log-files.ts';
import { LogMaintenance, type LogStart } from './log-maintenance.ts';
import { lastStableOffset, type LogDamage, type LogState } from './log-state.ts';
import { LogProducers } from './log-producers.ts';
import type { ProducerEntry } from './producer/producer-sequences.ts';
import { CommittedReader, type CommittedResult } from './read/committed-reader.ts';
import { LogReader, type ReadOptions, type ReadResult } from './read/log-reader.ts';
import type { TimestampedOffset } from './read/record-time.ts';
import { TailCache } from './read/tail-cache.ts';
import { TimeLookup } from './read/time-lookup.ts';
import type { RecoveredLog, RecoveryReport } from './recovery/recovery.ts';
import type { ExpiredSegments } from './retention/log-retention.ts';
import type { LogThinning } from './retention/log-thinning.ts';
import type { RetentionLimits } from './retention/retention.ts';
import { LogSearch } from './search/log-search.ts';
import { type SizeFrom, sizeFrom } from './segment/size-from.ts';
import { findAbortedTransactions } from './producer/aborted-transaction-search.ts';
import type { AbortedTransaction } from './indexes/aborted-transaction.ts';

export interface PartitionLogOptions {
  readonly name: string;
  readonly directory: string;
  readonly topicId: TopicId;
  readonly config: LogConfig;
  readonly recovered: RecoveredLog;
  readonly onClosed: () => void;
}

export class PartitionLog {
  readonly name: string;
  readonly topicId: TopicId;
  /** The result of recovery when the log was opened. */
  readonly recovery: RecoveryReport;
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #writer: LogWriter;
  readonly #maintenance: LogMaintenance;
  readonly #cleanup: LogCleanup;
  readonly #reader: LogReader;
  readonly #committedReader: CommittedReader;
  readonly #times: TimeLookup;
  #purgeDelayMs = (): number => 0;
  #purgeBlockers = 0;
  /** Finds the parts of the log that a search must read. */
  readonly search: LogSearch;
  readonly producers: LogProducers;

  constructor(context: LogContext, options: PartitionLogOptions) {
    this.name = options.name;
    this.topicId = options.topicId;
    this.recovery = options.recovered.report;
    this.#context = context;
    const state = initialLogState(context, options);
    this.#state = state;
    state.purges.delayMs = () => (this.#purgeBlockers > 0 ? NO_LIMIT : this.#purgeDelayMs());
    const files = new LogFiles(context, state, options.recovered.unsavedBytes);
    this.#writer = new LogWriter(context, state, files, () => this.#maintenance.finishRolled());
    this.#maintenance = new LogMaintenance(context, state, this.#writer, files, options.onClosed);
    this.#reader = new LogReader(context, state);
    this.#committedReader = new CommittedReader(context, state, this.#reader);
    this.#times = new TimeLookup(context, state);
    const parts = { writer: this.#writer, maintenance: this.#maintenance, times: this.#times, files };
    this.#cleanup = new LogCleanup(context, state, parts);
    this.producers = new LogProducers(state, context.producerBudget);
    context.producerBudget.add(state.producers);
    this.search = new LogSearch(context, state, this.#maintenance.host);
  }

  /** The first readable offset. */
  get logStartOffset(): Offset {
    return this.#state.logStartOffset as Offset;
  }

  /**
   * Records below this offset do not reappear after a crash. It lags behind `logStartOffset` until the new
   * start offset is saved, which a full disk can prevent.
   */
  get durableLogStartOffset(): Offset {
    return this.#state.durableStartOffset as Offset;
  }

  /** End of the written and readable data. Readers wait here for more. */
  get logEndOffset(): Offset {
    return this.#state.writtenOffset as Offset;
  }

  /** The offset of the next append. Above `logEndOffset` while appends wait to be written. */
  get nextOffset(): Offset {
    return this.#state.nextOffset as Offset;
  }

  /** Everything below this offset survives a power failure, in the segments or in the folder's journal. */
  get flushedOffset(): Offset {
    return this.#state.flushedOffset as Offset;
  }

  /** Everything below this offset is synced in the segments. At most `flushedOffset`. */
  get syncedOffset(): Offset {
    return this.#state.syncedOffset as Offset;
  }

  /**
   * Everything below this offset counts as replicated on this broker: synced with `flush.policy=ack`, written
   * with `os`.
   */
  get acknowledgeableEndOffset(): Offset {
    return this.#writer.acknowledgeable as Offset;
  }

  /** Size of all segments in bytes, including unwritten data. */
  get sizeBytes(): number {
    return this.#state.segments.sizeBytes;
  }

  sizeFrom(offset: number): SizeFrom {
    return sizeFrom(this.#state.segments, offset, this.#state.nextOffset);
  }

  get segmentCount(): number {
    return this.#state.segments.count;
  }

  /** Number of bytes that wait to be written. */
  get pendingBytes(): number {
    return this.#writer.queue.pendingBytes;
  }

  get config(): LogConfig {
    return this.#state.config;
  }

  /** The epoch of the latest batch, or a later one that was assigned; undefined if the log has none. */
  get latestEpoch(): LeaderEpoch | undefined {
    return this.#state.epochs.latest?.epoch as LeaderEpoch | undefined;
  }

  /** Applies to the next append, or for retention settings to the next retention run. */
  updateConfig(config: LogConfig): void {
    this.#state.config = config;
    this.#writer.configChanged();
  }

  /**
   * Queues the batches for the next write, after all earlier appends. Nothing changes if it fails. Errors:
   * - KAFKA_STORAGE_ERROR: the folder is offline or the disk is full
   * - THROTTLING_QUOTA_EXCEEDED: too many bytes wait to be written
   * - RECORD_LIST_TOO_LARGE
   * - the sequence errors of KIP-98 and KIP-360, for a leader
   * - OFFSET_OUT_OF_RANGE: a follower's batch begins below the log end
   * - FENCED_LEADER_EPOCH
   * - REPLICA_NOT_AVAILABLE: the log is being truncated
   */
  append(bytes: Uint8Array, batches: readonly AppendBatch[], options: AppendOptions): AppendResult {
    return this.#writer.appender.append(bytes, batches, options);
  }

  /** Calls the listener whenever the acknowledgeable end advances. Returns an unsubscribe function. */
  onAcknowledgeable(listener: (endOffset: Offset) => void): () => void {
    return this.#writer.onAcknowledgeable(listener);
  }

  /**
   * Calls the listener whenever `logEndOffset` advances, before the acknowledgeable end does. Returns an
   * unsubscribe function.
   */
  onWritten(listener: (endOffset: Offset) => void): () => void {
    return this.#writer.onWritten(listener);
  }

  /** Whether the log end is stable: no write is queued, and no truncation is in progress or queued. */
  get isQuiet(): boolean {
    return this.#writer.queue.isEmpty && !this.#writer.admission.isTruncating;
  }

  /** Whether a truncation is in progress or queued. */
  get isTruncating(): boolean {
    return this.#writer.admission.isTruncating;
  }

  /** Resolves once the log is quiet, provided that nothing is appended or truncated in the meantime. */
  async quiet(): Promise<void> {
    while (!this.isQuiet) await this.#maintenance.run(() => this.#writer.idle());
  }

  /**
   * Returns synchronously if the offset is in the tail cache, otherwise a promise. Errors:
   * OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE, KAFKA_STORAGE_ERROR.
   */
  read(offset: Offset, options: ReadOptions): ReadResult | Promise<ReadResult> {
    return this.#reader.read(offset, options);
  }

  /**
   * Like `read`, with the aborted transactions whose records are in the result. `upTo` must not be above the
   * last stable offset. Errors: those of `read`.
   */
  readCommitted(offset: Offset, options: ReadOptions): CommittedResult | Promise<CommittedResult> {
    return this.#committedReader.read(offset, options);
  }

  /**
   * The first damaged batch that a read has found, until `recheckDamage` clears it. It is not persisted,
   * because the next read of that batch finds the damage again.
   */
  get damage(): LogDamage | undefined {
    return this.#state.damage;
  }

  /**
   * Whether recovery, the cleaner or a lookup has found an invalid batch. `verify` decides whether readers
   * are affected.
   */
  get isDamageSuspected(): boolean {
    return this.#state.isDamageSuspected;
  }

  /**
   * Reads the whole log from the disk, 1 MiB at a time. Resolves with the first error of `read`, if there is
   * one.
   */
  verify(): Promise<Failure | undefined> {
    return this.#reader.verify();
  }

  /** Clears `damage` if its batch was removed or restored. */
  recheckDamage(): Promise<void> {
    return this.#reader.recheckDamage();
  }

  /**
   * Everything below this offset is committed and belongs to transactions that have ended (KIP-98): the high
   * watermark, or the first offset of a transaction that is open or whose marker is not committed yet. At
   * least the log start offset, because DeleteRecords does not wait for transactions.
   */
  lastStableOffset(highWatermark: Offset): Offset {
    return lastStableOffset(this.#state, highWatermark);
  }

  /** The producer with the oldest open transaction; undefined if no transaction is open. */
  get oldestTransaction(): ProducerEntry | undefined {
    return this.#state.producers.oldestOpen;
  }

  /**
   * The aborted transactions with records below `upTo` and a marker at or above `from`. Their first offset
   * can be below `from`. Rejects with KAFKA_STORAGE_ERROR or CORRUPT_MESSAGE.
   */
  async abortedTransactions(from: Offset, upTo: Offset): Promise<readonly AbortedTransaction[]> {
    try {
      return await findAbortedTransactions(this.#context, this.#state, { from, upTo });
    } catch (error) {
      throw storageError(error);
    }
  }

  /** The first record in [`from`, `upTo`) with a timestamp at or after `timestampMs`. */
  offsetForTimestamp(timestampMs: number, upTo: Offset, from = 0): Promise<TimestampedOffset | undefined> {
    return this.#times.atOrAfter(timestampMs, upTo, from);
  }

  /**
   * Returns an offset below which all records were written to this replica before `sinceMs`, by the broker's
   * wall clock. The result can be lower than the exact offset.
   */
  firstOffsetWrittenSince(sinceMs: number): number {
    const { segments, logStartOffset, nextOffset } = this.#state;
    const offset = segments.writeTimes.firstOffsetSince(sinceMs, segments.all());
    return Math.max(logStartOffset, Math.min(offset, nextOffset));
  }

  /** The first record with the largest timestamp in [`from`, `upTo`) (KIP-734). */
  maxTimestamp(upTo: Offset = this.logEndOffset, from = 0): Promise<TimestampedOffset | undefined> {
    return this.#times.maximum(upTo, from);
  }

  /**
   * The largest epoch at or below the requested one, with its end offset (KIP-101, KIP-320); undefined if
   * unknown.
   */
  endOffsetForEpoch(
    epoch: LeaderEpoch,
  ): { readonly epoch: LeaderEpoch; readonly endOffset: Offset } | undefined {
    const found = this.#state.epochs.endOffsetFor(epoch, this.#state.writtenOffset);
    return found as { readonly epoch: LeaderEpoch; readonly endOffset: Offset } | undefined;
  }

  /** The epoch of the batch at `offset`; undefined if unknown. */
  epochAt(offset: Offset): LeaderEpoch | undefined {
    const epoch = this.#state.epochs.epochAt(offset);
    return epoch < 0 ? undefined : (epoch as LeaderEpoch);
  }

  /** Leader epochs in the log with their start offsets, oldest first. */
  get leaderEpochs(): readonly { readonly epoch: number; readonly startOffset: number }[] {
    return this.#state.epochs.entries;
  }

  /**
   * Marks all producer IDs below `endProducerId` as forgotten in a new log, so that their first batch need
   * not have sequence 0. These producers may be continuing their sequences from a deleted topic of the same
   * name. Call this before the first append.
   */
  inheritProducers(endProducerId: ProducerId): Promise<void> {
    return this.#maintenance.inheritProducers(endProducerId);
  }

  /**
   * Gives an empty log the producer state of its last `truncateFullyAndStartAt` again, if a crash has lost
   * it. `LogManager` calls this when it opens the log.
   */
  restoreStartProducers(): Promise<void> {
    return this.#maintenance.restoreStartProducers();
  }

  /** Starts a new leader's epoch at the log end, before its first append. */
  assignLeaderEpoch(epoch: LeaderEpoch): void {
    this.#state.epochs.assign(epoch, this.#state.nextOffset);
  }

  /** Resolves when all earlier appends are synced in the segments. Rejects with KAFKA_STORAGE_ERROR. */
  flush(): Promise<void> {
    if (this.#state.isReleased) return Promise.reject(TidemarkError.from(logClosedFailure(this.name)));
    return this.#writer.sync.through(this.#state.nextOffset);
  }

  /** Starts to sync what is written, unless it is on the disk already. */
  requestSync(): void {
    if (this.flushedOffset < this.logEndOffset && !this.#writer.admission.isClosed)
      this.#writer.sync.request();
  }

  /**
   * Removes everything at and above `offset`, including the whole batch that contains it. An offset below the
   * log start resets the log to start at `offset`. Also removes the epochs that begin at or above `offset`.
   * Rejects appends from the call on. Resolves with the new log end offset.
   */
  truncateTo(offset: Offset): Promise<Offset> {
    return this.#maintenance.truncateTo(offset);
  }

  /**
   * Removes everything and restarts the log at `offset`. Used by a follower whose log end is below its
   * leader's log start offset.
   */
  truncateFullyAndStartAt(offset: Offset, start: LogStart = {}): Promise<Offset> {
    return this.#maintenance.truncateFullyAndStartAt(offset, start);
  }

  /**
   * Durably advances the log start offset to `offset` and removes the segments below it (DeleteRecords).
   * Fails with OFFSET_OUT_OF_RANGE above the acknowledgeable end. The caller must check the high watermark.
   */
  deleteRecordsBefore(
    offset: Offset,
  ): Promise<{ readonly ok: true; readonly logStartOffset: Offset } | Failure> {
    return this.#cleanup.deleteRecordsBefore(offset);
  }

  /**
   * Removes the segments below the last stable offset that exceed the retention time or size, and expired
   * producers. Resolves with the number of removed segments. `nowMs` is the wall clock. Records from
   * `keptFrom()` on are kept. That callback is evaluated immediately before the log start offset moves, with
   * no await in between.
   */
  runRetention(nowMs: number, highWatermark: Offset, keptFrom = () => Infinity): Promise<number> {
    return this.#cleanup.runRetention(nowMs, highWatermark, keptFrom);
  }

  /**
   * The segments below `endOffset` that exceed the retention time or size. See `LogRetention.expiredSegments`
   * for `limits`.
   */
  expiredSegments(nowMs: number, endOffset: Offset, limits?: RetentionLimits): Promise<ExpiredSegments> {
    return this.#cleanup.expiredSegments(nowMs, endOffset, limits);
  }

  /**
   * The log's thinning, which removes expired records from the middle of the log when older records must be
   * kept.
   */
  get thinning(): LogThinning {
    return this.#cleanup.thinning;
  }

  /**
   * The end of the part of this log that has been compacted, including by passes that had to keep certain
   * records (`CleanableRange.held`). It is the log start offset if nothing was compacted, or if the end is
   * unknown.
   */
  get firstDirtyOffset(): Offset {
    const compactedEnd = Math.min(this.#context.compactedEnd(this.name), this.nextOffset);
    return Math.max(firstDirtyOffsetOf(this.#context, this.#state), compactedEnd) as Offset;
  }

  /** Whether records may have been removed from the middle of the log. */
  get mayBeCleaned(): boolean {
    return mayBeCleaned(this.#context, this.#state);
  }

  /** Rises whenever segments are rewritten or truncated. It is 0 when the log is opened. */
  get version(): number {
    return this.#state.truncations;
  }

  /**
   * The latest `version` with which a segment with offsets in [`from`, `upTo`) was rewritten; 0 if none was.
   */
  lastRewrite(from: number, upTo: number): number {
    const { segments } = this.#state;
    const touched = segments
      .all()
      .slice(Math.max(0, segments.floorIndex(from)), segments.floorIndex(upTo - 1) + 1);
    return touched.reduce((latest, { rewriteVersion }) => Math.max(latest, rewriteVersion), 0);
  }

  /**
   * Compaction has removed no tombstone and no transaction marker at or above this offset. A gap below it may
   * have contained one.
   */
  get purgeOffset(): Offset {
    return this.#state.purges.offset as Offset;
  }

  /** Rises whenever the cleaner of this log removes tombstones or transaction markers. */
  get purgeCount(): number {
    return this.#state.purges.count;
  }

  /**
   * Number of batches with expired tombstones or markers that the latest cleaning has kept because of
   * `delayPurges`.
   */
  get delayedPurges(): number {
    return this.#state.purges.delayedBatches;
  }

  /**
   * From now on, tombstones and transaction markers stay for `delayMs()` after `delete.retention.ms`.
   * `NO_LIMIT` keeps them.
   */
  delayPurges(delayMs: () => number): void {
    this.#purgeDelayMs = delayMs;
  }

  /**
   * Keeps tombstones and transaction markers until `read` settles. A reader that has seen a value then also
   * sees its tombstone, however long it takes.
   */
  async withoutPurges<T>(read: () => Promise<T>): Promise<T> {
    this.#purgeBlockers += 1;
    try {
      return await read();
    } finally {
      this.#purgeBlockers -= 1;
    }
  }

  /**
   * Checks the batches in `parts`, which were read from `offset` on, for offsets that compaction may have
   * removed. Returns an offset at or below the first gap, or Infinity if there is no gap.
   */
  firstGap(parts: readonly Uint8Array[], offset: Offset): number {
    return firstCompactionGap(this.#context, this.#state, parts, offset);
  }

  /** Why this log is not cleaned until it is reopened; undefined if it can be cleaned. */
  get uncleanable(): Failure | undefined {
    return this.#cleanup.compaction.uncleanable;
  }

  /**
   * Rolls the active segment and saves a checkpoint, so that the records appended so far can be cleaned as
   * soon as they are stable. It does not roll while a closed segment is dirty, so repeated calls do not pile
   * up segments.
   */
  prepareCleaning(): Promise<void> {
    return this.#cleanup.prepareCleaning();
  }

  /**
   * The part below the last stable offset that can be cleaned; undefined if there is none or the log is not
   * compacted.
   */
  cleanablePart(nowMs: number, highWatermark: Offset): Promise<CleanableRange | undefined> {
    return this.#cleanup.cleanablePart(nowMs, highWatermark);
  }

  /**
   * Cleans the part returned by `findCleanableRange`, concurrently with other operations. A truncation, a
   * removal of these segments or a close interrupts it. Rejects with KAFKA_STORAGE_ERROR if the disk fails.
   * `memoryBytes` replaces the folder's `dedupeBufferBytes`, for a cleaner that runs beside the folder's.
   */
  clean(part: CleanableRange, nowMs: number, memoryBytes?: number): Promise<CleaningReport> {
    return this.#cleanup.compaction.clean(part, nowMs, { memoryBytes });
  }

  /**
   * Takes the folder offline if another program has removed the active segment. Writes to its open file would
   * still succeed, and be lost.
   */
  checkActiveSegment(): Promise<void> {
    return this.#maintenance.checkActiveSegment();
  }

  /**
   * Syncs the log. Unless it has grown only a little, also persists everything that recovery needs to start
   * at the current log end.
   */
  checkpoint(): Promise<void> {
    return this.#maintenance.checkpoint();
  }

  /**
   * Rejects further appends, writes and syncs pending data, and saves a checkpoint, so that reopening has
   * little to read. Rejects with KAFKA_STORAGE_ERROR if that fails; the log is closed in any case.
   */
  close(): Promise<void> {
    return this.#maintenance.close(this.#cleanup);
  }

  /** Closes the log without a checkpoint, because its directory is about to be removed. */
  discard(): Promise<void> {
    return this.#maintenance.discard(this.#cleanup);
  }

  /** Called when the folder went offline. Rejects all pending operations. */
  abandon(cause: Failure): void {
    this.#writer.abandon(cause);
  }
}

function initialLogState(
  context: LogContext,
  { name, topicId, directory, config, recovered }: PartitionLogOptions,
): LogState {
  const { segments, epochs, producers, manifest, logStartOffset, endOffset, report } = recovered;
  return {
    name,
    topicId,
    directory,
    config,
    segments,
    logStartOffset,
    durableStartOffset: logStartOffset,
    nextOffset: endOffset,
    writtenOffset: endOffset,
    flushedOffset: endOffset,
    syncedOffset: endOffset,
    epochs,
    producers,
    startProducers: recovered.startProducers,
    manifest,
    tail: new TailCache(context.tailBudget),
    purges: new PurgeTracker(endOffset),
    damage: undefined,
    isDamageSuspected: report.damagedBatches > 0,
    truncations: 0,
    truncation: undefined,
    isReleased: false,
    isDirectoryDirty: recovered.isDirectoryDirty,
  };
}
