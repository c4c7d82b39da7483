// Creates the parts that only a broker has, and reports their events to the process.

import { stateCapacityBytes } from '@tidemark/config';
import { REPLICA_BYTES } from '@tidemark/controller';
import { StateMemory } from '@tidemark/coordinators';
import { TidemarkError, type BrokerEpoch, type BrokerId } from '@tidemark/core';
import type { LogManager } from '@tidemark/log';
import { BrokerLifecycle, ProducerIdManager, type MetadataNode, peerChannels } from '@tidemark/quorum';
import { InternalProducer, ReplicaManager, type ProducePath } from '@tidemark/replica';
import type { FeatureServices } from './features/broker-features.ts';
import { featureErrorLogger } from './features/feature-errors.ts';
import type { FeatureContext } from './features/feature.ts';
import type { MetaProperties } from './meta-properties.ts';
import type { NodePorts } from './node-ports.ts';
import type { NodeSettings } from './node-settings.ts';
import { StartupError } from './startup-error.ts';

interface BrokerParts {
  readonly self: BrokerId;
  readonly metadata: MetadataNode;
  readonly logManager: LogManager;
  readonly lifecycle: BrokerLifecycle;
  readonly epoch: BrokerEpoch;
  readonly replicas: ReplicaManager;
}

export function createBrokerLifecycle(
  { clock, prng, log, failure, advertised }: NodePorts,
  { config, lifecycle }: NodeSettings,
  {
    metadata,
    logManager,
    identity: { clusterId, nodeId, directoryId },
    wantsFence,
    partitionStateBytes,
    withdrawnUntilMs,
  }: Pick<BrokerParts, 'metadata' | 'logManager'> & {
    readonly identity: MetaProperties;
    readonly wantsFence: () => boolean;
    readonly partitionStateBytes: () => number;
    readonly withdrawnUntilMs: () => number;
  },
): BrokerLifecycle {
  return new BrokerLifecycle({
    ...lifecycle,
    metadata,
    clock,
    listening: metadata.listening,
    prng,
    wantsFence,
    partitionStateBytes,
    withdrawnUntilMs,
    diskSpace: () => logManager.space.room,
    identity: {
      clusterId,
      brokerId: nodeId as BrokerId,
      endpoints: advertised.map(({ name, host, port }) => ({ name, host, port })),
      rack: config.get('broker.rack'),
      hostId: config.get('host.id') || undefined,
      stateCapacityBytes: stateCapacityBytes(config),
      directoryId,
      previousBrokerEpoch: logManager.cleanShutdown?.brokerEpoch ?? -1,
      flushPolicy: config.get('flush.policy'),
      hasLostJournal: logManager.hasLostJournal || undefined,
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

export async function waitForRegistration(lifecycle: BrokerLifecycle): Promise<BrokerEpoch> {
  try {
    return await lifecycle.register();
  } catch (cause) {
    if (!(cause instanceof TidemarkError)) throw cause;
    throw new StartupError(`the cluster rejected this node: ${cause.message}`, 'correct its configuration', {
      cause,
    });
  }
}

export function createReplicaManager(
  { clock, codecs, batchWorker, log, observer }: NodePorts,
  settings: NodeSettings,
  {
    self,
    metadata,
    logManager,
    lifecycle,
    epoch,
  }: Pick<BrokerParts, 'epoch' | 'logManager' | 'lifecycle' | 'metadata' | 'self'>,
): ReplicaManager {
  const { imageSize } = metadata;
  const capacityBytes = stateCapacityBytes(settings.config);
  return new ReplicaManager({
    ...settings.replicas,
    maxReplicas: (image) => Math.floor((capacityBytes - imageSize.metadataBytes(image)) / REPLICA_BYTES),
    self,
    clock,
    listening: metadata.listening,
    logManager,
    metadata,
    codecs,
    batchWorker,
    brokerEpoch: epoch,
    peers: metadata.peerChannel(peerChannels.replica),
    requests: metadata.peerRequests,
    submit: (command, timeoutMs) => metadata.submit(command, timeoutMs),
    isIsolated: () => lifecycle.isIsolated,
    isCutOff: () => lifecycle.isCutOff,
    // A better leader stays in the ISR, so that the controller can hand the partition over to it.
    isLinkCut: (broker) =>
      metadata.reachability.isLinkCut(broker) &&
      metadata.image.leaderRank(broker) >= metadata.image.leaderRank(self),
    readBarrier: (timeoutMs) => metadata.readBarrier(timeoutMs),
    observer: observer.replicas,
    onError: (cause, doing) => log.error({ err: cause }, doing),
  });
}

const LOG_REJECTIONS_EVERY_MS = 60_000;

export function createFeatureContext(
  { backupCipher, buffers, clock, codecs, failure, log, objectStore, prng }: NodePorts,
  { config, lifecycle: { requestTimeoutMs } }: NodeSettings,
  { self, metadata, replicas, epoch }: Pick<BrokerParts, 'epoch' | 'metadata' | 'replicas' | 'self'>,
): FeatureContext {
  const calls = { self, clock, requests: metadata.peerRequests, image: () => metadata.image };
  const readBarrier = () => metadata.readBarrier(requestTimeoutMs);
  let rejectionLoggedMs = -Infinity;
  const stateMemory = new StateMemory({
    ...calls,
    imageSize: metadata.imageSize,
    capacityBytes: stateCapacityBytes(config),
    logBytes: (topic, partition) => replicas.partition(topic, partition)?.log.sizeBytes ?? 0,
    // Many responses of Kafka's protocol have no text, so only this log names the remedy.
    onRejected: ({ message }) => {
      if (clock.monotonicMs() - rejectionLoggedMs < LOG_REJECTIONS_EVERY_MS) return;
      rejectionLoggedMs = clock.monotonicMs();
      log.warn({ cause: message }, 'rejecting requests because the memory for stored state is full');
    },
  });
  return {
    stateMemory,
    backupCipher,
    buffers,
    clock,
    codecs,
    log,
    objectStore,
    prng,
    config,
    metadata,
    replicas,
    calls,
    readBarrier,
    producerIds: new ProducerIdManager(() =>
      metadata.submit({ type: 'allocateProducerIds', brokerId: self, brokerEpoch: epoch }, requestTimeoutMs),
    ),
    internalProducer: new InternalProducer({ ...calls, replicas, readBarrier }),
    onError: featureErrorLogger(log, calls.image),
    fatalIn: (subject) => (cause) =>
      failure.raise(cause, `${subject} failed because of a bug; the process exits`),
  };
}

/**
 * Creates the pipeline for produce requests. It depends on the replica manager and on the features, so it is
 * created after both.
 */
export function createProducePath(
  { replicas, internalProducer }: FeatureContext,
  services: FeatureServices,
): ProducePath {
  return replicas.createProducePath({
    storage: services.namespaces.limiter,
    recordIds: services.recordIds,
    jobIds: services.jobIds,
    checkForwarding: (intent) => internalProducer.check(intent),
    schedules: services.scheduleForwarder,
    transactions: services.addPartitionsToTxnManager,
    backlog: services.backlogLimits,
  });
}
