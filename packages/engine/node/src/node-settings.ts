// The settings of a node's parts: constants, and values that are derived from its configuration. Tests and
// the simulator replace some of them, so that a few seconds include segment rolls, snapshots and elections.

import {
  brokerConfigWith,
  producerStateBytes,
  replicationThrottleRates,
  topicConfigOf,
  type BrokerConfig,
} from '@tidemark/config';
import { effectiveConfig, isRepairing, type MetadataImage } from '@tidemark/controller';
import { METADATA_VERSION_LEVEL, type BrokerId, type NodeId } from '@tidemark/core';
import type { LogDirSettings, LogConfig } from '@tidemark/log';
import { type BrokerLifecycleOptions, metadataLogConfig, type MetadataNodeOptions } from '@tidemark/quorum';
import { defaultRaftLimits } from '@tidemark/raft';
import { type ReplicaManagerOptions, topicSettings, type TopicSettings } from '@tidemark/replica';
import { bufferSizes } from './buffer-sizes.ts';
import { featureSettings, type FeatureSettings } from './features/broker-features.ts';

export interface NodeSettings extends FeatureSettings {
  readonly config: BrokerConfig;
  /** Memory and cleaner of the log directory. */
  readonly folder: Omit<LogDirSettings, 'codecs'>;
  readonly metadataLog: LogConfig;
  readonly metadata: Pick<
    MetadataNodeOptions,
    | 'limits'
    | 'maxWaitingCommands'
    | 'preferredLeader'
    | 'retryBackoffMs'
    | 'saveAfterMs'
    | 'sessionTimeoutMs'
    | 'snapshotEveryBytes'
    | 'snapshotEveryMs'
    | 'timing'
  >;
  readonly lifecycle: Pick<
    BrokerLifecycleOptions,
    'heartbeatIntervalMs' | 'requestTimeoutMs' | 'retryBackoffMs' | 'sessionTimeoutMs'
  >;
  readonly replicas: Pick<
    ReplicaManagerOptions,
    'coordinatorLogs' | 'intervals' | 'limits' | 'replication' | 'settings' | 'throttle'
  >;
  /** `disk.hang.timeout.ms` */
  readonly diskHangTimeoutMs: number;
  /** `controlled.shutdown.timeout.ms`; undefined if `controlled.shutdown.enable` is false. */
  readonly controlledShutdownMs: number | undefined;
  /**
   * The highest level of `metadata.version` that the node supports. A cluster that it founds starts there.
   */
  readonly highestLevel: number;
}

/** Number of leader heartbeats in one election timeout. */
const HEARTBEATS = 5;
/**
 * Disk space that other programs cannot take. Half of it is for commits on a full disk. The other half lets
 * the node start, which writes up to 4 MiB to the metadata store and needs another 1 MiB to be free.
 */
const RESERVE_BYTES = 12 * 1024 * 1024;
/**
 * A week covers the repair of a machine. A replica that returns later only has to copy its partition again.
 */
const PURGE_WAIT_MS = 7 * 86_400_000;

/** `heapBytes` is the limit of the heap. Without it, the caches have their full size. */
export function nodeSettings(config: BrokerConfig, heapBytes = Infinity): NodeSettings {
  const { windowBytes, ...caches } = bufferSizes(config, heapBytes);
  const electionTimeoutMs = config.get('controller.quorum.election.timeout.ms');
  const requestTimeoutMs = config.get('controller.quorum.request.timeout.ms');
  const retryBackoffMs = config.get('controller.quorum.retry.backoff.ms');
  const sessionTimeoutMs = config.get('broker.session.timeout.ms');
  const preferred = config.get('controller.quorum.preferred.leader');
  // The two cleaners can run at the same time. The logs of the internal topics are short.
  const dedupeBytes = config.get('log.cleaner.dedupe.buffer.size');
  const internalDedupeBytes = Math.floor(dedupeBytes / 8);
  return {
    config,
    folder: {
      reserveBytes: RESERVE_BYTES,
      producerBytes: producerStateBytes(config),
      ...caches,
      cleaner: {
        dedupeBufferBytes: dedupeBytes - internalDedupeBytes,
        ioBytesPerSecond: config.get('log.cleaner.io.max.bytes.per.second'),
      },
    },
    metadataLog: {
      ...metadataLogConfig,
      segmentBytes: config.get('metadata.log.segment.bytes'),
      retentionBytes: config.get('metadata.max.retention.bytes'),
      retentionMs: config.get('metadata.max.retention.ms'),
    },
    metadata: {
      timing: {
        electionTimeoutMs,
        heartbeatIntervalMs: Math.max(1, Math.floor(electionTimeoutMs / HEARTBEATS)),
        checkQuorumMs: config.get('controller.quorum.fetch.timeout.ms'),
        lingerMs: config.get('controller.quorum.append.linger.ms'),
      },
      limits: defaultRaftLimits,
      preferredLeader: preferred < 0 ? undefined : (preferred as NodeId),
      sessionTimeoutMs,
      maxWaitingCommands: 1_000,
      retryBackoffMs,
      saveAfterMs: 200,
      snapshotEveryBytes: config.get('metadata.log.max.record.bytes.between.snapshots'),
      snapshotEveryMs: config.get('metadata.log.max.snapshot.interval.ms'),
    },
    lifecycle: {
      heartbeatIntervalMs: config.get('broker.heartbeat.interval.ms'),
      sessionTimeoutMs,
      requestTimeoutMs,
      retryBackoffMs,
    },
    replicas: {
      replication: {
        lagTimeMaxMs: config.get('replica.lag.time.max.ms'),
        fetchMaxBytes: config.get('replica.fetch.max.bytes'),
        responseMaxBytes: config.get('replica.fetch.response.max.bytes'),
        windowBytes,
        keepAliveMs: config.get('replica.fetch.wait.max.ms'),
        backoffMs: config.get('replica.fetch.backoff.ms'),
        purgeWaitMs: PURGE_WAIT_MS,
        readsFromLeaderOnly:
          config.get('replica.selector.class') === 'org.apache.kafka.common.replica.LeaderSelector',
        requestTimeoutMs,
      },
      limits: {
        maxFetchBytes: config.get('fetch.max.bytes'),
        maxInflatedBatchBytes: config.get('max.inflated.batch.bytes'),
        maxBatchesPerPartition: 10_000,
        maxWaitingFetches: 10_000,
        maxPartitionsPerStream: 10_000,
      },
      coordinatorLogs: { dedupeBufferBytes: internalDedupeBytes },
      intervals: {
        retentionMs: config.get('log.retention.check.interval.ms'),
        cleanMs: config.get('log.cleaner.enable')
          ? (image) => effectiveConfig(image, config).get('log.cleaner.backoff.ms')
          : Infinity,
        checkpointMs: config.get('log.flush.offset.checkpoint.interval.ms'),
        highWatermarkMs: config.get('replica.high.watermark.checkpoint.interval.ms'),
      },
      settings: (image, topic) => topicSettingsIn(image, config, topic),
      throttle: (image) => replicationThrottleRates(effectiveConfig(image, config), isRepairing(image)),
    },
    ...featureSettings(config),
    diskHangTimeoutMs: config.get('disk.hang.timeout.ms'),
    controlledShutdownMs: config.get('controlled.shutdown.enable')
      ? config.get('controlled.shutdown.timeout.ms')
      : undefined,
    highestLevel: METADATA_VERSION_LEVEL,
  };
}

type NodePart = 'folder' | keyof FeatureSettings;

/** The values that a test uses instead of a node's own, such as `{ folder: { tailBytes: 0 } }`. */
export type NodeConstants = { readonly [Part in NodePart]?: Partial<NodeSettings[Part]> };

export function withConstants(settings: NodeSettings, constants: NodeConstants = {}): NodeSettings {
  const parts = Object.keys(constants) as NodePart[];
  return {
    ...settings,
    ...Object.fromEntries(parts.map((part) => [part, { ...settings[part], ...constants[part] }])),
  };
}

function topicSettingsIn(image: MetadataImage, config: BrokerConfig, topic: string): TopicSettings {
  const broker = effectiveConfig(image, config);
  const overrides = image.topicConfigs(topic);
  const settings = topicSettings(topicConfigOf(broker, overrides), broker.get('producer.id.expiration.ms'));
  if (settings.requiresKeys || settings.tiering !== undefined || overrides.has('cleanup.policy'))
    return settings;
  // Compaction may only be paused because another broker lacks it. It removes records without a key when it
  // resumes, so they are still rejected.
  const self = config.get('node.id') as BrokerId;
  const own = brokerConfigWith(config, image.brokerConfigs(''), image.brokerConfigs(self));
  return { ...settings, requiresKeys: own.get('log.cleanup.policy').includes('compact') };
}
