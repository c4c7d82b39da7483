// What a log shares with the other logs of its directory: the disk, caches, limits and checkpoints.

import { type BufferPool, type Clock, type Disk, type Failure, failure, type Prng } from '@tidemark/core';
import type { Codecs } from '@tidemark/record';
import type { CleanerSettings } from './compaction/cleaner-settings.ts';
import type { DiskSpace } from './disk/disk-space.ts';
import type { OpenFiles } from './disk/open-files.ts';
import type { SegmentIndexes } from './indexes/segment-indexes.ts';
import type { Journal } from './journal/journal.ts';
import type { BatchWorker } from './offload/batch-worker.ts';
import type { EventLoopBudget } from './offload/event-loop-budget.ts';
import type { ProducerBudget } from './producer/producer-budget.ts';
import type { TailCacheBudget } from './read/tail-cache.ts';
import type { SearchIndexCache } from './search/search-index-cache.ts';
import type { Segment } from './segment/segment.ts';

/** Limits for data in memory that is not written yet. */
export interface WriteLimits {
  /** Approximate maximum size of a gathered write. */
  readonly maxWriteBytes: number;
  /** Appends to a partition are rejected while it has this many pending bytes. */
  readonly maxPartitionPendingBytes: number;
  /** Appends to all partitions are rejected while the folder has this many pending bytes. */
  readonly maxLogDirPendingBytes: number;
}

export interface IndexCache {
  /** Loads the indexes of an inactive segment from memory or its files, or rebuilds them from the log. */
  load(segment: Segment, endOffset: number): Promise<SegmentIndexes>;
  /**
   * Call this when the segment was removed or keeps its indexes in memory from now on. Once it resolves, no
   * index file of the segment will be written.
   */
  retire(segment: Segment): Promise<void>;
}

export interface LogContext {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly codecs: Codecs | undefined;
  readonly buffers: BufferPool;
  readonly batchWorker: BatchWorker | undefined;
  readonly space: DiskSpace;
  readonly journal: Journal;
  /** Name of the only log that accepts appends while the space is exhausted. It never uses the journal. */
  readonly urgentPartition: string | undefined;
  readonly files: OpenFiles;
  readonly indexes: IndexCache;
  readonly searchIndexes: SearchIndexCache;
  readonly tailBudget: TailCacheBudget;
  readonly limits: WriteLimits;
  /**
   * A checkpoint saves the indexes, epochs and producer state of a log once it has grown by this many bytes.
   * See `LogDirSettings`.
   */
  readonly checkpointBytes: number;
  readonly maxProducerIds: number;
  readonly producerBudget: ProducerBudget;
  /** Limits the batches that all searches by time decompress in one turn. */
  readonly lookupBudget: EventLoopBudget;
  readonly verifyReads: boolean;
  readonly cleaner: CleanerSettings;
  /** Unwritten bytes of all partitions. */
  pendingBytes: number;
  /** The owner is about to close the folder, so a running cleaning stops early. */
  readonly isStopping: boolean;
  /** Set permanently once a write or sync has failed. Nothing is written or synced afterwards. */
  readonly offline: Failure | undefined;
  goOffline(cause: unknown): void;
  warn(message: string, cause?: unknown): void;
  /**
   * Decides what a failed disk operation means for the folder. `full`: the folder continues and the caller
   * must revert its operation. `offline`: the folder goes offline, if it is not yet. Rethrows errors that do
   * not come from the disk, because they are bugs.
   */
  handleDiskError(error: unknown): 'full' | 'offline';
  /**
   * Durably lowers the checkpoints before a truncation: nothing at or above `offset` counts as synced, and
   * nothing at or above `end` as committed.
   */
  lowerRecoveryPoint(name: string, offset: number, end: number): Promise<void>;
  /** Records up to where the partition is synced and indexed. Persisted with the next checkpoint. */
  raiseRecoveryPoint(name: string, offset: number): void;
  /** Records up to where the partition is synced. Persisted with the next checkpoint. */
  raiseFlushedOffset(name: string, offset: number): void;
  /** The recovery point of the partition in the synced checkpoint file. */
  durableRecoveryPoint(name: string): Promise<number>;
  /** The first offset that was never cleaned; undefined if the log was never cleaned. */
  firstDirtyOffset(name: string): number | undefined;
  saveFirstDirtyOffset(name: string, offset: number): Promise<void>;
  /**
   * The offset up to which the log was compacted by passes that had to keep certain records
   * (`CleanableRange.held`). It can be above the first dirty offset. 0 if there was no such pass.
   */
  compactedEnd(name: string): number;
  raiseCompactedEnd(name: string, offset: number): Promise<void>;
  /**
   * The offset below which a gap can stand for records that are only in tiered storage. See
   * `LogThinning.offloadedEnd`.
   */
  offloadedEnd(name: string): number;
  raiseOffloadedEnd(name: string, offset: number): Promise<void>;
  /** Resets the log's `offloadedEnd` to 0. The change is persisted with the next checkpoint. */
  clearOffloadedEnd(name: string): void;
  /**
   * Durably saves the partition's log start offset. Rejects if the disk is full; the next successful
   * checkpoint then includes it.
   */
  saveLogStart(name: string, offset: number): Promise<void>;
  /** Sets the partition's log start offset in memory. It is persisted with the next checkpoint. */
  setLogStart(name: string, offset: number): void;
}

/** The error for operations on a closed log. */
export const logClosedFailure = (name: string): Failure =>
  failure('UNKNOWN_TOPIC_OR_PARTITION', `The log ${name} is closed.`);

/**
 * Whether the log folder has failed. This is a function, so that TypeScript does not assume that the result
 * of an earlier check still holds after an await.
 */
export function isOffline(context: LogContext): boolean {
  return context.offline !== undefined;
}
