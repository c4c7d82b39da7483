// The shared `LogContext` of all partitions in a log folder. Also decides what happens when the disk fails.
// Contract: the folder goes offline once and permanently, and all partitions and the owner are notified.
// Errors that do not come from the disk are bugs and are rethrown.

import {
  BufferPool,
  type Clock,
  type Disk,
  DiskError,
  type Failure,
  type Prng,
  failure,
  TidemarkError,
} from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import { defaultCleanerSettings, type CleanerSettings } from './compaction/cleaner-settings.ts';
import { isDiskFull, storageError } from './disk/disk-failure.ts';
import { DiskSpace, NoSpareSpace } from './disk/disk-space.ts';
import type { LogDirCheckpoints, OffsetCheckpoint } from './disk/log-dir-checkpoints.ts';
import { OpenFiles } from './disk/open-files.ts';
import { WriteBuffers } from './disk/write-buffers.ts';
import { SegmentIndexCache } from './segment/segment-index-cache.ts';
import { defaultJournalLimits, type JournalLimits } from './journal/journal-context.ts';
import { journalPaths } from './journal/journal-file.ts';
import { Journal } from './journal/journal.ts';
import type { LogContext, WriteLimits } from './log-context.ts';
import type { BatchWorker } from './offload/batch-worker.ts';
import { EventLoopBudget } from './offload/event-loop-budget.ts';
import { ProducerBudget } from './producer/producer-budget.ts';
import { TailCacheBudget } from './read/tail-cache.ts';
import { SearchIndexCache } from './search/search-index-cache.ts';

const MIB = 1024 * 1024;
/** Number of files that stay open for the next reader. */
const MAX_IDLE_FILES = 256;

export interface LogDirSettings {
  /**
   * Codecs for `offsetForTimestamp` in compressed batches. Without them the result is the first offset of the
   * batch.
   */
  readonly codecs?: Codecs | undefined;
  /** The buffer pool for reads and for the tail cache. Default: a new pool for this folder. */
  readonly buffers?: BufferPool | undefined;
  /**
   * Compacts large batches outside the event loop. Without a worker, they are compacted on the event loop.
   */
  readonly batchWorker?: BatchWorker | undefined;
  /**
   * Memory for recently appended batches of all partitions, in bytes. Default: 16 MiB. 0
   * disables the cache.
   */
  readonly tailBytes?: number | undefined;
  /** Size at which a gathered write is closed, in bytes. Default: 8 MiB. */
  readonly maxWriteBytes?: number | undefined;
  /** Limit of unwritten bytes per partition. Default: 32 MiB. */
  readonly maxPartitionPendingBytes?: number | undefined;
  /** Limit of unwritten bytes for all partitions. Default: 256 MiB. */
  readonly maxLogDirPendingBytes?: number | undefined;
  /** Memory for indexes of rolled segments, in bytes. Default: 32 MiB. */
  readonly indexCacheBytes?: number | undefined;
  /** Memory for search indexes, in bytes. Nothing is used before the first search. Default: 64 MiB. */
  readonly searchIndexCacheBytes?: number | undefined;
  /**
   * Maximum number of file descriptors, at least 4. Beyond it, the least recently used file is synced and
   * closed. Default: 2,048.
   */
  readonly maxOpenFiles?: number | undefined;
  /**
   * Maximum number of concurrent syncs, apart from those of the journal and of `urgentPartition`. It must be
   * below the number of threads that serve the disk. Default: 32.
   */
  readonly maxSyncs?: number | undefined;
  /** The partition whose disk operations do not queue behind those of the others, or use the journal. */
  readonly urgentPartition?: string | undefined;
  /**
   * A checkpoint saves the indexes, epochs and producer state of a log only if it has grown by this many
   * bytes since they were saved. Otherwise opening the log reads these bytes again. Default: 64 KiB.
   */
  readonly checkpointBytes?: number | undefined;
  /**
   * Size of the reserve file in bytes, from which the limits of each `SpaceLevel` follow. The owner must then
   * call `checkSpace` regularly. Default: 0, with which appends can use the whole disk.
   */
  readonly reserveBytes?: number | undefined;
  /** Default: `defaultJournalLimits`. The journal is used only after `LogManager.enableJournal`. */
  readonly journal?: JournalLimits | undefined;
  /** Maximum number of producer ids to remember per partition. Default: 100,000. */
  readonly maxProducerIds?: number | undefined;
  /** Memory for the producers of all partitions, in bytes. Default: no limit. */
  readonly producerBytes?: number | undefined;
  /** Whether to check the CRC of batches read from disk. Default: true. */
  readonly verifyReads?: boolean | undefined;
  /** Settings for cleaning compacted logs. */
  readonly cleaner?: CleanerSettings | undefined;
}

export interface LogDirEvents {
  /** Called once when a write or sync has failed. The process can no longer trust this disk. */
  onOffline(cause: unknown): void;
  /** Called for problems that were repaired or do not stop the log. */
  onWarning?: ((message: string, cause?: unknown) => void) | undefined;
  /**
   * Called whenever a write fails because the disk is full. `hasSpace` shows whether there is space again.
   */
  onDiskFull?: (() => void) | undefined;
  /** Called when `space.level` has changed, possibly in the middle of an append. */
  onSpaceLevel?: (() => void) | undefined;
}

export class LogDirContext implements LogContext {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly codecs: Codecs | undefined;
  readonly buffers: BufferPool;
  readonly batchWorker: BatchWorker | undefined;
  readonly space: DiskSpace;
  readonly journal: Journal;
  readonly urgentPartition: string | undefined;
  readonly files: OpenFiles;
  readonly indexes: SegmentIndexCache;
  readonly searchIndexes: SearchIndexCache;
  readonly tailBudget: TailCacheBudget;
  readonly limits: WriteLimits;
  readonly checkpointBytes: number;
  readonly maxProducerIds: number;
  readonly producerBudget: ProducerBudget;
  readonly lookupBudget: EventLoopBudget;
  readonly verifyReads: boolean;
  readonly cleaner: CleanerSettings;
  readonly checkpoints: LogDirCheckpoints;
  pendingBytes = 0;
  isStopping = false;
  readonly #events: LogDirEvents;
  readonly #abandonLogs: (cause: Failure) => void;
  #offline: Failure | undefined;

  constructor(
    disk: Disk,
    clock: Clock,
    checkpoints: LogDirCheckpoints,
    settings: LogDirSettings & { readonly directory: string; readonly prng: Prng },
    events: LogDirEvents,
    abandonLogs: (cause: Failure) => void,
  ) {
    this.disk = disk;
    this.clock = clock;
    this.prng = settings.prng;
    this.checkpoints = checkpoints;
    this.codecs = settings.codecs;
    this.batchWorker = settings.batchWorker;
    this.urgentPartition = settings.urgentPartition;
    this.space = new DiskSpace({
      disk,
      directory: settings.directory,
      reserveBytes: settings.reserveBytes ?? 0,
      pendingBytes: () => this.pendingBytes,
      onLevel: () => events.onSpaceLevel?.(),
    });
    this.journal = new Journal(
      this,
      journalPaths(settings.directory),
      settings.journal ?? defaultJournalLimits,
    );
    this.files = new OpenFiles(disk, MAX_IDLE_FILES, new WriteBuffers(this));
    this.buffers = settings.buffers ?? new BufferPool();
    this.tailBudget = new TailCacheBudget(settings.tailBytes ?? 16 * MIB, this.buffers);
    this.limits = {
      maxWriteBytes: settings.maxWriteBytes ?? 8 * MIB,
      maxPartitionPendingBytes: settings.maxPartitionPendingBytes ?? 32 * MIB,
      maxLogDirPendingBytes: settings.maxLogDirPendingBytes ?? 256 * MIB,
    };
    this.checkpointBytes = settings.checkpointBytes ?? 64 * 1024;
    this.maxProducerIds = settings.maxProducerIds ?? 100_000;
    this.lookupBudget = new EventLoopBudget(clock, Infinity);
    this.producerBudget = new ProducerBudget(clock, settings.producerBytes ?? Infinity);
    this.verifyReads = settings.verifyReads ?? true;
    this.cleaner = settings.cleaner ?? defaultCleanerSettings;
    this.#events = events;
    this.#abandonLogs = abandonLogs;
    const { files } = this;
    const warn = (message: string, cause?: unknown): void => this.warn(message, cause);
    const cacheBytes = settings.indexCacheBytes ?? 32 * MIB;
    const attempt = (what: string, save: () => Promise<void>): Promise<boolean> => this.attempt(what, save);
    const searchIndexes = new SearchIndexCache(settings.searchIndexCacheBytes ?? 64 * MIB);
    this.searchIndexes = searchIndexes;
    this.indexes = new SegmentIndexCache({ disk, files, searchIndexes, warn, attempt }, cacheBytes);
  }

  get offline(): Failure | undefined {
    return this.#offline;
  }

  goOffline(cause: unknown): void {
    if (!(cause instanceof DiskError)) throw cause;
    if (this.#offline !== undefined) return;
    const message = `The log directory is offline: ${cause.message}. Acknowledged records are kept.`;
    this.#offline = failure('KAFKA_STORAGE_ERROR', message);
    this.#abandonLogs(this.#offline);
    this.#events.onOffline(cause);
  }

  warn(message: string, cause?: unknown): void {
    this.#events.onWarning?.(message, cause);
  }

  handleDiskError(error: unknown): 'full' | 'offline' {
    if (this.#offline !== undefined) return 'offline';
    if (error instanceof NoSpareSpace) return 'full';
    if (isDiskFull(error)) {
      this.space.markFull();
      this.#events.onDiskFull?.();
      return 'full';
    }
    this.goOffline(error);
    return 'offline';
  }

  async lowerRecoveryPoint(name: string, offset: number, end: number): Promise<void> {
    const { recoveryPoints, flushedOffsets, firstDirty, compactedEnds, highWatermarks } = this.checkpoints;
    // A log is truncated below its saved high watermark only after an unclean leader election. Lower the
    // saved value, or a restart would treat new records at these offsets as committed.
    if ((highWatermarks.get(name) ?? 0) > end) highWatermarks.set(name, end);
    await this.#save(highWatermarks);
    if ((recoveryPoints.get(name) ?? 0) > offset) recoveryPoints.set(name, offset);
    if ((flushedOffsets.get(name) ?? 0) > offset) flushedOffsets.set(name, offset);
    // Records appended above the truncation offset were never cleaned.
    if ((firstDirty.get(name) ?? 0) > offset) firstDirty.set(name, offset);
    await this.#save(firstDirty);
    if (compactedEnds.get(name) !== undefined) {
      compactedEnds.set(name, Math.min(offset, this.compactedEnd(name)));
      await this.#save(compactedEnds);
    }
    // Save even if this call has changed nothing, because an earlier save may have failed. Nothing is written
    // if the file is up to date.
    await this.#save(recoveryPoints);
    await this.#save(flushedOffsets);
  }

  raiseRecoveryPoint(name: string, offset: number): void {
    this.checkpoints.recoveryPoints.set(name, offset);
  }

  raiseFlushedOffset(name: string, offset: number): void {
    const { recoveryPoints, flushedOffsets } = this.checkpoints;
    flushedOffsets.set(name, offset);
    // Make sure that the log has a recovery point entry, even if it is 0. The next start would take a missing
    // entry for a lost one.
    recoveryPoints.set(name, recoveryPoints.get(name) ?? 0);
  }

  async durableRecoveryPoint(name: string): Promise<number> {
    const { recoveryPoints } = this.checkpoints;
    const offset = recoveryPoints.get(name) ?? 0;
    await this.#save(recoveryPoints);
    return offset;
  }

  firstDirtyOffset(name: string): number | undefined {
    return this.checkpoints.firstDirty.get(name);
  }

  async saveFirstDirtyOffset(name: string, offset: number): Promise<void> {
    this.checkpoints.firstDirty.set(name, offset);
    await this.#save(this.checkpoints.firstDirty);
  }

  compactedEnd(name: string): number {
    return this.checkpoints.compactedEnds.get(name) ?? 0;
  }

  async raiseCompactedEnd(name: string, offset: number): Promise<void> {
    this.checkpoints.compactedEnds.set(name, Math.max(offset, this.compactedEnd(name)));
    await this.#save(this.checkpoints.compactedEnds);
  }

  offloadedEnd(name: string): number {
    return this.checkpoints.offloadedEnds.get(name);
  }

  async raiseOffloadedEnd(name: string, offset: number): Promise<void> {
    this.checkpoints.offloadedEnds.raise(name, offset);
    for (const file of this.checkpoints.offloadedEnds.files) await this.#save(file);
  }

  clearOffloadedEnd(name: string): void {
    this.checkpoints.offloadedEnds.delete(name);
  }

  async saveLogStart(name: string, offset: number): Promise<void> {
    this.setLogStart(name, offset);
    await this.#save(this.checkpoints.logStarts);
  }

  setLogStart(name: string, offset: number): void {
    this.checkpoints.logStarts.set(name, offset);
  }

  /**
   * Saves checkpoints. If the disk is full, reports it and keeps the old files. Any other error takes the
   * folder offline.
   */
  async attempt(what: string, save: () => Promise<void>): Promise<boolean> {
    if (this.#offline !== undefined) return false;
    try {
      await save();
      return true;
    } catch (error) {
      this.handleDiskError(error);
      this.warn(`${what} could not be written and will be retried.`, storageError(error));
      return false;
    }
  }

  /**
   * Rejects if the disk is full; the caller decides what to do. Any other error also takes the folder
   * offline.
   */
  async #save(checkpoint: OffsetCheckpoint): Promise<void> {
    if (this.#offline !== undefined) throw TidemarkError.from(this.#offline);
    try {
      await checkpoint.save();
    } catch (error) {
      this.handleDiskError(error);
      throw error;
    }
  }
}
