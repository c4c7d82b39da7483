// Creates the parts that only a broker has, and reports their events to the process.

import {
  JobIdMemory,
  JobIds,
  InternalTopic,
  GroupCoordinator,
  memberOverrides,
  shareResetOf,
  ShareStarts,
  DeadLetterWriter,
  RecordInspector,
  ShareActivator,
  ShareMembers,
  SharePartitions,
  ShareRates,
  ShareStateCoordinator,
  ShareStates,
  shareStateTopicSettings,
  ScheduleCoordinator,
  ScheduleForwarder,
  Schedules,
  schedulesTopicSettings,
  CoordinatorGate,
  HangingTransactions,
  MarkerWriter,
  TransactionCoordinator,
} from '@tidemark/coordinators';
import { TidemarkError, type BrokerEpoch, type BrokerId } from '@tidemark/core';
import type { LogFolder } from '@tidemark/log';
import {
  serveBrokerBarriers,
  BrokerLifecycle,
  type ProducerIds,
  type MetadataNode,
  peerChannels,
} from '@tidemark/quorum';
import { InternalProducer, JobAdmission, ReplicaManager } from '@tidemark/replica';
import { FullDisk } from './disk/full-disk.ts';
import type { MetaProperties } from './meta-properties.ts';
import type { NodePorts } from './node-ports.ts';
import type { NodeSettings } from './node-settings.ts';
import { StartupError } from './startup-error.ts';

interface BrokerParts {
  readonly self: BrokerId;
  readonly metadata: MetadataNode;
  readonly folder: LogFolder;
  readonly lifecycle: BrokerLifecycle;
  readonly epoch: BrokerEpoch;
  readonly replicas: ReplicaManager;
  readonly groups: GroupCoordinator;
  readonly producerIds: ProducerIds;
  readonly internalProducer: InternalProducer;
}

export interface TransactionParts {
  /** The transactions that this broker coordinates. */
  readonly transactions: TransactionCoordinator;
  /** Adds partitions to the transactions of any broker. */
  readonly transactionGate: CoordinatorGate;
  readonly hangingTransactions: HangingTransactions;
}

export interface ShareParts {
  /** The share partitions that this broker serves. */
  readonly sharePartitions: SharePartitions;
  readonly shareActivator: ShareActivator;
  readonly shareMembers: ShareMembers;
  /** The stored states of all share partitions. */
  readonly shareStates: ShareStates;
  /** Those that this broker coordinates. */
  readonly shareStateCoordinator: ShareStateCoordinator;
}

export interface ScheduleParts {
  /** The scheduled records of the cluster. */
  readonly schedules: Schedules;
  /** Those that this broker coordinates. */
  readonly scheduleCoordinator: ScheduleCoordinator;
  readonly scheduleForwarder: ScheduleForwarder;
}

export function brokerLifecycle(
  { clock, prng, log, failure, advertised }: NodePorts,
  { config, lifecycle }: NodeSettings,
  {
    metadata,
    folder,
    identity: { clusterId, nodeId, directoryId },
    wantsFence,
    withdrawnUntilMs,
  }: Pick<BrokerParts, 'metadata' | 'folder'> & {
    readonly identity: MetaProperties;
    readonly wantsFence: () => boolean;
    readonly withdrawnUntilMs: () => number;
  },
): BrokerLifecycle {
  return new BrokerLifecycle({
    ...lifecycle,
    ...{ metadata, clock, prng, wantsFence },
    withdrawnUntilMs,
    identity: {
      clusterId,
      brokerId: nodeId as BrokerId,
      endpoints: advertised.map(({ name, host, port }) => ({ name, host, port })),
      rack: config.get('broker.rack'),
      hostId: config.get('host.id') || undefined,
      directoryId,
      previousBrokerEpoch: folder.cleanShutdown?.brokerEpoch ?? -1,
      flushPolicy: config.get('flush.policy'),
    },
    reachability: metadata.reachability,
    onRetry: (cause, doing) => {
      const what =
        doing === 'register' ? 'the broker could not register' : 'a heartbeat to the controller failed';
      log.warn({ cause: cause.message }, `${what}; retrying`);
    },
    onFenced: (cause) =>
      failure.raise(TidemarkError.from(cause), 'this broker was replaced or removed; the process exits'),
    onFatal: (cause) =>
      failure.raise(cause, 'the heartbeat of the broker failed because of a bug; the process exits'),
  });
}

export async function registered(lifecycle: BrokerLifecycle): Promise<BrokerEpoch> {
  try {
    return await lifecycle.register();
  } catch (cause) {
    if (!(cause instanceof TidemarkError)) throw cause;
    throw new StartupError(`the cluster rejected this node: ${cause.message}`, 'correct its configuration', {
      cause,
    });
  }
}

export function fullDisk(
  { clock, log, failure }: NodePorts,
  {
    self,
    metadata,
    folder,
    lifecycle,
    onRoom,
  }: Pick<BrokerParts, 'self' | 'metadata' | 'folder' | 'lifecycle'> & { readonly onRoom: () => void },
): FullDisk {
  return new FullDisk({
    ...{ self, clock, onRoom },
    image: () => metadata.image,
    hasRoom: () => folder.hasRoom(),
    onChange: () => lifecycle.wishesChanged(),
    onTold: (isFull) => {
      if (isFull)
        log.error(
          {},
          'the disk is full: the broker asks the controller to fence it, unless it is the only possible leader of a partition',
        );
      else log.info({}, 'the disk has free space again');
    },
    onFatal: (cause) =>
      failure.raise(cause, 'the check for free disk space failed because of a bug; the process exits'),
  });
}

export function replicaManager(
  { clock, codecs, batchWorker, log, observer }: NodePorts,
  settings: NodeSettings,
  {
    self,
    metadata,
    folder,
    lifecycle,
    epoch,
  }: Pick<BrokerParts, 'epoch' | 'folder' | 'lifecycle' | 'metadata' | 'self'>,
): ReplicaManager {
  return new ReplicaManager({
    ...settings.replicas,
    ...{ self, clock, folder, metadata, codecs, batchWorker },
    brokerEpoch: epoch,
    peers: metadata.peerChannel(peerChannels.replica),
    requests: metadata.peerRequests,
    submit: (command, timeoutMs) => metadata.submit(command, timeoutMs),
    isIsolated: () => lifecycle.isIsolated,
    readBarrier: (timeoutMs) => metadata.readBarrier(timeoutMs),
    observer: observer.replicas,
    onError: (cause, doing) => log.error({ err: cause }, doing),
  });
}

export function internalProducerOf(
  { clock }: NodePorts,
  { lifecycle }: NodeSettings,
  { self, metadata, replicas }: Pick<BrokerParts, 'metadata' | 'replicas' | 'self'>,
): InternalProducer {
  return new InternalProducer({
    self,
    clock,
    replicas,
    requests: metadata.peerRequests,
    image: () => metadata.image,
    readBarrier: () => metadata.readBarrier(lifecycle.requestTimeoutMs),
  });
}

export function groupCoordinator(
  { clock, prng, codecs, log, failure }: NodePorts,
  settings: NodeSettings,
  { self, metadata, replicas }: Pick<BrokerParts, 'self' | 'metadata' | 'replicas'>,
): GroupCoordinator {
  const starts = new ShareStarts({
    ...{ self, clock, replicas, requests: metadata.peerRequests },
    image: () => metadata.image,
  });
  const resetOf = (groupId: string) => shareResetOf(settings.config, metadata.image.groupConfigs(groupId));
  const groups = new GroupCoordinator({
    ...settings.groups,
    settings: {
      ...settings.groups.settings,
      overrides: memberOverrides(() => metadata.image),
    },
    ...{ self, clock, prng, codecs },
    image: () => replicas.image,
    shareOffsets: {
      start: async (partition) => {
        // The start is decided only once, and the group may have got its settings just before its first member joined.
        const current = await metadata.readBarrier(settings.lifecycle.requestTimeoutMs);
        return current.ok ? starts.find({ ...partition, ...resetOf(partition.groupId) }) : current;
      },
      end: (partition) => starts.end({ ...partition, ...resetOf(partition.groupId) }),
    },
    onError: (cause, doing) => log.error({ err: cause }, doing),
    onFatal: (cause) =>
      failure.raise(cause, 'a group coordinator failed because of a bug; the process exits'),
  });
  groups.follow({
    followLeaderships: (listener) => replicas.followLeaderships(listener),
    onImage: (listener) => metadata.onImage(listener),
  });
  return groups;
}

export function transactionParts(
  { clock, codecs, log, failure }: NodePorts,
  settings: NodeSettings,
  parts: Pick<BrokerParts, 'groups' | 'metadata' | 'producerIds' | 'replicas' | 'self'>,
): TransactionParts {
  const { self, metadata, replicas, groups, producerIds } = parts;
  const onError = (cause: unknown, doing: string): void => log.error({ err: cause }, doing);
  const shared = { self, clock, requests: metadata.peerRequests, image: () => metadata.image };
  const markers = new MarkerWriter({
    ...{ ...shared, onError, partitions: replicas },
    readBarrier: () => metadata.readBarrier(settings.lifecycle.requestTimeoutMs),
    endOffsets: (partition, marker) => groups.endTransaction(partition, marker),
  });
  const transactions = new TransactionCoordinator({
    ...settings.transactions,
    ...{ self, clock, codecs, markers, onError },
    image: () => replicas.image,
    newProducerId: () => producerIds.next(),
    onGivenUp: ({ transactionalId, transaction: { producerId, producerEpoch, updateTimestampMs } }) =>
      log.warn(
        { transactionalId, producerId, producerEpoch, preparedTimestampMs: updateTimestampMs },
        'aborting a prepared transaction that is older than transaction.prepared.max.age.ms; its application may have committed its part',
      ),
    onFatal: (cause) =>
      failure.raise(cause, 'a transaction coordinator failed because of a bug; the process exits'),
  });
  transactions.follow({ followLeaderships: (listener) => replicas.followLeaderships(listener) });
  const transactionGate = new CoordinatorGate({ ...shared, coordinator: transactions });
  replicas.useTransactionGate(transactionGate);
  const hangingTransactions = new HangingTransactions({
    ...{ ...shared, coordinator: transactions, partitions: replicas },
  });
  return { transactions, transactionGate, hangingTransactions };
}

export function scheduleParts(
  { clock, codecs, log, failure }: NodePorts,
  { config, schedules: settings }: NodeSettings,
  {
    self,
    metadata,
    replicas,
    producerIds,
    internalProducer: producer,
  }: Pick<BrokerParts, 'internalProducer' | 'metadata' | 'producerIds' | 'replicas' | 'self'>,
): ScheduleParts {
  const shared = { self, clock, requests: metadata.peerRequests, image: () => metadata.image };
  const onError = (cause: unknown, doing: string): void => log.error({ err: cause }, doing);
  const onFatal = (cause: unknown): void =>
    failure.raise(cause, 'the delivery of scheduled records failed because of a bug; the process exits');
  const scheduleCoordinator = new ScheduleCoordinator({
    ...settings,
    ...{ self, clock, codecs, producer, onError, onFatal },
    image: () => replicas.image,
    newProducerId: () => producerIds.next(),
    onPaused: ({ error, message: reason }, message) => log.warn({ error, reason }, message),
  });
  scheduleCoordinator.follow({ followLeaderships: (listener) => replicas.followLeaderships(listener) });
  const topic = new InternalTopic(metadata, schedulesTopicSettings(config));
  const schedules = new Schedules({
    ...{ ...shared, coordinator: scheduleCoordinator },
    ensureTopic: async (timeoutMs) => {
      const created = await topic.ensure(timeoutMs);
      return 'error' in created && topic.isRejected ? { ...created, error: 'POLICY_VIOLATION' } : created;
    },
  });
  const maxWaitingRecords = config.get('schedules.max.records.per.partition');
  const scheduleForwarder = new ScheduleForwarder({
    clock,
    codecs,
    maxWaitingRecords,
    maxOwnedRecords: config.get('schedules.max.records.per.user'),
    schedules,
    onError,
    onFatal,
  });
  replicas.followLeaderships(scheduleForwarder);
  replicas.useSchedules(scheduleForwarder);
  replicas.floors.add(scheduleForwarder);
  return { schedules, scheduleCoordinator, scheduleForwarder };
}

export function shareParts(
  { clock, codecs, log, failure }: NodePorts,
  { config, shares }: NodeSettings,
  {
    self,
    metadata,
    replicas,
    groups,
    internalProducer: producer,
  }: Pick<BrokerParts, 'groups' | 'internalProducer' | 'metadata' | 'replicas' | 'self'>,
): ShareParts {
  const shared = { self, clock, requests: metadata.peerRequests, image: () => metadata.image };
  const onError = (cause: unknown, doing: string): void => log.error({ err: cause }, doing);
  const onFatal = (cause: unknown): void =>
    failure.raise(cause, 'a share group failed because of a bug; the process exits');
  const shareStateCoordinator = new ShareStateCoordinator({
    ...shares,
    ...{ self, clock, codecs, onError, onFatal },
    image: () => replicas.image,
    rateLimit: (groupId) => shares.settings(metadata.image, groupId).rateLimit,
  });
  shareStateCoordinator.follow({ followLeaderships: (listener) => replicas.followLeaderships(listener) });
  const topic = new InternalTopic(metadata, shareStateTopicSettings(config));
  const shareStates = new ShareStates({
    ...{ ...shared, coordinator: shareStateCoordinator },
    ensureTopic: (timeoutMs) => topic.ensure(timeoutMs),
  });
  const deadLetters = new DeadLetterWriter({ ...shared, codecs, replicas, producer });
  const sharePartitions = new SharePartitions({
    ...shares,
    ...{ clock, replicas, states: shareStates, deadLetters, onError, onFatal },
    inspector: new RecordInspector({ clock, codecs }),
    permits: new ShareRates(shared, shareStateCoordinator),
    settings: (groupId) => shares.settings(metadata.image, groupId),
    onRetentionHeld: ({ log: { name } }, { groupId, offset, bytes, error }) =>
      log.warn(
        { partition: name, group: groupId, offset, bytes, reason: error?.message },
        'retention waits for a share group in share.retention.groups; let its workers finish the records, delete them, or delete the group',
      ),
  });
  sharePartitions.follow();
  replicas.floors.add(sharePartitions.retention);
  metadata.onImage(() => {
    sharePartitions.settingsChanged();
    shareStateCoordinator.settingsChanged();
  });
  serveBrokerBarriers(metadata);
  groups.useShareStates(shareStates);
  const shareMembers = new ShareMembers({
    ...shared,
    check: (groupId, memberId) => groups.checkShareMember(groupId, memberId),
  });
  const shareActivator = new ShareActivator({
    ...shared,
    coordinator: shareStateCoordinator,
    partitions: sharePartitions,
    settings: (groupId) => shares.settings(metadata.image, groupId),
    onError,
  });
  return { sharePartitions, shareMembers, shareStates, shareStateCoordinator, shareActivator };
}

export function jobIdsOf(
  { clock, codecs, failure }: NodePorts,
  { config, lifecycle, shares }: NodeSettings,
  parts: Pick<BrokerParts, 'metadata' | 'replicas' | 'self'> & ScheduleParts & ShareParts,
): JobIds {
  const { self, metadata, replicas, sharePartitions, schedules } = parts;
  const jobIds = new JobIds({
    self,
    clock,
    codecs,
    replicas,
    sharePartitions,
    schedules,
    forwarder: parts.scheduleForwarder,
    states: parts.shareStates,
    requests: metadata.peerRequests,
    memory: new JobIdMemory(config.get('job.ids.max.bytes')),
    image: () => metadata.image,
    windowMs: (topic) => shares.settings(metadata.image, topic).deduplicationWindowMs,
    readBarrier: () => metadata.readBarrier(lifecycle.requestTimeoutMs),
    onFatal: (cause) =>
      failure.raise(cause, 'the job IDs of a queue failed because of a bug; the process exits'),
  });
  sharePartitions.cancelledJobs = (partition) => jobIds.cancelled(partition);
  replicas.followLeaderships(jobIds);
  replicas.useJobAdmission(new JobAdmission({ clock, codecs, jobIds }));
  return jobIds;
}
