// Consumer groups, the membership of share groups, committed offsets and bindings.

import type { BrokerConfig } from '@tidemark/config';
import {
  BindingCoordinator,
  BindingPositions,
  ConsumerLag,
  type CoordinatorLimits,
  GroupCoordinator,
  type GroupCoordinatorOptions,
  InternalTopic,
  memberOverrides,
  offsetsTopicSettings,
  queueGroupChecks,
  queueGroupRemovals,
  type CheckQueueGroup,
  type RemoveQueueGroup,
  shareOffsetResetPolicy,
  ShareStartOffsetResolver,
} from '@tidemark/coordinators';
import { RecordCounter } from '@tidemark/delivery';
import { defaultGroupSettings, type GroupSettings } from '@tidemark/group';
import { coordinatorContext, overruledDefault, type Feature, type FeatureContext } from './feature.ts';

export interface GroupServices {
  /** The groups that this broker coordinates. */
  readonly groups: GroupCoordinator;
  readonly bindings: BindingCoordinator;
  readonly consumerLag: ConsumerLag;
  /** Counts the records in the partitions that this broker leads. */
  readonly recordCounter: RecordCounter;
  readonly offsetsTopic: InternalTopic;
  readonly checkQueueGroup: CheckQueueGroup;
  readonly removeQueueGroup: RemoveQueueGroup;
}

export type GroupFeatureSettings = Pick<GroupCoordinatorOptions, 'limits' | 'retentionCheckMs' | 'settings'>;

export function groupFeatureSettings(config: BrokerConfig, limits: CoordinatorLimits): GroupFeatureSettings {
  return {
    settings: groupSettings(config),
    limits,
    retentionCheckMs: config.get('offsets.retention.check.interval.ms'),
  };
}

function groupSettings(config: BrokerConfig): GroupSettings {
  return {
    ...defaultGroupSettings,
    minSessionTimeoutMs: config.get('group.min.session.timeout.ms'),
    maxSessionTimeoutMs: config.get('group.max.session.timeout.ms'),
    initialRebalanceDelayMs: config.get('group.initial.rebalance.delay.ms'),
    maxSize: config.get('group.max.size'),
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

export function openGroups(context: FeatureContext, settings: GroupFeatureSettings): Feature<GroupServices> {
  const { calls, clock, codecs, config, metadata, prng, readBarrier, replicas } = context;
  const starts = new ShareStartOffsetResolver({ ...calls, replicas });
  const positions = new BindingPositions({ ...calls, replicas, readBarrier });
  const resetOf = (groupId: string) => shareOffsetResetPolicy(config, metadata.image.groupConfigs(groupId));
  const retentionMinutes = overruledDefault(context, 'offsets.retention.minutes');
  const groups = new GroupCoordinator({
    ...settings,
    shardClock: metadata.listening,
    settings: {
      ...settings.settings,
      overrides: memberOverrides(() => metadata.image),
      get offsetsRetentionMs() {
        const minutes = retentionMinutes();
        return minutes === undefined ? settings.settings.offsetsRetentionMs : minutes * 60_000;
      },
    },
    ...coordinatorContext(context),
    prng,
    shareOffsets: {
      start: async (partition) => {
        // Update the metadata first. The start offset is chosen only once, and the group's reset policy may
        // have been set just before its first member joined.
        const current = await readBarrier();
        const reset = current.ok
          ? await starts.find({ ...partition, ...resetOf(partition.groupId) })
          : current;
        return reset.ok ? positions.startOf(partition, reset) : reset;
      },
      end: (partition) => starts.end({ ...partition, ...resetOf(partition.groupId) }),
      highWatermark: (partition) => starts.end({ ...partition, isCommitted: false }),
    },
    onFatal: context.fatalIn('a group coordinator'),
  });
  groups.follow({
    followLeaderships: (listener) => replicas.followLeaderships(listener),
    onImage: (listener) => metadata.onImage(listener),
  });
  const offsetsTopic = new InternalTopic(context, offsetsTopicSettings(config));
  const bindings = new BindingCoordinator({ ...coordinatorContext(context), metadata, groups, positions });
  const recordCounter = new RecordCounter({ clock, codecs, replicas });
  return {
    services: {
      bindings,
      groups,
      offsetsTopic,
      checkQueueGroup: queueGroupChecks({ ...calls, groups }),
      removeQueueGroup: queueGroupRemovals({ ...calls, groups }),
      consumerLag: new ConsumerLag({ ...calls, groups, recordCounter }),
      recordCounter,
    },
    close: async () => {
      await Promise.all([groups.close(), bindings.close()]);
    },
  };
}
