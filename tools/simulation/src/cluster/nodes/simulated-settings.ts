// The settings of a simulated node: those of a server, but with shorter times and smaller sizes than the
// configuration allows.

import {
  type BrokerConfig,
  brokerConfigs,
  describeProblems,
  NO_LIMIT,
  resolveConfig,
} from '@tidemark/config';
import type { MetadataImage } from '@tidemark/controller';
import { isInternalTopic, type TopicName } from '@tidemark/core';
import type { JournalLimits, LogConfig } from '@tidemark/log';
import { nodeSettings, withConstants, type NodeSettings } from '@tidemark/node';
import { topicSettings, type TopicSettings } from '@tidemark/replica';
import { STUCK_JOB_GROUP, STUCK_JOB_LIMITS } from '../../clients/stuck-job-group.ts';
import { TIERED_TOPIC, tieringIntervals } from '../../tiering/tiering-options.ts';
import { JOB_TOPIC, JOB_GROUP, SCHEDULE_TOPIC_PREFIX } from '../checkers/client-history.ts';
import { CLOCK_JUMP_TOPICS } from '../faults/clock-jump-trial.ts';
import { SLOW_LINK_TOPIC } from '../faults/slow-link-trial.ts';
import { cleanupConfig, cleanupIntervals } from '../loads/cleanup-load.ts';
import { outageExpiry, outageLogConfig } from '../loads/outage-load.ts';
import type { ClusterVariant } from './production-variant.ts';
import { rackOfNode } from './racks.ts';
import type { NodeEnv } from './simulated-node.ts';
import { withSmallReserve } from './small-reserve.ts';

export const DISK_HANG_TIMEOUT_MS = 800;
/** Checkpoints save the files of a log always, sometimes, or only after a roll. */
const CHECKPOINT_BYTES = [0, 300, 64 * 1024];
/** The journal takes nearly all writes and is soon full, takes some of them, or is as rare as in a server. */
const JOURNALS: readonly JournalLimits[] = [
  { capacityBytes: 32 * 1024, maxEntryBytes: 4096, fewLogs: 0, writesBeforeCreation: 0 },
  { capacityBytes: 128 * 1024, maxEntryBytes: 600, fewLogs: 1, writesBeforeCreation: 5 },
  { capacityBytes: 128 * 1024, maxEntryBytes: 4096, fewLogs: 0, writesBeforeCreation: 0 },
  { capacityBytes: 1024 * 1024, maxEntryBytes: 256 * 1024, fewLogs: 8, writesBeforeCreation: 500 },
];
const REQUEST_TIMEOUT_MS = 500;
const RETRY_BACKOFF_MS = 30;
const PRODUCER_ID_EXPIRATION_MS = 86_400_000;

export function simulatedSettings(env: NodeEnv, variant: ClusterVariant): NodeSettings {
  const maxWaitingRecords = variant.later?.maxWaiting;
  const usual = withConstants(withSmallReserve(nodeSettings(configOf(env, variant))), {
    ...(maxWaitingRecords !== undefined && { schedules: { maxWaitingRecords } }),
    ...variant.constants,
  });
  if (variant.hasDefaultTimeouts === true) return usual;
  const expiry = variant.hasOutages ? outageExpiry : undefined;
  return {
    ...usual,
    // With a small cache, batches are evicted while they are in use, and readers get pooled buffers from the
    // disk.
    folder: {
      ...usual.folder,
      checkpointBytes: CHECKPOINT_BYTES[(env.self.nodeId + env.incarnation) % CHECKPOINT_BYTES.length],
      journal: usual.folder.journal ?? JOURNALS[(env.self.nodeId + env.incarnation) % JOURNALS.length],
      tailBytes: (env.self.nodeId + env.incarnation) % 2 === 0 ? 2_000 : usual.folder.tailBytes,
    },
    metadataLog: variant.log,
    metadata: {
      ...usual.metadata,
      timing: env.timing,
      limits: variant.limits,
      sessionTimeoutMs: variant.sessionTimeoutMs,
      retryBackoffMs: RETRY_BACKOFF_MS,
      saveAfterMs: variant.saveAfterMs,
      snapshotEveryBytes: variant.snapshotEveryBytes,
      snapshotEveryMs: 0,
    },
    lifecycle: {
      heartbeatIntervalMs: 0.3 * variant.sessionTimeoutMs,
      sessionTimeoutMs: variant.sessionTimeoutMs,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      retryBackoffMs: RETRY_BACKOFF_MS,
    },
    replicas: {
      replication: { ...variant.replication, requestTimeoutMs: REQUEST_TIMEOUT_MS },
      limits: {
        maxFetchBytes: 256 * 1024,
        maxInflatedBatchBytes: 64 * 1024,
        maxBatchesPerPartition: 100,
        maxWaitingFetches: 1_000,
        maxPartitionsPerStream: 100,
      },
      intervals: {
        ...(variant.hasCleanup ? cleanupIntervals : { retentionMs: 60_000, cleanMs: NO_LIMIT }),
        checkpointMs: 700,
        highWatermarkMs: variant.highWatermarkMs,
      },
      coordinatorLogs: { slackBytes: 2_048, checkMs: 100, revisitMs: 1_000 },
      settings: (image, topic) => topicSettingsOf(variant, usual, image, topic),
      throttle: () => ({ leaderBytesPerSecond: Infinity, followerBytesPerSecond: Infinity }),
    },
    groups: {
      settings: {
        ...usual.groups.settings,
        minSessionTimeoutMs: 1,
        // As short as those of the clients with the classic protocol.
        consumer: { ...usual.groups.settings.consumer, sessionTimeoutMs: 2_000, heartbeatIntervalMs: 300 },
        share: { ...usual.groups.settings.share, sessionTimeoutMs: 2_000, heartbeatIntervalMs: 300 },
        initialRebalanceDelayMs: 30,
        commitTimeoutMs: 400,
        newMemberJoinTimeoutMs: 2_000,
        offsetsRetentionMs: expiry?.afterMs ?? usual.groups.settings.offsetsRetentionMs,
      },
      limits: { ...usual.groups.limits, loadChunkBytes: 512, retryMs: 50 },
      retentionCheckMs: expiry?.checkMs ?? (variant.followsDefaults === true ? 500 : 60_000),
    },
    transactions: {
      ...usual.transactions,
      settings: {
        ...usual.transactions.settings,
        expirationMs: expiry?.afterMs ?? usual.transactions.settings.expirationMs,
      },
      expirationCheckMs: expiry?.checkMs ?? usual.transactions.expirationCheckMs,
    },
    shares: {
      ...usual.shares,
      limits: { ...usual.shares.limits, loadChunkBytes: 512, retryMs: 50 },
      commitTimeout: { ...usual.shares.commitTimeout, ms: 400 },
      // Shorter than a lock, so that no delivery is confirmed after its lock has expired.
      writeTimeoutMs: 500,
      // So that the few records of a run need pages.
      pageBatches: 4,
      settings: (image, groupId) => {
        const settings = usual.shares.settings(image, groupId);
        return groupId === STUCK_JOB_GROUP ? { ...settings, ...STUCK_JOB_LIMITS } : settings;
      },
    },
    schedules: {
      ...usual.schedules,
      settings: { ...usual.schedules.settings, maxDeliveryRecords: 5 },
      limits: { ...usual.schedules.limits, loadChunkBytes: 512, retryMs: 50 },
      commitTimeout: { ...usual.schedules.commitTimeout, ms: 400 },
    },
    tiering: {
      ...usual.tiering,
      ...tieringIntervals,
      ...variant.tiering?.sizes,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    },
    highestLevel: variant.highestLevel ?? usual.highestLevel,
    diskHangTimeoutMs: DISK_HANG_TIMEOUT_MS,
    controlledShutdownMs: 1_000,
  };
}

/** Enforces ACLs. Resources without ACLs are open to everyone. */
function configOf(
  { self, initialVoters }: NodeEnv,
  { unreachableMs, configs, hasDefaultTimeouts, hasRacks, tiering, brokerSettings = [] }: ClusterVariant,
): BrokerConfig {
  let config = configs.get(self.nodeId);
  if (config !== undefined) return config;
  const voters = initialVoters.map(({ nodeId, endpoint }) => `${nodeId}@${endpoint.host}:${endpoint.port}`);
  const lines = [
    `node.id=${self.nodeId}`,
    'cluster.id=simulated',
    `controller.quorum.voters=${voters.join(',')}`,
    ...(hasDefaultTimeouts === true ? [] : [`broker.unreachable.timeout.ms=${unreachableMs}`]),
    'authorizer.class.name=StandardAuthorizer',
    'allow.everyone.if.no.acl.found=true',
    `fetch.max.bytes=${768 * 1024}`,
    'offsets.topic.num.partitions=2',
    'transaction.state.log.num.partitions=2',
    'share.coordinator.state.topic.num.partitions=2',
    // Faults set the clock of a leader back by a day, and it would reject all records from then on.
    `log.message.timestamp.after.max.ms=${365 * 86_400_000}`,
    ...(hasRacks ? [`broker.rack=${rackOfNode(self.nodeId)}`] : []),
    ...(tiering === undefined ? [] : ['remote.log.storage.url=s3://simulated']),
    ...brokerSettings,
  ];
  const file = [...new Map(lines.map((line) => [line.split('=')[0], line])).values()].join('\n');
  const resolved = resolveConfig(brokerConfigs, { file });
  if (!resolved.ok) throw new RangeError(describeProblems(resolved.problems));
  ({ config } = resolved);
  configs.set(self.nodeId, config);
  return config;
}

/** The state of a group is one batch, which must fit into a segment. */
const MIN_COORDINATOR_SEGMENT_BYTES = 8 * 1024;

/** The settings that a server would use, with the changes that the workloads need. */
function topicSettingsOf(
  variant: ClusterVariant,
  usual: NodeSettings,
  image: MetadataImage,
  topic: TopicName,
): TopicSettings {
  const cleanup = cleanupConfig(usual.config, topic);
  if (cleanup !== undefined) return simulated(variant, topicSettings(cleanup, PRODUCER_ID_EXPIRATION_MS), {});
  const settings = usual.replicas.settings(image, topic);
  if (topic === SLOW_LINK_TOPIC || CLOCK_JUMP_TOPICS.includes(topic)) return settings;
  const segmentBytes = isInternalTopic(topic)
    ? Math.max(variant.recordSegmentBytes, MIN_COORDINATOR_SEGMENT_BYTES)
    : variant.recordSegmentBytes;
  if (variant.followsDefaults === true) return simulated(variant, settings, { segmentBytes });
  const outage = variant.hasOutages ? outageLogConfig(topic) : undefined;
  if (variant.later?.hasRetention === true && topic.startsWith(SCHEDULE_TOPIC_PREFIX)) {
    return keepingNothing(variant, settings);
  }
  if (variant.hasJobRetention && topic === JOB_TOPIC) {
    return keepingNothing(variant, { ...settings, retentionGroups: [JOB_GROUP] });
  }
  if (settings.tiering !== undefined || topic === TIERED_TOPIC)
    return simulated(variant, settings, { segmentBytes: variant.tieredSegmentBytes ?? 1_024 });
  // The checkers of the other workloads only expect removals by DeleteRecords, so disable retention and
  // compaction.
  return simulated(variant, settings, {
    segmentBytes,
    retentionMs: NO_LIMIT,
    minCleanableDirtyRatio: 1,
    ...outage,
  });
}

/** Retention removes records as soon as it may, from both tiers. */
function keepingNothing(variant: ClusterVariant, settings: TopicSettings): TopicSettings {
  const limits = { retentionMs: NO_LIMIT, retentionBytes: 1 };
  const tiered = settings.tiering && { tiering: { ...settings.tiering, ...limits } };
  return simulated(variant, { ...settings, ...tiered }, { segmentBytes: 1_024, ...limits });
}

function simulated(
  variant: ClusterVariant,
  settings: TopicSettings,
  more: Partial<LogConfig>,
): TopicSettings {
  const small = { segmentBytes: variant.recordSegmentBytes, fileDeleteDelayMs: 500 };
  const tiered = settings.tiering && {
    tiering: { ...settings.tiering, deleteDelayMs: small.fileDeleteDelayMs },
  };
  return { ...settings, ...tiered, log: { ...settings.log, ...small, ...more } };
}
