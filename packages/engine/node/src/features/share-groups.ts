// Share groups (KIP-932): the delivery of records from partition leaders, their stored states, and dead
// letters.

import { groupConfigOf, type BrokerConfig } from '@tidemark/config';
import {
  changedGroupConfigs,
  haveBindingsChanged,
  havePermissionsChanged,
  type MetadataImage,
} from '@tidemark/controller';
import {
  InternalTopic,
  readsOnlyIfBound,
  ShareStateCoordinator,
  ShareStateClient,
  shareStateTopicSettings,
  type CoordinatorLimits,
  type ShareStateCoordinatorOptions,
  type ShareStatePort,
} from '@tidemark/coordinators';
import type { TopicId } from '@tidemark/core';
import {
  ActiveLimiterClient,
  BacklogLimits,
  DeadLetterWriter,
  EventLogRetention,
  EventLogs,
  JobResults,
  QueueCheckpoints,
  queueSettings,
  RateLimiterClient,
  RecordInspector,
  ShareActivator,
  shareGroupSettings,
  ShareMemberVerifier,
  SharePartitions,
  shareSubscriptions,
  type RetentionHold,
  type ShareGroupSettings,
  type SharePartitionsOptions,
  type Subscribe,
} from '@tidemark/delivery';
import { BATCHES_PER_PAGE } from '@tidemark/queue';
import { serveBrokerBarriers } from '@tidemark/quorum';
import { coordinatorContext, type Feature, type FeatureContext } from './feature.ts';
import type { GroupServices } from './groups.ts';
import type { TransactionServices } from './transactions.ts';

export interface ShareServices {
  /** The share partitions that this broker serves. */
  readonly sharePartitions: SharePartitions;
  readonly backlogLimits: BacklogLimits;
  /** Writes to the event logs of queues. */
  readonly eventLogs: EventLogs;
  /** Reads the event logs that this broker leads. */
  readonly jobResults: JobResults;
  readonly shareMembers: ShareMemberVerifier;
  /** The stored states of all share partitions. */
  readonly shareStates: ShareStateClient;
  readonly subscribeShareGroup: Subscribe;
  /** The states that this broker coordinates. */
  readonly shareStateCoordinator: ShareStateCoordinator;
}

export type ShareFeatureSettings = Pick<
  ShareStateCoordinatorOptions,
  'commitTimeout' | 'limits' | 'pageBatches'
> &
  Pick<SharePartitionsOptions, 'maxWaitingFetches' | 'writeTimeoutMs'> & {
    /** The settings of a share group under the given image. */
    readonly settings: (image: MetadataImage, groupId: string) => ShareGroupSettings;
  };

export function shareFeatureSettings(config: BrokerConfig, limits: CoordinatorLimits): ShareFeatureSettings {
  const writeTimeout = 'share.coordinator.write.timeout.ms';
  const known = new WeakMap<object, ShareGroupSettings>();
  return {
    settings: (image, groupId) => {
      const overrides = image.groupConfigs(groupId);
      const before = known.get(overrides);
      if (before !== undefined) return before;
      // Caching by the overrides object is safe although the result also depends on `isQueue`. A queue's
      // overrides include the queue defaults, so that object is never shared with another kind of group.
      const isQueue = image.queue(groupId) !== undefined;
      const settings = (isQueue ? queueSettings : shareGroupSettings)(groupConfigOf(config, overrides));
      known.set(overrides, settings);
      return settings;
    },
    limits,
    commitTimeout: { ms: config.get(writeTimeout), setting: writeTimeout },
    writeTimeoutMs: config.get(writeTimeout),
    maxWaitingFetches: 10_000,
    pageBatches: BATCHES_PER_PAGE,
  };
}

function lacksBinding(image: MetadataImage, groupId: string, topicId: TopicId): boolean {
  const topic = image.topicById(topicId);
  const isBound = image.bindings(topicId)?.get(groupId) !== undefined;
  return topic !== undefined && !isBound && readsOnlyIfBound(image, groupId, topic);
}

function warnOfHold(
  { log }: FeatureContext,
  partition: string,
  { groupId, offset, bytes, error }: RetentionHold,
): void {
  log.warn(
    { partition, group: groupId, offset, bytes, reason: error?.message },
    'retention waits for a share group in share.retention.groups; let its workers finish the records, delete them, or delete the group',
  );
}

const shareStatePort = (states: ShareStateClient, checkpoints: QueueCheckpoints): ShareStatePort => ({
  initialize: (state) => states.initialize(state),
  delete: (id) => states.delete(id),
  summary: (id) => states.summary(id),
  refresh: (id) => checkpoints.refresh(id),
});

export function openShareGroups(
  context: FeatureContext,
  shares: ShareFeatureSettings,
  { groups, offsetsTopic }: GroupServices,
  { addPartitionsToTxnManager }: TransactionServices,
): Feature<ShareServices> {
  const { calls, clock, codecs, config, internalProducer, metadata, onError, replicas } = context;
  const onFatal = context.fatalIn('a share group');
  const settings = (groupId: string) => shares.settings(metadata.image, groupId);
  const shareStateCoordinator = new ShareStateCoordinator({
    ...shares,
    ...coordinatorContext(context),
    onFatal,
    rateLimit: (groupId) => settings(groupId).rateLimit,
    maxActive: (groupId) => settings(groupId).maxActive,
  });
  shareStateCoordinator.follow(replicas);
  const topic = new InternalTopic(context, shareStateTopicSettings(config));
  const shareStates = new ShareStateClient({
    ...calls,
    coordinator: shareStateCoordinator,
    ensureTopic: (timeoutMs) => topic.ensure(timeoutMs),
  });
  const deadLetters = new DeadLetterWriter({ ...calls, codecs, producer: internalProducer });
  const jobResults = new JobResults({ clock, codecs });
  const eventLogs = new EventLogs({
    ...calls,
    results: jobResults,
    codecs,
    replicas,
    transactions: addPartitionsToTxnManager,
  });
  const ensureTopic = (timeoutMs: number) => offsetsTopic.ensure(timeoutMs);
  const subscribe = shareSubscriptions({ ...calls, groups, ensureTopic });
  const shared = { codecs, replicas, states: shareStates, subscribe, settings, onError, onFatal };
  const sharePartitions = new SharePartitions({
    stateMemory: context.stateMemory,
    listening: metadata.listening,
    ...shares,
    ...shared,
    clock,
    deadLetters,
    eventLogs,
    inspector: new RecordInspector({ clock, codecs }),
    permits: new RateLimiterClient(calls, shareStateCoordinator),
    slots: new ActiveLimiterClient(calls, shareStateCoordinator),
    lacksBinding: (groupId, topicId) => lacksBinding(metadata.image, groupId, topicId),
    onRetentionHeld: (partition, hold) => warnOfHold(context, partition.log.name, hold),
  });
  sharePartitions.follow();
  replicas.floors.add(sharePartitions.retention);
  const checkpoints = new QueueCheckpoints({ ...calls, sharePartitions });
  replicas.floors.add(new EventLogRetention({ ...calls, checkpoints }));
  const backlogLimits = new BacklogLimits({
    ...calls,
    ...shared,
    sharePartitions,
  });
  metadata.onImage((image, previous) => {
    if (havePermissionsChanged(image.access, previous.access)) sharePartitions.endWaits();
    backlogLimits.imageChanged(previous);
    const groupIds = changedGroupConfigs(image, previous);
    // When bindings change, refresh the settings of all groups, because a queue's deliveries from a topic are
    // paused while the queue is not bound to that topic.
    sharePartitions.settingsChanged(haveBindingsChanged(image, previous) ? undefined : groupIds);
    shareStateCoordinator.settingsChanged(groupIds);
  });
  serveBrokerBarriers(metadata);
  groups.useShareStates(shareStatePort(shareStates, checkpoints));
  const shareMembers = new ShareMemberVerifier({
    ...calls,
    check: (groupId, memberId) => groups.checkShareMember(groupId, memberId),
  });
  const shareActivator = new ShareActivator({
    ...calls,
    coordinator: shareStateCoordinator,
    partitions: sharePartitions,
    settings,
    onError,
  });
  return {
    services: {
      subscribeShareGroup: subscribe,
      backlogLimits,
      eventLogs,
      jobResults,
      sharePartitions,
      shareMembers,
      shareStates,
      shareStateCoordinator,
    },
    close: async () => {
      backlogLimits.close();
      await shareActivator.close();
      await sharePartitions.close();
      shareStates.close();
      await shareStateCoordinator.close();
    },
  };
}
