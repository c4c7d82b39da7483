// Assembles a node: starts its parts in the order of their dependencies and closes them. The server process
// and the simulator both use this.
//
// Startup: check the log directory -> lock and recover it -> accept messages from other nodes -> join the
// quorum and replay the metadata -> on a broker: register (fenced) -> learn the cluster time -> open the
// partitions -> send heartbeats until the controller unfences the broker, so that it becomes leader only of
// partitions with open logs.
//
// Shutdown: transfer leaderships -> reject new requests -> respond to pending requests -> transfer the
// quorum's leadership -> close partitions -> close metadata -> close the log directory, which writes the
// clean-shutdown marker last.

import { nodeRole } from '@tidemark/config';
import { formatLevels } from '@tidemark/controller';
import type { BrokerEpoch, BrokerId, KeyValueStore, Network } from '@tidemark/core';
import type { LogManager } from '@tidemark/log';
import type { BrokerLifecycle, MetadataNode, ProducerIdManager } from '@tidemark/quorum';
import type { Codecs } from '@tidemark/record';
import {
  type InternalProducer,
  type ProducePath,
  RecordSearch,
  type ReplicaManager,
} from '@tidemark/replica';
import {
  createBrokerLifecycle,
  createFeatureContext,
  createProducePath,
  waitForRegistration,
  createReplicaManager,
} from './broker-components.ts';
import { CatchUpTracker } from './catch-up-tracker.ts';
import { ClockExchange } from './clock/clock-exchange.ts';
import { ClusterClock } from './clock/cluster-clock.ts';
import { JumpStore } from './clock/jump-store.ts';
import { DiskHealth } from './disk-health.ts';
import { LostJournal } from './disk/lost-journal.ts';
import { SpaceMonitor } from './disk/space-monitor.ts';
import { openFeatures, type FeatureServices } from './features/broker-features.ts';
import type { Feature } from './features/feature.ts';
import { checkDirectory, ensureNodeIdentity, openLogManager, startupFailure } from './log-directory.ts';
import { MetadataVersionRecorder } from './metadata-version-recorder.ts';
import type { ClientFacingServer, DiskStatus, NodePorts } from './node-ports.ts';
import type { NodeSettings } from './node-settings.ts';
import { openMetadata } from './open-metadata.ts';

/** The parts of a broker that serve requests. */
export interface BrokerServices extends FeatureServices {
  readonly replicas: ReplicaManager;
  readonly producePath: ProducePath;
  readonly producerIds: ProducerIdManager;
  readonly internalProducer: InternalProducer;
  readonly recordSearch: RecordSearch;
  readonly lostJournal: LostJournal;
}

/** The parts that only nodes with the broker role have. */
export interface OpenBroker extends BrokerServices {
  readonly lifecycle: BrokerLifecycle;
  readonly epoch: BrokerEpoch;
}

export interface OpenNode {
  readonly self: BrokerId;
  readonly clusterId: string;
  /** The clock for everything that serves the node's clients. */
  readonly clock: ClusterClock;
  readonly clocks: Pick<ClockExchange, 'acceptTime'>;
  readonly codecs: Codecs;
  readonly metadata: MetadataNode;
  /** Tracks whether the node has caught up with the cluster. The node already serves clients before that. */
  readonly catchUp: CatchUpTracker;
  readonly disk: DiskStatus;
  /** Undefined on a node without the broker role. */
  readonly broker: OpenBroker | undefined;
  /**
   * Shuts the node down. Call once. Rejects if the logs could not be closed cleanly, or if the disk hangs.
   */
  close(clients: ClientFacingServer): Promise<void>;
}

/** Maximum time that a quorum leader waits for another voter to take over when it shuts down, in ms. */
const TRANSFER_MS = 1_000;

/**
 * Resolves when the node can serve clients, which may take until other nodes run. Rejects with `StartupError`
 * if the node must not start. All parts are then closed.
 */
export async function openNode(ports: NodePorts, settings: NodeSettings): Promise<OpenNode> {
  const diskHealth = new DiskHealth(ports, settings.diskHangTimeoutMs);
  const parts = new NodeParts(diskHealth);
  try {
    const watched = { ...ports, disk: diskHealth.disk, openStore: () => diskHealth.openStore() };
    const node = await start({ ...watched, clock: new ClusterClock(ports.clock) }, settings, parts);
    parts.hasStarted = true;
    return { ...node, close: (clients) => diskHealth.unlessHanging(node.close(clients)) };
  } catch (cause) {
    // A full disk fails the closing too, and that error must not replace the reason and its remedy.
    await parts
      .close()
      .catch((error: unknown) => ports.log.warn({ cause: String(error) }, 'the node was not closed cleanly'));
    throw startupFailure(cause, ports.directory);
  }
}

async function start(
  ports: NodePorts & Pick<OpenNode, 'clock'>,
  settings: NodeSettings,
  parts: NodeParts,
): Promise<OpenNode> {
  const { clock, codecs, log, observer } = ports;
  const { config } = settings;
  const known = await checkDirectory(ports, config);
  const { diskHealth } = parts;
  const logManager = await openLogManager(ports, settings, {
    onOffline: () => parts.replicas?.storageFailed(),
    // The start may use the reserve, because retention cannot free any space until the logs are open.
    onDiskFull: () => {
      if (!parts.hasStarted) void parts.logManager?.releaseReserve();
    },
    onSpaceLevel: () => parts.space?.levelChanged(),
  });
  parts.logManager = logManager;
  parts.space = new SpaceMonitor(ports, logManager, {
    onLevel: () => parts.lifecycle?.onDiskChanged(),
    onMeasured: (level) => {
      diskHealth.spaceMeasured();
      if (level !== 'exhausted' || !parts.hasStarted) parts.replicas?.onDiskSpaceAvailable();
    },
  });
  const identity = await ensureNodeIdentity(ports, config, known, logManager);
  const { clusterId } = identity;
  const self = identity.nodeId as BrokerId;
  observer.onStage?.('joining the quorum: the first start needs all voters, later starts need a leader');
  parts.store = await logManager.withReserve(() => ports.openStore());
  const jumpStore = await JumpStore.open(parts.store, clock, (cause) =>
    ports.failure.raise(cause, 'the log directory has failed and cannot be written; the process exits'),
  );
  const { metadata, passedMs } = await openMetadata(ports, settings, {
    identity,
    logManager,
    onDiskFull: () => void logManager.releaseReserve(),
    store: parts.store,
    openNetwork: (peers) => (parts.network = ports.openNetwork(peers)),
  });
  parts.metadata = metadata;
  const clocks = new ClockExchange({ clock, metadata, log, jumpStore, passedMs });
  parts.clocks = clocks;
  parts.directoryLevel = new MetadataVersionRecorder(ports, identity, metadata, (level) => {
    if (level >= formatLevels.journal) logManager.enableJournal();
  });
  diskHealth.start(metadata, logManager.space, () => parts.lifecycle?.onDiskChanged());
  observer.onMetadata?.(metadata);
  parts.catchUp = catchUpOf(ports, settings, metadata, parts);
  const node = { self, clusterId, clock, clocks, codecs, metadata, disk: diskHealth, catchUp: parts.catchUp };
  if (!nodeRole(config).isBroker) {
    return { ...node, broker: undefined, close: (clients) => shutDown(ports, settings, parts, clients) };
  }
  const lifecycle = createBrokerLifecycle(ports, settings, {
    metadata,
    logManager,
    identity,
    wantsFence: () => diskHealth.wantsFence,
    partitionStateBytes: () => parts.features?.services.stateMemory.partitionStateBytes ?? 0,
    withdrawnUntilMs: () => diskHealth.withdrawnUntilMs,
  });
  parts.lifecycle = lifecycle;
  observer.onStage?.('waiting to be registered with the controller');
  const epoch = await waitForRegistration(lifecycle);
  const lostJournal = await LostJournal.open(ports, logManager, metadata.image, self);
  await clocks.synchronize();
  const replicas = createReplicaManager(ports, settings, { self, metadata, logManager, lifecycle, epoch });
  parts.replicas = replicas;
  const context = createFeatureContext(ports, settings, { self, metadata, replicas, epoch });
  replicas.floors.connect(context.calls);
  replicas.thinning.connect(context.calls);
  parts.features = openFeatures(context, settings);
  const { services } = parts.features;
  const producePath = createProducePath(context, services);
  observer.onBroker?.({ replicas, producePath, groups: services.groups });
  observer.onStage?.('opening the partitions');
  await replicas.start();
  // The broker is unfenced only now, so that it can become leader only of partitions whose logs are open.
  lifecycle.start();
  lifecycle.ready();
  observer.onStage?.('catching up with the metadata: the controller has not unfenced this broker yet');
  await lifecycle.unfenced();
  const { producerIds, internalProducer } = context;
  const recordSearch = new RecordSearch({ clock, codecs, replicas });
  return {
    ...node,
    broker: {
      ...services,
      replicas,
      producePath,
      producerIds,
      internalProducer,
      recordSearch,
      lostJournal,
      lifecycle,
      epoch,
    },
    close: (clients) => shutDown(ports, settings, parts, clients, epoch),
  };
}

function catchUpOf(
  { clock, failure }: NodePorts,
  { config, lifecycle }: NodeSettings,
  metadata: MetadataNode,
  parts: NodeParts,
): CatchUpTracker {
  return new CatchUpTracker({
    metadata,
    broker: nodeRole(config).isBroker ? (config.get('node.id') as BrokerId) : undefined,
    isLeaderFaulty: (topic, { partition }) =>
      parts.replicas?.partition(topic, partition)?.leaderError?.error === 'KAFKA_STORAGE_ERROR',
    clock,
    requestTimeoutMs: lifecycle.requestTimeoutMs,
    retryBackoffMs: lifecycle.retryBackoffMs,
    onFatal: (cause) =>
      failure.raise(cause, 'the readiness check failed because of a bug; the process exits'),
  });
}

async function shutDown(
  { failure, log }: NodePorts,
  { controlledShutdownMs }: NodeSettings,
  parts: NodeParts,
  clients: ClientFacingServer,
  epoch?: BrokerEpoch,
): Promise<void> {
  const { lifecycle, replicas, metadata } = parts;
  // After a fatal failure the node must not request a controlled shutdown, because its state cannot be
  // trusted.
  if (lifecycle !== undefined && controlledShutdownMs !== undefined && !failure.isRaised) {
    const isControlled = await lifecycle.shutDown(controlledShutdownMs);
    if (!isControlled) log.warn({}, 'leadership was not transferred within controlled.shutdown.timeout.ms');
    else if (metadata!.image.brokers().some(({ id }) => metadata!.image.isActive(id)))
      await clients.departed?.();
  }
  clients.stop();
  await parts.closeFeatures();
  replicas?.drain();
  await clients.drained();
  // Transferring leadership saves the other voters from waiting for an election timeout.
  if (metadata?.isActive === true && metadata.quorum.voters.length > 1 && !failure.isRaised) {
    await metadata.transferLeadership(undefined, TRANSFER_MS);
  }
  await parts.close(epoch);
}

/**
 * Holds the parts that have been opened so far, so that both a failed startup and a shutdown can close them.
 */
class NodeParts {
  readonly diskHealth: DiskHealth;
  hasStarted = false;
  logManager: LogManager | undefined;
  store: KeyValueStore | undefined;
  network: Network | undefined;
  metadata: MetadataNode | undefined;
  clocks: ClockExchange | undefined;
  directoryLevel: MetadataVersionRecorder | undefined;
  catchUp: CatchUpTracker | undefined;
  space: SpaceMonitor | undefined;
  lifecycle: BrokerLifecycle | undefined;
  replicas: ReplicaManager | undefined;
  features: Feature<FeatureServices> | undefined;

  constructor(diskHealth: DiskHealth) {
    this.diskHealth = diskHealth;
  }

  async closeFeatures(): Promise<void> {
    const { features } = this;
    this.features = undefined;
    await features?.close();
  }

  /**
   * Closes all open parts. Pass `brokerEpoch` if the broker was running: it is stored in the clean-shutdown
   * marker, and reported at the next registration.
   */
  async close(brokerEpoch?: BrokerEpoch): Promise<void> {
    try {
      await this.#closeInOrder(brokerEpoch);
    } finally {
      this.diskHealth.close();
    }
  }

  async #closeInOrder(brokerEpoch: BrokerEpoch | undefined): Promise<void> {
    this.catchUp?.close();
    this.lifecycle?.close();
    await this.closeFeatures();
    await this.replicas?.close();
    await this.space?.close();
    await this.diskHealth.stop();
    this.clocks?.close();
    await this.metadata?.close();
    await this.directoryLevel?.close();
    await this.network?.close();
    await this.store?.close();
    await this.logManager?.close({ brokerEpoch });
  }
}
