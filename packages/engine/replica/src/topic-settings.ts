// A topic's configuration in the form that partitions use. Computed once per change, not per request.

import {
  type AccessMode,
  minInsyncReplicas,
  NO_LIMIT,
  SAME_AS_TOTAL,
  type ThrottledReplicas,
  throttledReplicas,
  type TopicConfig,
} from '@tidemark/config';
import type { CleanupPolicy, LogConfig } from '@tidemark/log';
import type { CompressionType } from '@tidemark/record';

export interface TieringSettings {
  /** `retention.ms` and `retention.bytes`, which apply to the local and the remote records together. */
  readonly retentionMs: number;
  readonly retentionBytes: number;
  /** The longest time that records wait for their upload while there are too few to fill an object. */
  readonly uploadIntervalMs: number;
  /** `file.delete.delay.ms`, for objects. */
  readonly deleteDelayMs: number;
  /** `remote.log.copy.disable` */
  readonly isCopyDisabled: boolean;
}

/**
 * Retention removes whole segments, so a tiered log's segments are made small enough that this many fit into
 * `local.retention.bytes`, unless they would become very small.
 */
const LOCAL_SEGMENTS = 4;
const MIN_LOCAL_SEGMENT_BYTES = 16 * 1024 * 1024;
/**
 * Upper limit of `file.delete.delay.ms` for the local segments of a tiered log. With the default delay, the
 * disks would need room for a minute of writes beyond `local.retention.bytes`.
 */
const MAX_LOCAL_DELETE_DELAY_MS = 1_000;

export interface TopicSettings {
  /** The settings of the log on the local disk. */
  readonly log: LogConfig;
  /** Undefined unless `remote.storage.enable` is true. */
  readonly tiering?: TieringSettings;
  /**
   * Tiering is off with `remote.log.delete.on.disable`, so records that only the store had count as deleted.
   */
  readonly isRemoteDeleted?: boolean;
  readonly accessMode: AccessMode;
  /** What happens to records that no binding matches. */
  readonly unroutable: 'forward' | 'keep' | 'reject';
  /** The topic is compacted, so records without a key are rejected. */
  readonly requiresKeys: boolean;
  /** `max.message.bytes`: maximum size of a batch as sent, in bytes. */
  readonly maxBatchBytes: number;
  /** The compression of the batches that brokers pack for their clients. */
  readonly compression: CompressionType;
  readonly timestampType: 'CreateTime' | 'LogAppendTime';
  /** Maximum difference between a CreateTime and the broker's time, before and after it, in ms. */
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  /** `share.record.ttl.ms`: the age at which records expire for share groups, in ms. Infinity: never. */
  readonly recordTtlMs: number;
  /** `share.retention.groups` */
  readonly retentionGroups: readonly string[];
  /** Returns the number of in-sync replicas required for acks=all, for the given replication factor. */
  readonly minInsyncReplicas: (replicaCount: number) => number;
  /** Replicas whose replication traffic is throttled, on the leader and on the follower. */
  readonly leaderThrottled: ThrottledReplicas;
  readonly followerThrottled: ThrottledReplicas;
}

/** `producerIdExpirationMs` is the broker's `producer.id.expiration.ms`. Topics cannot override it. */
export function topicSettings(config: TopicConfig, producerIdExpirationMs: number): TopicSettings {
  if (!config.get('remote.storage.enable'))
    return untieredSettings(config, producerIdExpirationMs, cleanupPolicyOf(config.get('cleanup.policy')));
  // A tiered topic always uses the policy `delete`, even if the brokers' default has changed to compaction
  // since tiering was enabled.
  const settings = untieredSettings(config, producerIdExpirationMs, 'delete');
  const { retentionMs, retentionBytes, segmentBytes, fileDeleteDelayMs } = settings.log;
  const isCopyDisabled = config.get('remote.log.copy.disable');
  const localLimit = (local: number, total: number): number =>
    isCopyDisabled || local === SAME_AS_TOTAL ? total : Math.min(local, total);
  const localMs = localLimit(config.get('local.retention.ms'), retentionMs);
  const localBytes = localLimit(config.get('local.retention.bytes'), retentionBytes);
  const localSegmentBytes = Math.max(
    Math.ceil(localBytes / LOCAL_SEGMENTS),
    MIN_LOCAL_SEGMENT_BYTES,
    2 * settings.maxBatchBytes,
  );
  return {
    ...settings,
    log: {
      ...settings.log,
      retentionMs: localMs,
      retentionBytes: localBytes,
      maxActiveMs: localMs,
      isOffloaded: !isCopyDisabled,
      fileDeleteDelayMs: Math.min(fileDeleteDelayMs, MAX_LOCAL_DELETE_DELAY_MS),
      segmentBytes: Math.min(segmentBytes, localSegmentBytes),
    },
    tiering: {
      retentionMs,
      retentionBytes,
      isCopyDisabled,
      deleteDelayMs: fileDeleteDelayMs,
      uploadIntervalMs: Math.min(config.get('remote.upload.interval.ms'), localMs),
    },
  };
}

function untieredSettings(
  config: TopicConfig,
  producerIdExpirationMs: number,
  cleanupPolicy: CleanupPolicy,
): TopicSettings {
  // A topic with neither policy keeps all records, as in Kafka.
  const keepsAll = config.get('cleanup.policy').length === 0;
  return {
    log: {
      segmentBytes: config.get('segment.bytes'),
      segmentMs: config.get('segment.ms'),
      segmentIndexBytes: config.get('segment.index.bytes'),
      indexIntervalBytes: config.get('index.interval.bytes'),
      retentionMs: keepsAll ? NO_LIMIT : config.get('retention.ms'),
      retentionBytes: keepsAll ? NO_LIMIT : config.get('retention.bytes'),
      flushPolicy: config.get('flush.policy'),
      flushMessages: config.get('flush.messages'),
      flushMs: config.get('flush.ms'),
      fileDeleteDelayMs: config.get('file.delete.delay.ms'),
      producerIdExpirationMs,
      cleanupPolicy,
      minCleanableDirtyRatio: config.get('min.cleanable.dirty.ratio'),
      deleteRetentionMs: config.get('delete.retention.ms'),
      minCompactionLagMs: config.get('min.compaction.lag.ms'),
      recordIdWindowMs: config.get('record.id.window.ms'),
      maxCompactionLagMs: config.get('max.compaction.lag.ms'),
      messageTimestampType: config.get('message.timestamp.type'),
    },
    isRemoteDeleted: !config.get('remote.storage.enable') && config.get('remote.log.delete.on.disable'),
    accessMode: config.get('access.mode'),
    unroutable: config.get('unroutable.topic.name') === '' ? config.get('unroutable.policy') : 'forward',
    requiresKeys: cleanupPolicy !== 'delete',
    maxBatchBytes: config.get('max.message.bytes'),
    compression: compressionOf(config),
    timestampType: config.get('message.timestamp.type'),
    timestampBeforeMaxMs: config.get('message.timestamp.before.max.ms'),
    timestampAfterMaxMs: config.get('message.timestamp.after.max.ms'),
    recordTtlMs: config.get('share.record.ttl.ms'),
    retentionGroups: config.get('share.retention.groups'),
    minInsyncReplicas: (replicaCount) => minInsyncReplicas(config, replicaCount),
    leaderThrottled: throttledReplicas(config.get('leader.replication.throttled.replicas')),
    followerThrottled: throttledReplicas(config.get('follower.replication.throttled.replicas')),
  };
}

function cleanupPolicyOf(policies: readonly string[]): CleanupPolicy {
  if (!policies.includes('compact')) return 'delete';
  return policies.includes('delete') ? 'compact,delete' : 'compact';
}

function compressionOf(config: TopicConfig): CompressionType {
  const type = config.get('compression.type');
  return type === 'producer' || type === 'uncompressed' ? 'none' : type;
}
