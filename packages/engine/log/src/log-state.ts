// The state that the parts of one log share. Contract: logStart <= flushed <= written <= next and synced <=
// flushed, where written is the log end offset for readers and next is the offset of the next append.

import type { Offset, TopicId } from '@tidemark/core';
import type { PurgeTracker } from './compaction/purge-tracker.ts';
import type { LogConfig } from './log-config.ts';
import type { ProducerState } from './producer/producer-state.ts';
import type { StartProducersFile } from './producer/start-producers.ts';
import type { TailCache } from './read/tail-cache.ts';
import type { LeaderEpochCache } from './recovery/leader-epoch-cache.ts';
import type { ManifestFile } from './recovery/manifest.ts';
import type { SegmentList } from './segment/segment-list.ts';

/** A batch that failed its checks in two reads from the disk. */
export interface LogDamage {
  /** A read of this offset fails. */
  readonly offset: number;
  /** Names the file, the position and the fault. */
  readonly message: string;
}

export interface LogState {
  readonly name: string;
  readonly topicId: TopicId;
  readonly directory: string;
  config: LogConfig;
  readonly segments: SegmentList;
  logStartOffset: number;
  /** Records below this offset do not reappear after a crash. At most `logStartOffset`. */
  durableStartOffset: number;
  nextOffset: number;
  writtenOffset: number;
  /** Records below this offset survive a power failure, in the segments or in the journal. */
  flushedOffset: number;
  /** Records below this offset are synced in the segments. The log's other files may only rely on these. */
  syncedOffset: number;
  readonly epochs: LeaderEpochCache;
  readonly producers: ProducerState;
  readonly startProducers: StartProducersFile;
  readonly manifest: ManifestFile;
  readonly tail: TailCache;
  readonly purges: PurgeTracker;
  /** The first damage that the reader has found. */
  damage: LogDamage | undefined;
  /**
   * Set when recovery, compaction or a lookup has found an invalid batch. Cleared when `LogReader.verify`
   * starts to check the log.
   */
  isDamageSuspected: boolean;
  /** Incremented by every truncation, swap of cleaned segments and close, so that concurrent reads notice. */
  truncations: number;
  /**
   * Set while the files are being truncated. Data read in the meantime may be inconsistent. Settles when the
   * truncation has ended.
   */
  truncation: Promise<void> | undefined;
  /** The log is closed and no longer uses its files. The folder may contain another log of the same name. */
  isReleased: boolean;
  /** Files were created in the directory since it was last synced. */
  isDirectoryDirty: boolean;
}

/** See `PartitionLog.lastStableOffset`. */
export function lastStableOffset({ producers, logStartOffset }: LogState, highWatermark: Offset): Offset {
  const first = producers.firstUnstableOffset(highWatermark);
  return first >= highWatermark ? highWatermark : (Math.max(first, logStartOffset) as Offset);
}
