// The composition root of the server process: binds the listeners, opens a node with the ports of this
// machine, and serves clients. It does not read the environment, set exit codes or handle signals. This is up
// to the caller.

import { join, resolve } from 'node:path';
import type { Tracer } from '@opentelemetry/api';
import type { Logger } from 'pino';
import { isBrokerContext } from '@tidemark/api';
import { PeriodicTask, WorkScheduler } from '@tidemark/async';
import { nodeCodecs } from '@tidemark/compression';
import { brokerConfigWith, type BrokerConfig } from '@tidemark/config';
import type { BufferPool, BrokerId, Clock, Disk, KeyValueStore, ObjectStore, Prng } from '@tidemark/core';
import { HealthRegistry, nodeEventLoop } from '@tidemark/grpc';
import type { TcpNetwork } from '@tidemark/net';
import {
  METADATA_STORE_NAME,
  nodeSettings,
  openNode,
  withConstants,
  type ClientFacingServer,
  type OpenNode,
  type DiskStatus,
  type NodeConstants,
  type NodeObserver,
} from '@tidemark/node';
import { LevelDbStore } from '../disk/leveldb-store.ts';
import { logDirSpace, NodeDisk } from '../disk/node-disk.ts';
import { PUBLIC_SERVICES } from '../grpc/services.ts';
import { serveConsole } from '../listeners/console-listener.ts';
import { createListenerInspector } from '../listeners/listener-inspector.ts';
import { Listeners, type ListenersOptions } from '../listeners/listeners.ts';
import { ReadinessMonitor } from '../listeners/readiness-monitor.ts';
import { Readiness } from '../listeners/readiness.ts';
import { MetricsPage } from '../metrics/metrics-page.ts';
import { ReplicationMetrics } from '../metrics/replication-metrics.ts';
import { RequestMetrics } from '../metrics/request-metrics.ts';
import { StorageMetrics } from '../metrics/storage-metrics.ts';
import { PeerCalls } from '../network/peer-calls.ts';
import { openPeerNetwork, peerIdentifier } from '../network/peer-network.ts';
import { clientMemory, RequestServer } from '../request-server.ts';
import { checkPeerCertificate } from '../security/peer-certificate-check.ts';
import { openTokenVerifier } from '../security/token-verifier.ts';
import { registeredTracer, Tracing } from '../tracing.ts';
import { backupCipherOf, brokerObjectStore } from './broker-object-store.ts';
import { FailureSignal } from './failure-signal.ts';
import { maxLogDescriptors, processLimits } from './file-descriptors.ts';
import { heapLimitBytes, oldSpaceLimitBytes } from './heap-limits.ts';
import { createLogger } from './logger.ts';
import { warnIfMemoryLow } from './memory-sizing.ts';
import { NodeClock } from './node-clock.ts';
import { NodePrng } from './node-prng.ts';
import { shareHeap } from './shared-heap.ts';
import { ThreadBatchWorker } from './thread-batch-worker.ts';
import { maxPartitionSyncs } from './thread-pool.ts';

export interface BrokerOptions {
  readonly config: BrokerConfig;
  /** For tests: replaces values that are not settings. */
  readonly constants?: NodeConstants;
  /** Default: JSON lines on stderr at `logging.level`. */
  readonly log?: Logger;
  /** The `AWS_*` variables for the object store. Default: none. */
  readonly environment?: NodeJS.ProcessEnv;
  readonly clock?: Clock;
  readonly prng?: Prng;
  /** Default: the tracer registered with the OpenTelemetry API, if any. */
  readonly tracer?: Tracer;
  /** Opens the disk for a folder. Default: the file system. */
  readonly diskAt?: (folder: string) => Disk;
  /** Opens the metadata store in a folder. Default: LevelDB. */
  readonly storeAt?: (folder: string) => Promise<KeyValueStore>;
  /**
   * Called with the cause of a fatal failure, like `RunningBroker.failed`. If the node is still starting, its
   * start may never end.
   */
  readonly onFailure?: (cause: unknown) => void;
  /**
   * Called before the first disk operation and when the disk's state changes, always with the same object.
   */
  readonly onDisk?: (status: DiskStatus) => void;
  /** Called when the ports are bound, before the node joins the quorum, with `host:port` by listener name. */
  readonly onListening?: (addresses: Readonly<Record<string, string>>) => void;
}

export interface RunningBroker {
  readonly nodeId: BrokerId;
  readonly clusterId: string;
  /** Bound ports by listener name: CLIENT, PEER, HTTP. */
  readonly ports: ReadonlyMap<string, number>;
  /** `host:port` by listener name. */
  readonly addresses: Readonly<Record<string, string>>;
  /**
   * Resolves with the cause of a fatal failure, such as a bug or a failed disk. The caller must then close
   * the node and exit the process.
   */
  readonly failed: Promise<unknown>;
  /**
   * Completes pending requests, flushes the logs and closes the folder cleanly. `graceMs` limits the time for
   * pending calls. Default: 5,000.
   */
  close(graceMs?: number): Promise<void>;
}

const DEFAULT_GRACE_MS = 5_000;
/**
 * Fraction of the grace period for which a shutdown first waits for QueueService workers to finish their
 * jobs. The wait must be short, because Docker kills a process after 10 s.
 */
const JOB_GRACE_PART = 0.4;
/** Fraction of the grace period for which Kafka clients may look for the new leaders. */
const DEPARTURE_GRACE_PART = 0.6;

/** Reports the stages of the start and the state of the disk. */
function readinessObserver(
  readiness: Readiness,
  listeners: Listeners,
  { onDisk }: BrokerOptions,
): NodeObserver {
  let wasWithdrawn = false;
  return {
    onStage: (stage) => readiness.block('starting', stage),
    onDisk: (status) => {
      if (status.problem === undefined || status.isProblemShared) readiness.clear('disk');
      else readiness.block('disk', status.problem);
      if (status.isWithdrawn && !wasWithdrawn) listeners.disconnectClients();
      wasWithdrawn = status.isWithdrawn;
      onDisk?.(status);
    },
  };
}

function startingReadiness(health: HealthRegistry): Readiness {
  for (const service of ['', ...PUBLIC_SERVICES]) health.set(service, 'NOT_SERVING');
  const readiness = new Readiness(health);
  readiness.block('starting', 'the node is starting');
  return readiness;
}

/** Starts a node. Throws `StartupError` if the node must not start. All resources have then been released. */
export async function startBroker(options: BrokerOptions): Promise<RunningBroker> {
  const { config, clock = new NodeClock() } = options;
  const log = options.log ?? createLogger(config.get('logging.level'), { node: config.get('node.id') });
  const health = new HealthRegistry();
  const readiness = startingReadiness(health);
  let page: MetricsPage | undefined;
  const requests = new RequestMetrics();
  const shared = { config, clock, log, scheduler: new WorkScheduler(clock, nodeEventLoop) };
  warnIfMemoryLow(config, log);
  const verifyToken = await openTokenVerifier(config, log);
  const objectStore = await brokerObjectStore(config, options.environment);
  const listeners = await Listeners.bind({
    ...shared,
    memory: clientMemory(config, clock),
    metrics: requests.security,
    http: httpOptions(readiness, log, () => page),
  });
  const failure = new FailureSignal(log);
  if (options.onFailure !== undefined) void failure.raised.then(options.onFailure);
  const batchWorker = startBatchWorker(clock, log);
  try {
    checkPeerCertificate(config, listeners);
    options.onListening?.(listeners.addresses);
    const [storage, replication] = [new StorageMetrics(), new ReplicationMetrics()];
    const tracing = new Tracing(() => options.tracer ?? registeredTracer(), clock);
    const folder = resolve(config.get('log.dirs')[0]!);
    const peerCalls: PeerCalls = new PeerCalls({ ...shared, listeners, metadata: () => node.metadata });
    let network: TcpNetwork | undefined;
    const peerContext = { config, clock, log, listeners, metrics: requests.security, calls: peerCalls };
    const node = await openNode(
      {
        clock,
        prng: options.prng ?? new NodePrng(),
        log,
        failure,
        batchWorker,
        objectStore,
        codecs: nodeCodecs(),
        buffers: listeners.received.CLIENT.buffers,
        ...storagePorts(options, folder, storage),
        openNetwork: (peers) => (network = openPeerNetwork(peerContext, peers)),
        identifyPeer: peerIdentifier(peerContext),
        advertised: listeners.advertised,
        observer: {
          ...readinessObserver(readiness, listeners, options),
          replicas: tracing.beside(replication),
        },
      },
      withConstants(nodeSettings(config, heapLimitBytes()), options.constants),
    );
    const process = {
      ...shared,
      memory: listeners.received.CLIENT.node,
      tracing,
      metrics: requests,
      peerCalls,
      onFatal: (cause: unknown) => failure.raise(cause, 'the process exits because of a bug'),
      logDirSpace: () => logDirSpace(folder),
      listenerInspector: createListenerInspector(peerContext),
    };
    const server = new RequestServer(node, process, verifyToken);
    page = new MetricsPage({
      context: server.context,
      readiness,
      storage,
      replication,
      objectStore,
      network: network!,
      connections: () => listeners.connectionCount,
      received: listeners.received,
      disk: node.disk,
      folder,
    });
    followConnectionLimits(config, node, listeners);
    if (objectStore !== undefined) await node.broker?.backups.awaitedRestore.detect(node.clusterId);
    server.serve(listeners, health);
    await serveConsole(server, listeners);
    const lifecycle = node.broker?.lifecycle;
    const serving = new ReadinessMonitor({ ...node, clock, config, readiness, lifecycle });
    const stopSharing = shareHeapOf(server);
    const trimming = trimRegularly(listeners.received.CLIENT.buffers, clock, process.onFatal);
    readiness.clear('starting');
    let closed: Promise<void> | undefined;
    const close = async (graceMs: number): Promise<void> => {
      serving.close();
      stopSharing();
      readiness.block('draining', 'the node is shutting down');
      await closeNode(node, server, graceMs, clientServer(server, health, listeners, objectStore, graceMs));
      await Promise.all([batchWorker.close(), trimming.close()]);
      page?.close();
      peerCalls.close();
      await listeners.close(0);
    };
    return {
      nodeId: node.self,
      clusterId: node.clusterId,
      ports: listeners.ports,
      addresses: listeners.addresses,
      failed: failure.raised,
      close: (graceMs = DEFAULT_GRACE_MS) => (closed ??= close(graceMs)),
    };
  } catch (thrown) {
    objectStore?.close();
    await batchWorker.close();
    await listeners.close(0);
    throw thrown;
  }
}

const httpOptions = (
  readiness: Readiness,
  log: Logger,
  page: () => MetricsPage | undefined,
): ListenersOptions['http'] => ({
  readiness,
  metrics: () => page()?.render() ?? Promise.resolve({ contentType: 'text/plain', text: '# starting\n' }),
  onError: (cause) => log.error({ err: cause }, 'an HTTP request failed'),
});

const TRIM_INTERVAL_MS = 60_000;

const trimRegularly = (buffers: BufferPool, clock: Clock, onError: (cause: unknown) => void): PeriodicTask =>
  new PeriodicTask(clock, TRIM_INTERVAL_MS, () => Promise.resolve().then(() => buffers.trim()), onError);

const startBatchWorker = (clock: Clock, log: Logger): ThreadBatchWorker =>
  new ThreadBatchWorker(clock, (cause) => log.error({ err: cause }, 'the thread for large batches failed'));

/**
 * Shuts the node down. The streams of the public API are ended first, so that the node can still store the
 * data that they have received.
 */
async function closeNode(
  node: OpenNode,
  { context }: RequestServer,
  graceMs: number,
  clients: ClientFacingServer,
): Promise<void> {
  await context.publicCalls.close(graceMs * JOB_GRACE_PART);
  await context.queueGateway.close(graceMs * JOB_GRACE_PART);
  await node.close(clients);
}

function clientServer(
  server: RequestServer,
  health: HealthRegistry,
  listeners: Listeners,
  objectStore: ObjectStore | undefined,
  graceMs: number,
): ClientFacingServer {
  return {
    departed: () => listeners.kafkaClientsDeparted(graceMs * DEPARTURE_GRACE_PART),
    stop: () => {
      health.close();
      server.close();
      // The rest of the shutdown must not wait for a slow store.
      objectStore?.close();
    },
    drained: () => listeners.closeClients(graceMs),
  };
}

function storagePorts({ config, diskAt, storeAt }: BrokerOptions, folder: string, metrics: StorageMetrics) {
  const storePath = join(folder, METADATA_STORE_NAME);
  return {
    disk: diskAt?.(folder) ?? new NodeDisk(folder, (durationMs) => metrics.fsync.observe(durationMs)),
    directory: folder,
    maxOpenFiles: maxLogDescriptors(processLimits()),
    maxSyncs: maxPartitionSyncs(process.env),
    openStore: () => storeAt?.(storePath) ?? LevelDbStore.open(storePath),
    backupCipher: backupCipherOf(config),
  };
}

/** Applies the dynamic connection limits now and after each change of the metadata. */
function followConnectionLimits(
  config: BrokerConfig,
  { self, metadata }: Pick<Awaited<ReturnType<typeof openNode>>, 'self' | 'metadata'>,
  listeners: Listeners,
): void {
  const apply = (image: typeof metadata.image): void =>
    listeners.limitConnections(brokerConfigWith(config, image.brokerConfigs(''), image.brokerConfigs(self)));
  apply(metadata.image);
  metadata.onImage(apply);
}

function shareHeapOf({ context }: RequestServer): () => void {
  const stateBytes = (): number =>
    isBrokerContext(context)
      ? context.config.get('state.max.bytes') -
        context.stateMemory.freeBytes +
        context.sharePartitions.workingBytes
      : 0;
  return shareHeap({ ...context, heapBytes: oldSpaceLimitBytes(), stateBytes });
}
