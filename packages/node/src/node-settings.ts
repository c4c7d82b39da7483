// The settings of a node's parts, derived from its configuration. The simulator replaces some of them with values below the limits of the
// configuration, so that a few seconds include segment rolls, snapshots and elections.

import {
  brokerConfigWith,
  groupConfigOf,
  replicationThrottleRates,
  topicConfigOf,
  type BrokerConfig,
} from '@tidemark/config';
import type { MetadataImage } from '@tidemark/controller';
import {
  defaultCoordinatorLimits,
  type CoordinatorLimits,
  type GroupCoordinatorOptions,
  shareGroupSettings,
  type ShareGroupSettings,
  type SharePartitionsOptions,
  type ShareStateCoordinatorOptions,
  type ScheduleCoordinatorOptions,
  type TransactionCoordinatorOptions,
} from '@tidemark/coordinators';
import type { BrokerId, NodeId } from '@tidemark/core';
import { defaultGroupSettings, type GroupSettings } from '@tidemark/group';
import type { FolderSettings, LogConfig } from '@tidemark/log';
import { PAGE_BATCHES } from '@tidemark/queue';
import { type BrokerLifecycleOptions, metadataLogConfig, type MetadataNodeOptions } from '@tidemark/quorum';
import { defaultRaftLimits } from '@tidemark/raft';
import { type ReplicaManagerOptions, topicSettings } from '@tidemark/replica';

export interface NodeSettings {
  readonly config: BrokerConfig;
  /** Memory and cleaner of the log directory. */
  readonly folder: Omit<FolderSettings, 'codecs'>;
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
    'intervals' | 'limits' | 'replication' | 'settings' | 'throttle'
  >;
  readonly groups: Pick<GroupCoordinatorOptions, 'limits' | 'retentionCheckMs' | 'settings'>;
  readonly transactions: Pick<
    TransactionCoordinatorOptions,
    'commitTimeout' | 'expirationCheckMs' | 'limits' | 'settings'
  >;
  readonly shares: Pick<ShareStateCoordinatorOptions, 'commitTimeout' | 'limits' | 'pageBatches'> &
    Pick<SharePartitionsOptions, 'maxWaitingFetches' | 'writeTimeoutMs'> & {
      /** The settings of a share group under the given image. */
      readonly settings: (image: MetadataImage, groupId: string) => ShareGroupSettings;
    };
  readonly schedules: Pick<ScheduleCoordinatorOptions, 'commitTimeout' | 'limits' | 'settings'>;
  /** `disk.hang.timeout.ms` */
  readonly diskHangTimeoutMs: number;
  /** `controlled.shutdown.timeout.ms`; undefined if `controlled.shutdown.enable` is false. */
  readonly controlledShutdownMs: number | undefined;
}

const MIB = 1024 * 1024;
/** Number of leader heartbeats in one election timeout. */
const HEARTBEATS = 5;

export function nodeSettings(config: BrokerConfig): NodeSettings {
  const electionTimeoutMs = config.get('controller.quorum.election.timeout.ms');
  const requestTimeoutMs = config.get('controller.quorum.request.timeout.ms');
  const retryBackoffMs = config.get('controller.quorum.retry.backoff.ms');
  const sessionTimeoutMs = config.get('broker.session.timeout.ms');
  const preferred = config.get('controller.quorum.preferred.leader');
  const coordinatorLimits = {
    ...defaultCoordinatorLimits,
    appendLingerMs: config.get('group.coordinator.append.linger.ms'),
  };
  return {
    config,
    folder: {
      tailBytes: config.get('log.tail.bytes'),
      indexCacheBytes: config.get('log.index.cache.bytes'),
      searchIndexCacheBytes: config.get('log.search.cache.bytes'),
      cleaner: {
        dedupeBufferBytes: config.get('log.cleaner.dedupe.buffer.size'),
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
        windowBytes: config.get('replica.fetch.window.bytes'),
        keepAliveMs: config.get('replica.fetch.wait.max.ms'),
        backoffMs: config.get('replica.fetch.backoff.ms'),
        purgeWaitMs: config.get('log.cleaner.replica.wait.ms'),
        requestTimeoutMs,
      },
      limits: {
        maxRequestBytes: config.get('queued.max.request.bytes'),
        maxResponseBytes: config.get('queued.max.response.bytes'),
        maxFetchBytes: config.get('fetch.max.bytes'),
        maxInflatedBatchBytes: config.get('max.inflated.batch.bytes'),
        maxBatchesPerPartition: 10_000,
        maxWaitingFetches: 10_000,
        maxQueuedForMemory: 10_000,
        maxPartitionsPerStream: 10_000,
      },
      intervals: {
        retentionMs: config.get('log.retention.check.interval.ms'),
        cleanMs: config.get('log.cleaner.enable')
          ? (image) => brokerConfigIn(image, config).get('log.cleaner.backoff.ms')
          : Infinity,
        checkpointMs: config.get('log.flush.offset.checkpoint.interval.ms'),
        highWatermarkMs: config.get('replica.high.watermark.checkpoint.interval.ms'),
      },
      settings: (image, topic) => {
        const broker = brokerConfigIn(image, config);
        const topicConfig = topicConfigOf(broker, image.topicConfigs(topic));
        return topicSettings(topicConfig, broker.get('producer.id.expiration.ms'));
      },
      throttle: (image) => replicationThrottleRates(brokerConfigIn(image, config)),
    },
    groups: {
      settings: groupSettings(config),
      limits: coordinatorLimits,
      retentionCheckMs: config.get('offsets.retention.check.interval.ms'),
    },
    ...coordinatorSettings(config, coordinatorLimits),
    diskHangTimeoutMs: config.get('disk.hang.timeout.ms'),
    controlledShutdownMs: config.get('controlled.shutdown.enable')
      ? config.get('controlled.shutdown.timeout.ms')
      : undefined,
  };
}

function coordinatorSettings(
  config: BrokerConfig,
  limits: CoordinatorLimits,
): Pick<NodeSettings, 'schedules' | 'shares' | 'transactions'> {
  return {
    transactions: transactionSettings(config, limits),
    shares: shareSettings(config, limits),
    schedules: scheduleSettings(config, limits),
  };
}

function scheduleSettings(config: BrokerConfig, limits: CoordinatorLimits): NodeSettings['schedules'] {
  const commitTimeout = 'offsets.commit.timeout.ms';
  return {
    settings: {
      aheadMs: 20,
      maxDeliveryBytes: MIB / 4,
      maxDeliveryRecords: 1_000,
      maxRecurringPerUser: config.get('schedules.max.recurring.per.user'),
    },
    limits,
    commitTimeout: { ms: config.get(commitTimeout), setting: commitTimeout },
  };
}

function transactionSettings(config: BrokerConfig, limits: CoordinatorLimits): NodeSettings['transactions'] {
  const commitTimeout = 'offsets.commit.timeout.ms';
  return {
    settings: {
      maxTimeoutMs: config.get('transaction.max.timeout.ms'),
      canPrepare: config.get('transaction.two.phase.commit.enable'),
      preparedMaxAgeMs: config.get('transaction.prepared.max.age.ms'),
      expirationMs: config.get('transactional.id.expiration.ms'),
      maxRecordsPerWrite: 1_000,
    },
    limits,
    commitTimeout: { ms: config.get(commitTimeout), setting: commitTimeout },
    expirationCheckMs: config.get('transaction.remove.expired.transaction.cleanup.interval.ms'),
  };
}

function shareSettings(config: BrokerConfig, limits: CoordinatorLimits): NodeSettings['shares'] {
  const writeTimeout = 'share.coordinator.write.timeout.ms';
  const [paged, unpaged] = [
    new WeakMap<object, ShareGroupSettings>(),
    new WeakMap<object, ShareGroupSettings>(),
  ];
  return {
    settings: (image, groupId) => {
      const overrides = image.groupConfigs(groupId);
      const hasPages = image.allows('shareStatePages');
      const known = hasPages ? paged : unpaged;
      const before = known.get(overrides);
      if (before !== undefined) return before;
      const settings = shareGroupSettings(groupConfigOf(config, overrides), hasPages);
      known.set(overrides, settings);
      return settings;
    },
    limits,
    commitTimeout: { ms: config.get(writeTimeout), setting: writeTimeout },
    writeTimeoutMs: config.get(writeTimeout),
    maxWaitingFetches: 10_000,
    pageBatches: PAGE_BATCHES,
  };
}

/** The configuration of this broker with the dynamic settings in the metadata. */
function brokerConfigIn(image: MetadataImage, config: BrokerConfig): BrokerConfig {
  const self = config.get('node.id') as BrokerId;
  return brokerConfigWith(config, image.brokerConfigs(''), image.brokerConfigs(self));
}

function groupSettings(config: BrokerConfig): GroupSettings {
  return {
    ...defaultGroupSettings,
    minSessionTimeoutMs: config.get('group.min.session.timeout.ms'),
    maxSessionTimeoutMs: config.get('group.max.session.timeout.ms'),
    initialRebalanceDelayMs: config.get('group.initial.rebalance.delay.ms'),
    maxSize: config.get('group.max.size'),
    maxShareGroups: config.get('group.share.max.groups.per.partition'),
    offsetMetadataMaxBytes: config.get('offset.metadata.max.bytes'),
    offsetsRetentionMs: config.get('offsets.retention.minutes') * 60_000,
    commitTimeoutMs: config.get('offsets.commit.timeout.ms'),
    consumer: {
      sessionTimeoutMs: config.get('group.consumer.session.timeout.ms'),
      heartbeatIntervalMs: config.get('group.consumer.heartbeat.interval.ms'),
      maxSize: config.get('group.consumer.max.size'),
      migrationPolicy: config.get('group.consumer.migration.policy'),
    },
    share: {
      sessionTimeoutMs: config.get('group.share.session.timeout.ms'),
      heartbeatIntervalMs: config.get('group.share.heartbeat.interval.ms'),
      maxSize: config.get('group.share.max.size'),
    },
  };
}
