// The log folder of one node: locks the directory, opens and deletes partition logs, and holds their shared
// state (checkpoints, memory budget of the tail caches, disk state). Contract: the folder counts as cleanly
// closed only if `close` succeeds. The broker calls `checkpoint`, `saveHighWatermarks` and `runRetention`
// periodically. The only timers here are for delayed file removals.

import { Semaphore } from '@tidemark/async';
import {
  type BrokerEpoch,
  type BufferPool,
  type Clock,
  type DirectoryLock,
  type Disk,
  DiskError,
  type Failure,
  invariant,
  type Offset,
  type Prng,
  TidemarkError,
  type Timer,
  type TopicId,
} from '@tidemark/core';
import type { CleanableRange } from './compaction/cleanable-range.ts';
import type { CleaningReport } from './compaction/log-compaction.ts';
import { DescriptorCache } from './disk/descriptor-cache.ts';
import { classifyDiskError, isCausedByFullDisk, storageError } from './disk/disk-failure.ts';
import type { SpaceStatus } from './disk/disk-space.ts';
import { LogDirCheckpoints } from './disk/log-dir-checkpoints.ts';
import { ReserveFile } from './disk/reserve-file.ts';
import { journalPaths } from './journal/journal-file.ts';
import { JournalReplay } from './journal/journal-replay.ts';
import { isCompacted, type LogConfig } from './log-config.ts';
import { LogDirContext, type LogDirEvents, type LogDirSettings } from './log-dir-context.ts';
import { PartitionDirectories, type HostedPartition } from './partition-directories.ts';
import { PartitionLog } from './partition-log.ts';
import { parsePartitionName } from './partition-name.ts';
import { takeCleanShutdown, writeCleanShutdown, type CleanShutdown } from './recovery/clean-shutdown.ts';
import { dataLossError } from './recovery/data-loss-checks.ts';
import { recoverLog } from './recovery/recovery.ts';
import { ACCEPT_LOSS_FILE } from './disk/segment-files.ts';

/**
 * Number of logs that are replayed, opened or closed concurrently. Each has a few open files and a buffer of
 * up to 1 MiB.
 */
const LOGS_AT_ONCE = 32;
const DEFAULT_MAX_OPEN_FILES = 2_048;

export interface LogManagerOptions extends LogDirSettings, LogDirEvents {
  readonly disk: Disk;
  readonly clock: Clock;
  /**
   * Generates unique names for deleted partition directories. It also supplies the secret with which
   * compaction hashes keys, so clients must not be able to predict it.
   */
  readonly prng: Prng;
  /** Relative to the Disk's root. Created if missing. */
  readonly directory: string;
  /** Called during recovery after an unclean shutdown, with the number of bytes checked so far. */
  readonly onProgress?: ((name: string, scannedBytes: number) => void) | undefined;
}

/** How many idle logs are checked for a removed segment each time the high watermarks are saved. */
const IDLE_CHECKS = 100;

export class LogManager {
  readonly directory: string;
  readonly #cleanShutdown: CleanShutdown | undefined;
  readonly #options: LogManagerOptions;
  readonly #context: LogDirContext;
  readonly #lock: DirectoryLock;
  readonly #directories: PartitionDirectories;
  readonly #replay: JournalReplay;
  readonly #logs = new Map<string, Promise<PartitionLog>>();
  readonly #open = new Map<string, PartitionLog>();
  /**
   * Partitions found at the start that were not opened since. Their files are unchanged since the last
   * shutdown, which may have been unclean.
   */
  readonly #untouched = new Set<string>();
  readonly #semaphore = new Semaphore(LOGS_AT_ONCE);
  readonly #timers = new Set<Timer>();
  /** The free space check of `hasSpace` that is in progress. Concurrent callers share it. */
  #probe: Promise<boolean> | undefined;
  #deletions = 0;
  /** The log end offset of each log when its active segment was last checked. */
  readonly #checkedEnds = new WeakMap<PartitionLog, Offset>();
  #nextIdleCheck = 0;
  #isClosed = false;

  private constructor(
    options: LogManagerOptions,
    lock: DirectoryLock,
    cleanShutdown: CleanShutdown | undefined,
    checkpoints: LogDirCheckpoints,
  ) {
    this.directory = options.directory;
    this.#cleanShutdown = cleanShutdown;
    this.#options = options;
    this.#lock = lock;
    const { disk, clock } = options;
    this.#context = new LogDirContext(disk, clock, checkpoints, options, options, (cause) => {
      for (const log of this.#open.values()) log.abandon(cause);
    });
    this.#directories = new PartitionDirectories(this.#context, this.directory, () => this.#deletionId());
    this.#replay = new JournalReplay(this.#context, journalPaths(this.directory));
  }

  /**
   * Locks and opens the log folder, if need be with the space of the reserve. Rejects with DiskError ELOCKED
   * if another process uses the folder, or with any other disk error.
   */
  static async open(options: LogManagerOptions): Promise<LogManager> {
    for (;;) {
      try {
        return await LogManager.#openFolder(options);
      } catch (error) {
        // The file is changed without the lock of the folder, because even the lock needs disk space.
        const reserve = new ReserveFile(options.disk, options.directory);
        if (!isCausedByFullDisk(error) || !(await reserve.halve())) throw error;
      }
    }
  }

  static async #openFolder(options: LogManagerOptions): Promise<LogManager> {
    const { directory, clock, urgentPartition, maxOpenFiles = DEFAULT_MAX_OPEN_FILES } = options;
    await options.disk.makeDirectory(directory);
    const lock = await options.disk.lockDirectory(directory);
    let logManager: LogManager | undefined;
    const disk = new DescriptorCache(options.disk, clock, {
      maxOpenFiles,
      maxSyncs: options.maxSyncs,
      urgentDirectories: [
        journalPaths(directory).folder,
        ...(urgentPartition === undefined ? [] : [`${directory}/${urgentPartition}`]),
      ],
      onFailure: (cause) => {
        if (logManager !== undefined) logManager.#context.goOffline(cause);
      },
      onExhausted: (cause) =>
        options.onWarning?.(
          'The process has no file descriptors left, so reads and writes wait. Raise the limit of open files (ulimit -n).',
          cause,
        ),
    });
    try {
      // Sync the directory first. A killed process may have renamed files without syncing it, and the
      // checkpoints that are read next are assumed to be durable.
      await disk.syncDirectory(directory);
      const damaged: string[] = [];
      const checkpoints = await LogDirCheckpoints.load(disk, directory, (path) => {
        damaged.push(path);
        options.onWarning?.(`${path} cannot be read; its entries are restored from other files.`);
      });
      const marker = await takeCleanShutdown(disk, directory);
      logManager = new LogManager(
        { ...options, disk },
        lock,
        damaged.length > 0 ? undefined : marker,
        checkpoints,
      );
      await logManager.#directories.load();
      for (const { name } of logManager.listPartitions()) logManager.#untouched.add(name);
      checkpoints.noteUnknown(logManager.#untouched);
      await logManager.checkSpace();
      if (logManager.offline === undefined)
        await logManager.#replay.run(logManager.#directories, logManager.#semaphore);
      if (logManager.offline !== undefined) throw TidemarkError.from(logManager.offline);
      return logManager;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /** Marker of the previous run; undefined if it did not end with a successful `close`. */
  get cleanShutdown(): CleanShutdown | undefined {
    return this.#replay.hasFoundEntries ? undefined : this.#cleanShutdown;
  }

  /**
   * The journal of an earlier run is missing or damaged, so any log may lack records that were acknowledged
   * as durable. This stays true, also across restarts, until `acceptJournalLoss`.
   */
  get hasLostJournal(): boolean {
    return this.#replay.isLost;
  }

  /** Call this when the cluster no longer relies on the lost records. Rejects with KAFKA_STORAGE_ERROR. */
  async acceptJournalLoss(): Promise<void> {
    await this.#withDiskErrors(this.#replay.acceptLoss());
  }

  /**
   * Lets the logs share their syncs in a journal. Call this only when the folder is durably marked so that no
   * version without a journal opens it, because such a version would miss acknowledged records after a crash.
   */
  enableJournal(): void {
    this.#context.journal.allow(() => this.#replay.isDone);
  }

  /** Set once the disk has failed. All operations then fail with this error. */
  get offline(): Failure | undefined {
    return this.#context.offline;
  }

  get space(): SpaceStatus {
    return this.#context.space;
  }

  /** Updates `space` and the reserve file. A disk error takes the folder offline. */
  async checkSpace(): Promise<void> {
    if (!this.#isClosed) await this.#context.attempt('The reserve', () => this.#context.space.check());
  }

  /** Frees a part of the reserve for a write that has failed. A disk error takes the folder offline. */
  async releaseReserve(): Promise<void> {
    if (this.#isClosed) return;
    await this.#context.attempt('The reserve', async () => {
      await this.#context.space.release();
    });
  }

  /** Runs `step`, and repeats it with more of the reserve for as long as the disk is full. */
  withReserve<T>(step: () => Promise<T>): Promise<T> {
    return this.#context.space.withReserve(step);
  }

  /**
   * Whether 1 MiB can be written, if need be in the reserve. Tests this with a temporary file. Any error
   * other than a full disk takes the folder offline.
   */
  hasSpace(): Promise<boolean> {
    this.#probe ??= this.#probeFreeSpace().finally(() => {
      this.#probe = undefined;
    });
    return this.#probe;
  }

  async #probeFreeSpace(): Promise<boolean> {
    if (this.#isClosed || this.offline !== undefined) return false;
    try {
      await this.#context.space.probe();
      return true;
    } catch (error) {
      this.#context.handleDiskError(error);
      return false;
    }
  }

  /** Memory used by the tail caches, in bytes. */
  get tailBytes(): number {
    return this.#context.tailBudget.usedBytes;
  }

  get buffers(): BufferPool {
    return this.#context.buffers;
  }

  /** Unwritten bytes of all partitions. */
  get pendingBytes(): number {
    return this.#context.pendingBytes;
  }

  /** All partitions with a directory in this folder, open or not. */
  listPartitions(): readonly HostedPartition[] {
    return this.#directories.existing();
  }

  /**
   * The partitions whose directory has disappeared. They cannot be opened until `deletePartition` is called.
   */
  listMissingPartitions(): readonly HostedPartition[] {
    return this.#directories.missing();
  }

  /** Topic id of the partition's directory; undefined if it does not exist or its topic is not known. */
  topicIdOf(name: string): TopicId | undefined {
    return this.#directories.topicIdOf(name);
  }

  /** The log, if it is open. */
  partition(name: string): PartitionLog | undefined {
    return this.#open.get(name);
  }

  /**
   * Opens the log of `<topic>-<partition>` and creates it if necessary. Concurrent callers get the same log.
   * Rejects with:
   * - INVALID_TOPIC_EXCEPTION if the name is invalid
   * - INCONSISTENT_TOPIC_ID if the directory belongs to another topic
   * - CORRUPT_MESSAGE if the log has lost synced records, or its whole directory. The call can be repeated
   *   after a repair.
   * - KAFKA_STORAGE_ERROR for disk errors. A failed disk takes the folder offline. A full disk and missing
   *   permissions do not, and the call can be repeated.
   */
  openPartition(name: string, topicId: TopicId, config: LogConfig): Promise<PartitionLog> {
    const known = this.#logs.get(name);
    if (known !== undefined) return known;
    const opening = this.#semaphore.run(() => this.#openPartition(name, topicId, config));
    this.#logs.set(name, opening);
    opening.catch(() => this.#logs.delete(name));
    return opening;
  }

  /**
   * Closes the log and renames its directory, which is removed after `file.delete.delay.ms`. The name can be
   * reused once this resolves. If it rejects, the partition is closed but its data still exists. Resolves
   * with false, and leaves the directory alone, if this folder has not created it.
   */
  async deletePartition(name: string): Promise<boolean> {
    // Wait for an open that is in progress. Its error is ignored here, because the caller of `openPartition`
    // receives it.
    const known = await this.#logs.get(name)?.catch(() => undefined);
    await known?.discard();
    this.#forget(name);
    const directories = this.#directories;
    return this.#semaphore.run(async () => {
      const exists = directories.has(name);
      if (exists && !(await this.#withDiskErrors(directories.isOwn(name)))) return false;
      const target = exists ? await this.#withDiskErrors(directories.rename(name, 'delete')) : undefined;
      this.#untouched.delete(name);
      await this.#withDiskErrors(this.#replay.discard(name));
      await directories.forget(name);
      if (target !== undefined) this.#removeLater(target, known?.config.fileDeleteDelayMs ?? 0);
      return true;
    });
  }

  /**
   * Renames the directory of a log that is not open to `<name>.<id>-stray`, which is never deleted. If it was
   * the partition's own directory, the partition is missing afterwards.
   */
  async setAside(name: string): Promise<void> {
    invariant(!this.#logs.has(name), 'a directory that is set aside is not open', { name });
    const isPresent =
      (await this.#withDiskErrors(this.#options.disk.stat(`${this.directory}/${name}`))) !== undefined;
    if (isPresent) await this.#withDiskErrors(this.#directories.rename(name, 'stray'));
    this.#untouched.delete(name);
  }

  /** The last saved high watermark of the partition. */
  savedHighWatermark(name: string): Offset | undefined {
    return this.#context.checkpoints.highWatermarks.get(name) as Offset | undefined;
  }

  /**
   * Lets a log that is not open end below its saved high watermark, as long as it has all records that were
   * synced in its segments. Call this only if the cluster no longer relies on its records. Resolves with
   * false if that changes nothing. Rejects with KAFKA_STORAGE_ERROR.
   */
  async acceptShortEnd(name: string): Promise<boolean> {
    const { highWatermarks, flushedOffsets } = this.#context.checkpoints;
    const syncedOffset = flushedOffsets.get(name) ?? 0;
    if ((highWatermarks.get(name) ?? 0) <= syncedOffset) return false;
    highWatermarks.set(name, syncedOffset);
    await this.#withDiskErrors(highWatermarks.save());
    return true;
  }

  /**
   * Writes `replication-offset-checkpoint`. Keeps the saved values of partitions that are not in the map.
   * Takes the folder offline if one of these logs appends to a file that was removed.
   */
  async saveHighWatermarks(highWatermarks: ReadonlyMap<string, Offset>): Promise<void> {
    const saved = this.#context.checkpoints.highWatermarks;
    for (const [name, offset] of highWatermarks) {
      const log = this.#open.get(name);
      // Skip a log that is being truncated. The truncation lowers the saved high watermark, which must not be
      // raised again, because recovery requires all records below it to exist.
      if (log?.isTruncating === false) saved.set(name, Math.min(offset, log.logEndOffset));
    }
    await this.#context.attempt('The high watermarks', () => saved.save());
    await this.#checkActiveSegments([...highWatermarks.keys()].flatMap((name) => this.#open.get(name) ?? []));
  }

  /**
   * Checks that the active segment files still exist. Each call checks all logs whose end has moved since
   * their last check, and up to `IDLE_CHECKS` idle logs in rotation.
   */
  async #checkActiveSegments(logs: readonly PartitionLog[]): Promise<void> {
    const first = this.#nextIdleCheck < logs.length ? this.#nextIdleCheck : 0;
    this.#nextIdleCheck = first + IDLE_CHECKS;
    for (const [at, log] of logs.entries()) {
      // Skip the remaining checks during a shutdown. Recovery detects a missing segment at the next start.
      if (this.#context.isStopping) return;
      const hasTurn = at >= first && at < first + IDLE_CHECKS;
      if (!hasTurn && this.#checkedEnds.get(log) === log.logEndOffset) continue;
      this.#checkedEnds.set(log, log.logEndOffset);
      await log.checkActiveSegment();
    }
  }

  /**
   * Syncs every log, saves the indexes and producer state of those that have grown by `checkpointBytes`, and
   * then the recovery points, so that a recovery has little to check. Does not reject if the disk is full or
   * has failed. A full disk is reported, and the next checkpoint tries again.
   */
  async checkpoint(): Promise<void> {
    for (const log of [...this.#open.values()]) {
      // Stop early during a shutdown. `close` syncs the remaining logs, with less work and several at a time.
      if (this.#context.isStopping) return;
      await log.checkpoint();
    }
    await this.#saveCheckpoints();
    await this.#context.journal.trim();
  }

  /**
   * Runs retention in every open log and returns the number of removed segments. `highWatermarkOf` defaults
   * to each log's acknowledgeable end.
   */
  async runRetention(nowMs: number, highWatermarkOf?: (name: string) => Offset | undefined): Promise<number> {
    let removed = 0;
    for (const log of [...this.#open.values()]) {
      const highWatermark = highWatermarkOf?.(log.name) ?? log.acknowledgeableEndOffset;
      removed += await log.runRetention(nowMs, highWatermark);
    }
    return removed;
  }

  /**
   * Cleans the log with the highest dirty ratio among the logs that are due. Returns the report, or undefined
   * if none was due. Call it sequentially: again immediately after a cleaning, otherwise after
   * `log.cleaner.backoff.ms`. Rejects with KAFKA_STORAGE_ERROR if the disk fails. A log that cannot be
   * cleaned because of its contents is reported and skipped.
   */
  async cleanNext(
    nowMs: number,
    highWatermarkOf?: (name: string) => Offset | undefined,
  ): Promise<CleaningReport | undefined> {
    if (this.#context.isStopping) return undefined;
    let dirtiest: { readonly log: PartitionLog; readonly part: CleanableRange } | undefined;
    for (const log of [...this.#open.values()]) {
      if (!isCompacted(log.config)) continue;
      const highWatermark = highWatermarkOf?.(log.name) ?? log.acknowledgeableEndOffset;
      const part = await log.cleanablePart(nowMs, highWatermark);
      if (part?.isDue !== true) continue;
      if (dirtiest === undefined || part.dirtyRatio > dirtiest.part.dirtyRatio) dirtiest = { log, part };
    }
    return dirtiest?.log.clean(dirtiest.part, nowMs);
  }

  /**
   * Permanently stops cleaning, checkpoints and checks of segments, also running ones. Call this before
   * waiting for them and closing the folder.
   */
  stopBackgroundWork(): void {
    this.#context.isStopping = true;
  }

  /** Logs that are no longer cleaned, with the reason. */
  get uncleanable(): ReadonlyMap<string, Failure> {
    const found = new Map<string, Failure>();
    for (const { name, uncleanable } of this.#open.values()) {
      if (uncleanable !== undefined) found.set(name, uncleanable);
    }
    return found;
  }

  /**
   * Closes every log and saves the checkpoints. If that succeeds, writes the clean shutdown marker with the
   * broker's epoch. The marker is omitted if a log from an earlier unclean shutdown was never opened, because
   * the next run would trust its indexes, epochs and producer state. Always releases the lock of the folder.
   * Rejects if the shutdown was not clean.
   */
  async close(options: { readonly brokerEpoch?: BrokerEpoch | undefined } = {}): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    try {
      await this.#context.journal.close();
      await this.#closeLogs();
      if (this.#context.offline === undefined) {
        await this.#context.checkpoints.save();
        if (this.cleanShutdown === undefined && this.#untouched.size > 0) return;
        const brokerEpoch = options.brokerEpoch ?? (-1 as BrokerEpoch);
        await writeCleanShutdown(this.#options.disk, this.directory, brokerEpoch);
      }
    } catch (error) {
      throw storageError(error);
    } finally {
      await this.#context.files.close();
      await this.#lock.release();
    }
  }

  async #openPartition(name: string, topicId: TopicId, config: LogConfig): Promise<PartitionLog> {
    if (parsePartitionName(name) === undefined) {
      throw new TidemarkError('INVALID_TOPIC_EXCEPTION', `"${name}" is not <topic>-<partition>.`);
    }
    if (this.#isClosed) throw new TidemarkError('KAFKA_STORAGE_ERROR', 'The log folder is closed.');
    if (this.offline !== undefined) throw TidemarkError.from(this.offline);
    const directory = `${this.directory}/${name}`;
    try {
      const { checkpoints, disk } = this.#context;
      const wasClean = this.cleanShutdown !== undefined;
      const { files, acceptsLoss } = await this.#directories.claim(name, topicId, wasClean);
      if (acceptsLoss) {
        checkpoints.acceptLoss(name);
        await checkpoints.save();
      }
      if (!(await this.#replay.replay({ name, topicId }))) {
        if (!acceptsLoss)
          throw dataLossError(
            name,
            'lacks the segment that the journal has records for: it is missing or was replaced',
          );
        await this.#replay.discard(name);
      }
      const recoveryPoint = checkpoints.recoveryPoints.get(name);
      const flushedOffset = checkpoints.flushedOffsets.get(name);
      const hasCheckpoint = recoveryPoint !== undefined && flushedOffset !== undefined;
      const recovered = await recoverLog(this.#context, {
        name,
        directory,
        config,
        files,
        syncedPaths: this.#replay.takeSynced(name),
        isClean: wasClean && this.#untouched.has(name) && hasCheckpoint,
        recoveryPoint: recoveryPoint ?? 0,
        flushedOffset: flushedOffset ?? 0,
        logStartOffset: checkpoints.logStarts.get(name),
        acknowledgedOffset: config.flushPolicy === 'ack' ? (this.savedHighWatermark(name) ?? 0) : 0,
        acceptsLoss,
        cleanedEndOffset: checkpoints.cleanedEndOf(name),
        mayHaveGaps: isCompacted(config) || checkpoints.mayBeCleaned(name),
        onProgress: (scannedBytes) => this.#options.onProgress?.(name, scannedBytes),
      });
      // Persist the recovered log start offset in the checkpoint file. Its only copy may be in the manifest,
      // which the next truncation deletes.
      if (recovered.logStartOffset > 0)
        await this.#context.attempt('The log start offsets', () => checkpoints.logStarts.save());
      if (acceptsLoss) {
        await disk.removeFile(`${directory}/${ACCEPT_LOSS_FILE}`);
        await disk.syncDirectory(directory);
        this.#context.warn(
          `The log ${name} was opened without its lost records and ends at ${recovered.endOffset}.`,
        );
      }
      const onClosed = (): void => this.#forget(name);
      const log = new PartitionLog(this.#context, { name, directory, topicId, config, recovered, onClosed });
      this.#open.set(name, log);
      this.#untouched.delete(name);
      await log.restoreStartProducers();
      return log;
    } catch (error) {
      // Drop the cached file handles, because an operator may replace the files before the next attempt.
      await this.#context.files.forgetIn(directory);
      // Nothing was acknowledged based on this log yet, so an error that affects only this log does not take
      // the folder offline.
      if (error instanceof DiskError && classifyDiskError(error) !== 'refused')
        this.#context.handleDiskError(error);
      throw storageError(error);
    }
  }

  /** Closes all logs, a few at a time, even if some fail. Then throws the first error. */
  async #closeLogs(): Promise<void> {
    await Promise.allSettled(this.#logs.values());
    const closing = [...this.#open.values()].map((log) => this.#semaphore.run(() => log.close()));
    const failed = (await Promise.allSettled(closing)).find((result) => result.status === 'rejected');
    if (failed !== undefined) throw storageError(failed.reason);
  }

  /** Converts the error of the disk, and takes the folder offline if it has failed. */
  async #withDiskErrors<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      if (error instanceof DiskError) this.#context.handleDiskError(error);
      throw storageError(error);
    }
  }

  #forget(name: string): void {
    this.#open.delete(name);
    this.#logs.delete(name);
  }

  async #saveCheckpoints(): Promise<void> {
    await this.#context.attempt('The checkpoints', () => this.#context.checkpoints.save());
  }

  #deletionId(): string {
    this.#deletions += 1;
    const random = this.#options.prng.uint32().toString(36);
    return `${random}${this.#deletions.toString(36)}`;
  }

  #removeLater(path: string, delayMs: number): void {
    const timer = this.#options.clock.setTimer(delayMs, () => {
      this.#timers.delete(timer);
      this.#directories.remove(path).catch((error: unknown) => {
        this.#context.warn(`${path} could not be removed. The next start retries it.`, error);
      });
    });
    this.#timers.add(timer);
  }
}
