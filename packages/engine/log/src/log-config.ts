// Configuration of a partition's log, with Kafka's defaults (TopicConfig and LogConfig). Contract: a plain
// value. `PartitionLog.updateConfig` accepts a new one at any time and applies it from the next append on.

import { NO_LIMIT } from '@tidemark/config';

/** Disabled limits are `NO_LIMIT`, never -1 or a large number. */
export interface LogConfig {
  /** `segment.bytes`: maximum size of a segment. A batch that would exceed it starts a new one. */
  readonly segmentBytes: number;
  /**
   * `segment.ms`: maximum difference between the timestamps of the first batch and a new one. A later batch
   * starts a new segment.
   */
  readonly segmentMs: number;
  /**
   * `segment.index.bytes`: maximum size of the offset index and of the time index. A full index starts a new
   * segment.
   */
  readonly segmentIndexBytes: number;
  /** `index.interval.bytes`: approximate number of log bytes per index entry. */
  readonly indexIntervalBytes: number;
  /** `retention.ms`. */
  readonly retentionMs: number;
  /** `retention.bytes`. */
  readonly retentionBytes: number;
  /**
   * Retention rolls the active segment once it is older than this, in ms. Otherwise occasional appends could
   * keep its old records from expiring. Default: no limit.
   */
  readonly maxActiveMs?: number | undefined;
  /**
   * Whether records that retention removes stay readable in tiered storage. If so, record timestamps after a
   * segment's last write do not delay its removal. Default: false.
   */
  readonly isOffloaded?: boolean | undefined;
  /** `ack`: data counts as persisted once it is synced. `os`: once it is in the page cache, as in Kafka. */
  readonly flushPolicy: 'ack' | 'os';
  /** `flush.messages`, with `os`: sync in the background after this many records. */
  readonly flushMessages: number;
  /** `flush.ms`, with `os`: sync in the background when data has waited this long. */
  readonly flushMs: number;
  /** `file.delete.delay.ms`: delay between renaming a file to `.deleted` and removing it. */
  readonly fileDeleteDelayMs: number;
  /** `producer.id.expiration.ms`: how long an inactive producer id is remembered. */
  readonly producerIdExpirationMs: number;
  /** `cleanup.policy`. Default: `delete`. */
  readonly cleanupPolicy?: CleanupPolicy | undefined;
  /**
   * `min.cleanable.dirty.ratio`: fraction of the log that must be dirty before it is cleaned. Default: 0.5.
   */
  readonly minCleanableDirtyRatio?: number | undefined;
  /** `delete.retention.ms`: how long a tombstone is kept after its first cleaning. Default: one day. */
  readonly deleteRetentionMs?: number | undefined;
  /** `min.compaction.lag.ms`: younger records are not cleaned. Default: 0. */
  readonly minCompactionLagMs?: number | undefined;
  /** `record.id.window.ms`: records with IDs are not compacted for this long. Default: 0. */
  readonly recordIdWindowMs?: number;
  /**
   * `max.compaction.lag.ms`: a log with older dirty records is cleaned regardless of the ratio. Default: no
   * limit.
   */
  readonly maxCompactionLagMs?: number | undefined;
  /** `message.timestamp.type`. Default: `CreateTime`. */
  readonly messageTimestampType?: 'CreateTime' | 'LogAppendTime' | undefined;
}

export type CleanupPolicy = 'delete' | 'compact' | 'compact,delete';

export const isCompacted = ({ cleanupPolicy }: LogConfig): boolean =>
  cleanupPolicy === 'compact' || cleanupPolicy === 'compact,delete';

/** Whether retention by time and size applies. */
export const hasRetention = ({ cleanupPolicy }: LogConfig): boolean => cleanupPolicy !== 'compact';

/**
 * Segments of a compacted log roll early enough to be cleaned within `max.compaction.lag.ms`, as in Kafka.
 */
export function maxSegmentMs(config: LogConfig): number {
  return isCompacted(config)
    ? Math.min(config.segmentMs, config.maxCompactionLagMs ?? NO_LIMIT)
    : config.segmentMs;
}

export const defaultLogConfig: LogConfig = {
  segmentBytes: 1024 * 1024 * 1024,
  segmentMs: 7 * 24 * 60 * 60 * 1000,
  segmentIndexBytes: 10 * 1024 * 1024,
  indexIntervalBytes: 4096,
  retentionMs: 7 * 24 * 60 * 60 * 1000,
  retentionBytes: NO_LIMIT,
  flushPolicy: 'ack',
  flushMessages: NO_LIMIT,
  flushMs: NO_LIMIT,
  fileDeleteDelayMs: 60_000,
  producerIdExpirationMs: 24 * 60 * 60 * 1000,
};

/** Maximum size of a batch for appends. Recovery treats a larger length on disk as corrupt. */
export const MAX_BATCH_BYTES = 128 * 1024 * 1024;
