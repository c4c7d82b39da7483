// The log of one partition and the public interface of this package for a single partition. Contract: `append` is synchronous and preserves
// call order. `logStartOffset <= flushedOffset <= logEndOffset <= nextOffset`. Readers see all written data, but the acknowledgeable end
// depends on `flush.policy`. All other operations on the files (checkpoint, truncation, retention, close) run one at a time.

import { Mutex } from '@tidemark/async';
import { NO_LIMIT } from '@tidemark/config';
import {
  DiskError,
  failure,
  type Failure,
  invariant,
  type LeaderEpoch,
  type Offset,
  type ProducerId,
  TidemarkError,
  type Timer,
  type TopicId,
} from '@tidemark/core';
import { AppendAdmission } from './append/admission.ts';
import { Appender, type AppendBatch, type AppendOptions, type AppendResult } from './append/appender.ts';
import { CommitLoop } from './append/commit-loop.ts';
import { CommitQueue, type RollSnapshot } from './append/commit-queue.ts';
import { SyncLoop } from './append/sync-loop.ts';
import { findCleanableRange, firstDirtyOffsetOf, type CleanableRange } from './compaction/cleanable-range.ts';
import { LogCompaction, type CleaningReport } from './compaction/log-compaction.ts';
import { firstCompactionGap, PurgeTracker } from './compaction/purge-tracker.ts';
import { storageError } from './disk/disk-failure.ts';
import { hasRetention, isCompacted, maxSegmentMs, type LogConfig } from './log-config.ts';
import { logClosedFailure, type LogContext } from './log-context.ts';
import { LogFiles } from './log-files.ts';
import type { LogDamage, LogState } from './log-state.ts';
import { LogProducers } from './producer/log-producers.ts';
import type { ProducerEntry } from './producer/producer-sequences.ts';
import { readProducerSnapshot } from './producer/producer-snapshot.ts';
import { CommittedReader, type CommittedResult } from './read/committed-reader.ts';
import { LogReader, type ReadOptions, type ReadResult } from './read/log-reader.ts';
import type { TimestampedOffset } from './read/record-time.ts';
import { TailCache } from './read/tail-cache.ts';
import { TimeLookup } from './read/time-lookup.ts';
import type { RecoveredLog, RecoveryReport } from './recovery/recovery.ts';
import { truncateFully, truncateLog } from './recovery/truncation.ts';
import { LogRetention, NOTHING_EXPIRED, type ExpiredSegments } from './retention/log-retention.ts';
import { LogSearch } from './search/log-search.ts';
import { type SizeFrom, sizeFrom } from './segment/size-from.ts';
import { findAbortedTransactions } from './transaction/aborted-transaction-search.ts';
import type { AbortedTransaction } from './transaction/aborted-transaction.ts';

export interface PartitionLogOptions {
  readonly name: string;
  readonly directory: string;
  readonly topicId: TopicId;
  readonly config: LogConfig;
  readonly recovered: RecoveredLog;
  readonly onClosed: () => void;
}

export interface LogStart {
  /** The first appended batch may begin as low as this offset if it contains the log start offset. */
  readonly firstBatchOffset?: Offset;
  /** From `LogProducers.snapshotAtStart` of a log with the same start offset. Ignored if it is damaged, like a snapshot file. */
  readonly producers?: Uint8Array | undefined;
}

export class PartitionLog {
  readonly name: string;
  readonly topicId: TopicId;
  /** The result of recovery when the log was opened. */
  readonly recovery: RecoveryReport;
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #admission: AppendAdmission;
  readonly #queue: CommitQueue;
  readonly #appender: Appender;
  readonly #commit: CommitLoop;
  readonly #sync: SyncLoop;
  readonly #reader: LogReader;
  readonly #committedReader: CommittedReader;
  readonly #times: TimeLookup;
  readonly #files: LogFiles;
  readonly #retention: LogRetention;
  readonly #compaction: LogCompaction;
  /** Finds the parts of the log that a search must read. */
  readonly search: LogSearch;
  readonly producers: LogProducers;
  readonly #maintenance = new Mutex();
  readonly #listeners = new Set<(endOffset: Offset) => void>();
  readonly #writtenListeners = new Set<(endOffset: Offset) => void>();
  readonly #onClosed: () => void;
  #acknowledgeable: number;
  #isDiscarded = false;
  #recordsSinceFlush = 0;
  #flushTimer: Timer | undefined;

  constructor(context: LogContext, options: PartitionLogOptions) {
    const { name, directory, config, recovered } = options;
    const { segments, epochs, producers, manifest, logStartOffset, endOffset, report } = recovered;
    this.name = name;
    this.topicId = options.topicId;
    this.recovery = report;
    this.#context = context;
    this.#onClosed = options.onClosed;
    const tail = new TailCache(context.tailBudget);
    const ends = { nextOffset: endOffset, writtenOffset: endOffset, flushedOffset: endOffset };
    const log = { name, directory, config, segments, epochs, producers, manifest, tail, logStartOffset };
    const state: LogState = {
      ...log,
      ...ends,
      purges: new PurgeTracker(endOffset),
      damage: undefined,
      isDamageSuspected: report.damagedBatches > 0,
      durableStartOffset: logStartOffset,
      truncations: 0,
      truncation: undefined,
      isReleased: false,
      isDirectoryDirty: true,
    };
    this.#state = state;
    this.#acknowledgeable = endOffset;
    this.#admission = new AppendAdmission(context, name);
    this.#queue = new CommitQueue(context.limits.maxWriteBytes);
    this.#files = new LogFiles(context, state);
    this.#sync = new SyncLoop(context, state, () => this.#flushed());
    this.#commit = new CommitLoop(context, state, this.#queue, this.#admission, {
      onWritten: (records, snapshots) => this.#written(records, snapshots),
      onRolledBack: (offset, error) => this.#rolledBack(offset, error),
    });
    this.#appender = new Appender(context, state, this.#queue, this.#admission, () => this.#commit.kick());
    this.#reader = new LogReader(context, state);
    this.#committedReader = new CommittedReader(context, state, this.#reader);
    this.#times = new TimeLookup(context, state);
    this.#retention = new LogRetention(context, state, this.#times, this.#files);
    const host = {
      isClosed: (): boolean => this.#admission.isClosed || this.#admission.isTruncating,
      exclusively: <T>(work: () => Promise<T>): Promise<T> => this.#maintain(work),
    };
    this.producers = new LogProducers(state);
    this.search = new LogSearch(context, state, host);
    this.#compaction = new LogCompaction(context, state, {
      ...host,
      removeLater: (paths) => this.#retention.removeLater(paths),
      finishIndexes: async () => {
        await this.#files.attempt('The indexes of cleaned segments', () => this.#files.finishRolled());
      },
    });
  }

  /** The first readable offset. */
  get logStartOffset(): Offset {
    return this.#state.logStartOffset as Offset;
  }

  /** Records below this offset do not reappear after a crash. Below `logStartOffset` only while the disk is too full to save that. */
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

  /** Everything below this offset is synced to disk. */
  get flushedOffset(): Offset {
    return this.#state.flushedOffset as Offset;
  }

  /** Everything below this offset counts as replicated on this broker: synced with `flush.policy=ack`, written with `os`. */
  get acknowledgeableEndOffset(): Offset {
    return this.#acknowledgeable as Offset;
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
    return this.#queue.pendingBytes;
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
    if (this.#admission.isClosed) return;
    if (config.flushPolicy === 'ack') this.#sync.request();
    this.#advance();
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
    return this.#appender.append(bytes, batches, options);
  }

  /** Calls the listener whenever the acknowledgeable end advances. Returns an unsubscribe function. */
  onAcknowledgeable(listener: (endOffset: Offset) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Calls the listener whenever `logEndOffset` advances, before the acknowledgeable end does. Returns an unsubscribe function. */
  onWritten(listener: (endOffset: Offset) => void): () => void {
    this.#writtenListeners.add(listener);
    return () => this.#writtenListeners.delete(listener);
  }

  /** Whether the log end is stable: no write is queued, and no truncation is in progress or queued. */
  get isQuiet(): boolean {
    return this.#queue.isEmpty && !this.#admission.isTruncating;
  }

  /** Whether a truncation is in progress or queued. */
  get isTruncating(): boolean {
    return this.#admission.isTruncating;
  }

  /** Resolves once the log is quiet, provided that nothing is appended or truncated in the meantime. */
  async quiet(): Promise<void> {
    while (!this.isQuiet) await this.#maintain(() => this.#commit.idle());
  }

  /**
   * Returns synchronously if the offset is in the tail cache, otherwise a promise. Errors: OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE,
   * KAFKA_STORAGE_ERROR.
   */
  read(offset: Offset, options: ReadOptions): ReadResult | Promise<ReadResult> {
    return this.#reader.read(offset, options);
  }

  /**
   * Like `read`, with the aborted transactions whose records are in the result. `upTo` must not be above the last stable offset. Errors:
   * those of `read`.
   */
  readCommitted(offset: Offset, options: ReadOptions): CommittedResult | Promise<CommittedResult> {
    return this.#committedReader.read(offset, options);
  }

  /** A damaged batch that a read has found, until `recheckDamage` can read it. It is not stored: the next read finds it again. */
  get damage(): LogDamage | undefined {
    return this.#state.damage;
  }

  /** Whether recovery, the cleaner or a lookup has found an invalid batch. `verify` decides whether readers are affected. */
  get isDamageSuspected(): boolean {
    return this.#state.isDamageSuspected;
  }

  /** Reads the whole log from the disk, 1 MiB at a time. Resolves with the first error of `read`, if there is one. */
  verify(): Promise<Failure | undefined> {
    return this.#reader.verify();
  }

  /** Clears `damage` if its batch was removed or restored. */
  recheckDamage(): Promise<void> {
    return this.#reader.recheckDamage();
  }

  /**
   * Everything below this offset is committed and belongs to transactions that have ended (KIP-98): the high watermark, or the first offset
   * of a transaction that is open or whose marker is not committed yet. At least the log start offset, because DeleteRecords
   * does not wait for transactions.
   */
  lastStableOffset(highWatermark: Offset): Offset {
    const { producers, logStartOffset } = this.#state;
    const first = producers.firstUnstableOffset(highWatermark);
    return first >= highWatermark ? highWatermark : (Math.max(first, logStartOffset) as Offset);
  }

  /** The producer with the oldest open transaction; undefined if no transaction is open. */
  get oldestTransaction(): ProducerEntry | undefined {
    return this.#state.producers.oldestOpen;
  }

  /**
   * The aborted transactions with records below `upTo` and a marker at or above `from`. Their first offset can be below `from`. Rejects with
   * KAFKA_STORAGE_ERROR or CORRUPT_MESSAGE.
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

  /** The first record with the largest timestamp in [`from`, `upTo`) (KIP-734). */
  maxTimestamp(upTo: Offset = this.logEndOffset, from = 0): Promise<TimestampedOffset | undefined> {
    return this.#times.maximum(upTo, from);
  }

  /** The largest epoch at or below the requested one, with its end offset (KIP-101, KIP-320); undefined if unknown. */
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
   * Producers below `endProducerId` may continue their sequences from a deleted topic of the same name. A new log stores them as forgotten.
   * Call this before the first append.
   */
  async inheritProducers(endProducerId: ProducerId): Promise<void> {
    if (endProducerId === 0 || this.nextOffset > 0) return;
    await this.#maintain(async () => {
      this.#state.producers.forgottenAt(0).add(0, endProducerId - 1);
      await this.#files.attempt('The producer state', () => this.#files.saveInitialProducers());
    });
  }

  /** Starts a new leader's epoch at the log end, before its first append. */
  assignLeaderEpoch(epoch: LeaderEpoch): void {
    this.#state.epochs.assign(epoch, this.#state.nextOffset);
  }

  /** Resolves when all earlier appends are durable. Rejects with KAFKA_STORAGE_ERROR. */
  flush(): Promise<void> {
    if (this.#state.isReleased) return Promise.reject(TidemarkError.from(logClosedFailure(this.name)));
    return this.#sync.through(this.#state.nextOffset);
  }

  /**
   * Removes everything at and above `offset`, including the whole batch that contains it. An offset below the log start resets the log to
   * start at `offset`. Also removes the epochs that begin at or above `offset`. Rejects appends from the call on. Resolves with the new log
   * end offset.
   */
  truncateTo(offset: Offset): Promise<Offset> {
    return this.#exclusively(async () => {
      if (offset < this.#state.logStartOffset) await truncateFully(this.#context, this.#state, offset);
      else if (offset < this.#state.nextOffset) await truncateLog(this.#context, this.#state, offset);
      else this.#state.epochs.truncateFromEnd(offset);
    });
  }

  /**
   * Removes everything and restarts the log at `offset`. Used by a follower whose log end is below its leader's log start offset.
   */
  truncateFullyAndStartAt(
    offset: Offset,
    { firstBatchOffset = offset, producers }: LogStart = {},
  ): Promise<Offset> {
    return this.#exclusively(async () => {
      await truncateFully(this.#context, this.#state, offset, firstBatchOffset);
      const snapshot = producers && readProducerSnapshot(producers);
      if (snapshot === undefined) return;
      this.#state.producers.restore(snapshot, offset);
      await this.#files.attempt('The producer state', () => this.#files.saveInitialProducers());
    });
  }

  /**
   * Durably advances the log start offset to `offset` and removes the segments below it (DeleteRecords). Fails with OFFSET_OUT_OF_RANGE
   * above the acknowledgeable end. The caller must check the high watermark.
   */
  deleteRecordsBefore(
    offset: Offset,
  ): Promise<{ readonly ok: true; readonly logStartOffset: Offset } | Failure> {
    return this.#maintain(async () => {
      if (this.#state.isReleased) return logClosedFailure(this.name);
      if (offset > this.#acknowledgeable) {
        const message = `Offset ${offset} is above the end of ${this.name}, ${this.#acknowledgeable}.`;
        return failure('OFFSET_OUT_OF_RANGE', message);
      }
      await this.#retention.startAt(offset);
      return { ok: true, logStartOffset: this.logStartOffset };
    });
  }

  /**
   * Removes segments below the last stable offset that exceed the retention time or size, and producers that have expired. Returns the number of
   * segments. `nowMs` is the wall clock. `keptFrom` is a further limit, which is read in the turn in which the log start offset moves.
   */
  async runRetention(nowMs: number, highWatermark: Offset, keptFrom = () => Infinity): Promise<number> {
    const { config } = this.#state;
    if (hasRetention(config) && this.#state.segments.hasUnknown)
      await this.#times.learnUntimed(nowMs - config.retentionMs);
    return this.#maintain(async () => {
      if (this.#context.offline !== undefined || this.#admission.isClosed) return 0;
      // Monotonic, because a producer that is forgotten after a jump of the wall clock could skip or repeat records.
      const monotonicMs = this.#context.clock.monotonicMs();
      this.#state.producers.expire(monotonicMs, this.#state.config.producerIdExpirationMs);
      // Kafka uses the high watermark, and so can delete a part of a transaction that is committed later.
      const stable = this.lastStableOffset(highWatermark);
      const limit = Math.min(stable, this.#acknowledgeable, this.#state.flushedOffset);
      if (await this.#retention.isActiveExpired(nowMs, limit)) await this.#rollIdle();
      return this.#retention.run(nowMs, limit, () => this.#queue.revertible, keptFrom);
    });
  }

  /** The segments below `endOffset` that exceed the retention time or size. */
  async expiredSegments(nowMs: number, endOffset: Offset): Promise<ExpiredSegments> {
    const { config, segments } = this.#state;
    if (!hasRetention(config)) return NOTHING_EXPIRED;
    if (segments.hasUnknown) await this.#times.learnUntimed(nowMs - config.retentionMs);
    return this.#maintain(async () => {
      if (this.#context.offline !== undefined || this.#admission.isClosed) return NOTHING_EXPIRED;
      return this.#retention.expiredSegments(nowMs, this.lastStableOffset(endOffset));
    });
  }

  /** The end of the part that the cleaner of this log has compacted. The log start offset if there is none, or if that is unknown. */
  get firstDirtyOffset(): Offset {
    return firstDirtyOffsetOf(this.#context, this.#state) as Offset;
  }

  /** Compaction has removed no tombstone and no transaction marker at or above this offset. A gap below it may have contained one. */
  get purgeOffset(): Offset {
    return this.#state.purges.offset as Offset;
  }

  /** Rises whenever the cleaner of this log removes tombstones or transaction markers. */
  get purgeCount(): number {
    return this.#state.purges.count;
  }

  /** Number of batches with expired tombstones or markers that the latest cleaning has kept because of `delayPurges`. */
  get delayedPurges(): number {
    return this.#state.purges.delayedBatches;
  }

  /** From now on, tombstones and transaction markers stay for `delayMs()` after `delete.retention.ms`. `NO_LIMIT` keeps them. */
  delayPurges(delayMs: () => number): void {
    this.#state.purges.delayMs = delayMs;
  }

  /** A lower bound of the first offset that compaction may have removed from batches that were read at `offset`; Infinity if they have no gap. */
  firstGap(parts: readonly Uint8Array[], offset: Offset): number {
    return firstCompactionGap(this.#context, this.#state, parts, offset);
  }

  /** Why this log is not cleaned until it is reopened; undefined if it can be cleaned. */
  get uncleanable(): Failure | undefined {
    return this.#compaction.uncleanable;
  }

  /** The part below the last stable offset that can be cleaned; undefined if there is none or the log is not compacted. */
  async cleanablePart(nowMs: number, highWatermark: Offset): Promise<CleanableRange | undefined> {
    const { minCompactionLagMs = 0 } = this.#state.config;
    const mayWait = isCompacted(this.#state.config) && minCompactionLagMs > 0;
    if (mayWait && this.#state.segments.hasUnknown) {
      const firstDirtyOffset = this.#context.firstDirtyOffset(this.name);
      await this.#times.learnUntimed(nowMs - minCompactionLagMs, firstDirtyOffset);
    }
    return this.#maintain(async () => {
      const { config } = this.#state;
      if (this.#context.offline !== undefined || this.#admission.isClosed) return undefined;
      if (!isCompacted(config) || this.uncleanable !== undefined) return undefined;
      // Normally an append rolls an old segment. Without new appends, its records would never be cleaned. Kafka does not do this.
      const { active } = this.#state.segments;
      if (active.sizeBytes > 0 && active.ageMs(nowMs) > maxSegmentMs(config)) await this.#rollIdle();
      const limit = Math.min(this.lastStableOffset(highWatermark), this.#acknowledgeable);
      return findCleanableRange(this.#context, this.#state, this.#times, limit, nowMs);
    });
  }

  /**
   * Cleans the part returned by `findCleanableRange`, concurrently with other operations. A truncation, a removal of these segments or a close
   * interrupts it. Rejects with KAFKA_STORAGE_ERROR if the disk fails.
   */
  clean(part: CleanableRange, nowMs: number): Promise<CleaningReport> {
    return this.#compaction.clean(part, nowMs);
  }

  /** Takes the folder offline if another program has removed the active segment. Writes to its open file would still succeed, and be lost. */
  async checkActiveSegment(): Promise<void> {
    const { segments, truncations } = this.#state;
    const { active } = segments;
    if (!active.isCreated || this.#admission.isTruncating) return;
    await this.#files.attempt('The active segment', async () => {
      if ((await this.#context.disk.stat(active.path)) !== undefined) return;
      const isStable = !this.#admission.isClosed && !this.#admission.isTruncating;
      if (!isStable || segments.active !== active || this.#state.truncations !== truncations) return;
      this.#context.goOffline(new DiskError('ENOENT', active.path, 'append to the removed file'));
    });
  }

  /** Persists everything that recovery needs to start at the current log end. */
  async checkpoint(): Promise<void> {
    await this.#maintain(async () => {
      if (this.#context.offline !== undefined || this.#admission.isClosed) return;
      const { offset, bytes, recoveryPoint } = this.#files.capture();
      try {
        await this.#sync.through(offset);
      } catch (error) {
        if (!(error instanceof TidemarkError)) throw error;
        this.#context.warn(`The checkpoint of ${this.name} was skipped.`, error);
        return;
      }
      const done = await this.#files.attempt('The checkpoint', () => this.#files.checkpoint(offset, bytes));
      if (done) this.#context.raiseRecoveryPoint(this.name, recoveryPoint);
    });
  }

  /**
   * Rejects further appends, writes and syncs pending data, and saves a checkpoint, so that reopening needs no recovery. Rejects with
   * KAFKA_STORAGE_ERROR if that fails; the log is closed in any case.
   */
  async close(): Promise<void> {
    if (this.#admission.isClosed) return;
    this.#admission.isClosed = true;
    await this.#compaction.idle();
    await this.#maintain(async () => {
      try {
        await this.#commit.idle();
        if (this.#context.offline === undefined) await this.#settle();
      } finally {
        await this.#sync.idle();
        await this.#release();
      }
    });
  }

  /** Closes the log without saving anything, because its directory is about to be removed. */
  async discard(): Promise<void> {
    this.#admission.isClosed = true;
    this.#isDiscarded = true;
    await this.#compaction.idle();
    await this.#maintain(async () => {
      await this.#commit.idle();
      await this.#sync.idle();
      await this.#release();
    });
  }

  /** Called when the folder went offline. Rejects all pending operations. */
  abandon(cause: Failure): void {
    const error = TidemarkError.from(cause);
    this.#flushTimer?.cancel();
    this.#commit.abandon(error);
    this.#sync.rejectAbove(-1, error);
  }

  async #settle(): Promise<void> {
    const { offset, bytes, recoveryPoint } = this.#files.capture();
    await this.#sync.through(offset);
    this.#state.segments.active.finishTimeIndex();
    await this.#files.checkpoint(offset, bytes);
    this.#context.raiseRecoveryPoint(this.name, recoveryPoint);
  }

  #maintain<T>(work: () => Promise<T>): Promise<T> {
    return this.#maintenance.run(async () => {
      try {
        return await work();
      } catch (error) {
        throw storageError(error);
      }
    });
  }

  /** Starts a new segment without an append. Skipped while appends wait to be written. */
  async #rollIdle(): Promise<void> {
    if (this.#queue.isEmpty && this.#appender.roll()) await this.#commit.idle();
  }

  #assertUsable(): void {
    if (this.#state.isReleased) throw TidemarkError.from(logClosedFailure(this.name));
    if (this.#context.offline !== undefined) throw TidemarkError.from(this.#context.offline);
  }

  /** Runs a truncation without concurrent operations. Appends are rejected while it waits for its turn, because the log end will change. */
  #exclusively(work: () => Promise<void>): Promise<Offset> {
    this.#admission.truncations += 1;
    return this.#maintain(async () => {
      try {
        this.#assertUsable();
        await this.#commit.idle();
        await this.#sync.hold();
        // An operation in progress may have failed. The disk contents are then unknown, so the log must not be truncated.
        this.#assertUsable();
        await work();
      } finally {
        const { nextOffset } = this.#state;
        this.#acknowledgeable = Math.min(this.#acknowledgeable, nextOffset);
        this.#files.truncated(nextOffset);
        this.#sync.rejectAbove(
          nextOffset,
          new TidemarkError('KAFKA_STORAGE_ERROR', 'The log was truncated.'),
        );
        this.#sync.release();
        this.#admission.truncations -= 1;
      }
      await this.#files.attempt('The leader epochs', () => this.#files.saveEpochs());
      await this.#files.saveManifest();
      if (this.#state.config.flushPolicy === 'ack') this.#sync.request();
      this.#advance();
      return this.logEndOffset;
    });
  }

  #written(records: number, snapshots: readonly RollSnapshot[]): void {
    const { config } = this.#state;
    this.#files.rolled(snapshots);
    this.#recordsSinceFlush += records;
    if (config.flushPolicy === 'ack') this.#sync.request();
    else {
      // As in Kafka, a rolled segment is flushed in the background.
      if (snapshots.length > 0 || this.#recordsSinceFlush >= config.flushMessages) this.#sync.request();
      else this.#startFlushTimer();
      this.#sync.wrote();
    }
    for (const listener of this.#writtenListeners) listener(this.logEndOffset);
    this.#advance();
  }

  #startFlushTimer(): void {
    const { flushMs } = this.#state.config;
    if (flushMs === NO_LIMIT) return;
    this.#flushTimer ??= this.#context.clock.setTimer(flushMs, () => {
      this.#flushTimer = undefined;
      this.#sync.request();
    });
  }

  #flushed(): void {
    const { config, flushedOffset, writtenOffset } = this.#state;
    this.#flushTimer?.cancel();
    this.#flushTimer = undefined;
    // Data written during the sync waits for the next one.
    this.#recordsSinceFlush = writtenOffset - flushedOffset;
    if (this.#recordsSinceFlush > 0 && config.flushPolicy === 'os') this.#startFlushTimer();
    this.#advance();
    if (!this.#files.hasRolled) return;
    void this.#maintain(async () => {
      // By the time this runs, the directory may be gone or belong to another log of the same name.
      const isGone = this.#isDiscarded || this.#state.isReleased;
      if (this.#context.offline !== undefined || isGone) return;
      await this.#files.attempt('The indexes of rolled segments', () => this.#files.finishRolled());
    });
  }

  #rolledBack(nextOffset: number, error: Error): void {
    this.#files.truncated(nextOffset);
    this.#sync.rejectAbove(nextOffset, error);
  }

  #advance(): void {
    const { config, flushedOffset, writtenOffset, nextOffset } = this.#state;
    invariant(flushedOffset <= writtenOffset && writtenOffset <= nextOffset, 'flushed <= written <= next');
    const end = config.flushPolicy === 'ack' ? flushedOffset : writtenOffset;
    if (end <= this.#acknowledgeable) return;
    this.#acknowledgeable = end;
    for (const listener of this.#listeners) listener(end as Offset);
  }

  async #release(): Promise<void> {
    this.#flushTimer?.cancel();
    this.#flushTimer = undefined;
    this.#retention.cancel();
    this.#state.isReleased = true;
    this.#state.truncations += 1;
    this.#state.tail.clear();
    for (const segment of this.#state.segments.all()) {
      const { file } = segment;
      segment.file = undefined;
      await file?.release();
      await this.#context.indexes.retire(segment);
      await this.#context.files.forget(segment.path);
    }
    this.#onClosed();
  }
}
