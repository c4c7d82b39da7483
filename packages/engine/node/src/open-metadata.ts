// Opens the node's metadata replica: its log, its connections to peers, and the quorum. During a cluster's
// first start this waits for the other voters.

import { nodeRole } from '@tidemark/config';
import { Controller } from '@tidemark/controller';
import {
  DiskError,
  invariant,
  TidemarkError,
  type BrokerId,
  type Clock,
  type KeyValueStore,
  type NodeId,
} from '@tidemark/core';
import { isDataLossError, type LogConfig, type LogManager, type PartitionLog } from '@tidemark/log';
import {
  METADATA_LOG_NAME,
  METADATA_TOPIC_ID,
  MetadataNode,
  PeerDirectory,
  type VoterAddress,
  HardStateCopy,
} from '@tidemark/quorum';
import type { RaftObserver } from '@tidemark/raft';
import { logFitness } from './fitness-warnings.ts';
import type { MetaProperties } from './meta-properties.ts';
import { warnOfLosses } from './loss-warnings.ts';
import type { NodeLogger, NodePorts } from './node-ports.ts';
import type { NodeSettings } from './node-settings.ts';
import { LOST_METADATA_REMEDY, StartupError } from './startup-error.ts';
import { discoverVoters } from './voter-discovery.ts';

export interface OpenMetadataOptions extends Pick<NodePorts, 'openNetwork'> {
  readonly identity: MetaProperties;
  readonly logManager: LogManager;
  readonly store: KeyValueStore;
  readonly onDiskFull: () => void;
}

/** Minimum interval between log messages about a full disk, in ms. */
const LOG_INTERVAL_MS = 60_000;

/** `passedMs` is the latest confirmed wall time in the metadata log, or 0. */
export async function openMetadata(
  { clock, prng, disk, log, failure, observer, advertised, identifyPeer }: NodePorts,
  { config, metadata: settings, metadataLog, highestLevel }: NodeSettings,
  { identity, logManager, store, openNetwork, onDiskFull }: OpenMetadataOptions,
): Promise<{ readonly metadata: MetadataNode; readonly passedMs: number }> {
  const { clusterId, directoryId } = identity;
  const nodeId = identity.nodeId as NodeId;
  const role = nodeRole(config);
  // A node without a PEER listener is a single-node cluster, so its endpoint is never used.
  const { host, port } = advertised.find(({ kind }) => kind === 'PEER') ?? { host: 'localhost', port: 0 };
  const endpoint = { host, port };
  let configuredVoters: readonly VoterAddress[] =
    role.membership === 'alone'
      ? [{ nodeId, endpoint }]
      : role.voters.map((voter) => ({
          nodeId: voter.nodeId as NodeId,
          endpoint: { host: voter.host, port: voter.port },
        }));
  const directory = new PeerDirectory(configuredVoters);
  const isLogNew = !logManager.listPartitions().some(({ name }) => name === METADATA_LOG_NAME);
  const partition = await logManager.withReserve(() =>
    openMetadataLog(logManager, metadataLog, role.isController, log),
  );
  const passedMs = (await partition.maxTimestamp())?.timestampMs ?? 0;
  const network = openNetwork(directory);
  // Voter discovery needs the network to be open, because other nodes, and this node itself, connect to this
  // node to ask for its ID.
  if (role.bootstrapServers.length > 0) {
    invariant(identifyPeer !== undefined, 'bootstrap servers need a way to identify peers');
    configuredVoters = await discoverVoters({
      self: { nodeId, endpoint },
      servers: role.bootstrapServers,
      needs: !role.isController ? 'one' : partition.nextOffset === 0 ? 'all' : 'none',
      identify: identifyPeer,
      clock,
      log,
    });
    directory.configure(configuredVoters);
  }
  log.info(
    { nodeId, directoryId, membership: role.membership, voters: config.get('controller.quorum.voters') },
    'joining the quorum',
  );
  const metadata = await MetadataNode.open({
    ...settings,
    endpoint,
    clusterId,
    configuredVoters,
    directory,
    config,
    isLogNew,
    store,
    network,
    clock,
    prng,
    self: { nodeId, directoryId },
    isController: role.isController,
    broker: role.isBroker ? (identity.nodeId as BrokerId) : undefined,
    log: partition,
    hardStateCopy: new HardStateCopy(disk),
    controller: new Controller(config, highestLevel, highestLevel),
    observer: loggingObserver(log, observer.raft),
    onWaiting: (missing) =>
      log.info({ missing }, 'waiting for the other voters: all of them must be running for the first start'),
    onRecovered: (atMs) =>
      log.warn({ recoveredAtMs: atMs }, 'the quorum was recovered: this node joins the new one'),
    onActive: (isActive) =>
      log.info(
        {},
        isActive ? 'this node is the active controller' : 'this node is no longer the active controller',
      ),
    onRefused: (broker) =>
      log.info({ broker }, 'a broker sends no heartbeats and refuses connections: fencing it'),
    onLinkCut: (brokers, successor) =>
      log.warn({ brokers, successor }, 'the link to a broker is cut: handing over the controller role'),
    onUnreachable: (broker) =>
      log.warn({ broker }, 'a broker does not respond to most of the nodes that monitor it: fencing it'),
    onTaskDone: (command) => {
      if (command.type === 'repairReplicas') {
        for (const { topic, partition, replicas, reason } of command.moves)
          log.info(
            { topic, partition, replicas, reason },
            replicas === undefined ? 'cancelled the move of a replica' : 'moving a replica',
          );
      }
      if (command.type !== 'alterImpairments') return;
      const broker = command.brokerId;
      const cause = command.impairments.map((each) => each.cause).join('; ');
      if (cause === '') log.info({ broker }, 'a broker is no longer impaired: it may lead again');
      else log.warn({ broker, cause }, 'a broker is impaired: other replicas lead where they can do better');
    },
    onTaskFailed: (command, cause) =>
      log.warn({ command: command.type, cause: cause.message }, 'a controller task failed'),
    onFatal: (cause) => failure.raise(cause, whatFailed(cause)),
    hasSpace: () => logManager.hasSpace(),
    onDiskFull: diskFullLogger(clock, log, onDiskFull),
  });
  // Other nodes would repeat the warnings, also long afterwards when they catch up.
  metadata.onImage((image, previous) => {
    if (metadata.isActive) warnOfLosses(image, previous, log);
    if (image.parts.brokers === previous.parts.brokers) return;
    for (const { id } of image.brokers())
      if (metadata.isActive || id === identity.nodeId) logFitness(image, previous, id, log);
  });
  return { metadata, passedMs };
}

/**
 * Opens the metadata log. If the log has lost records, a node without the controller role discards it and
 * replicates it again. A controller refuses to start instead, because the quorum may have counted the lost
 * records towards a commit.
 */
export async function openMetadataLog(
  logManager: LogManager,
  config: LogConfig,
  isController: boolean,
  log: Pick<NodeLogger, 'warn'>,
): Promise<PartitionLog> {
  try {
    return await logManager.openPartition(METADATA_LOG_NAME, METADATA_TOPIC_ID, config);
  } catch (cause) {
    if (!isDataLossError(cause)) throw cause;
    if (isController) {
      throw new StartupError(
        `the metadata log of this controller is incomplete (${cause.detail})`,
        LOST_METADATA_REMEDY,
        { cause },
      );
    }
    log.warn({ err: cause }, 'the metadata log is incomplete and is copied again');
  }
  await logManager.setAside(METADATA_LOG_NAME);
  await logManager.deletePartition(METADATA_LOG_NAME);
  return logManager.openPartition(METADATA_LOG_NAME, METADATA_TOPIC_ID, config);
}

function loggingObserver(log: NodeLogger, observer: RaftObserver | undefined): RaftObserver {
  return {
    ...observer,
    roleChanged: (role, term, leader) => {
      log.info({ role, term, leader: leader?.nodeId }, 'role in the quorum');
      observer?.roleChanged?.(role, term, leader);
    },
    votersChanged: (voters) => {
      log.info({ voters: voters.map((each) => each.nodeId) }, 'voters of the quorum');
      observer?.votersChanged?.(voters);
    },
  };
}

function diskFullLogger(clock: Clock, log: NodeLogger, onDiskFull: () => void): () => void {
  let reportedMs = -Infinity;
  return () => {
    onDiskFull();
    const nowMs = clock.monotonicMs();
    if (nowMs - reportedMs < LOG_INTERVAL_MS) return;
    reportedMs = nowMs;
    log.error(
      {},
      'the disk is full: this node cannot persist metadata and does not take part in the quorum until there is free space',
    );
  };
}

function whatFailed(cause: unknown): string {
  if (cause instanceof TidemarkError && cause.error === 'DUPLICATE_BROKER_REGISTRATION')
    return "another host has this node's ID; the process exits";
  return cause instanceof TidemarkError || cause instanceof DiskError
    ? 'this node cannot process the metadata; the process exits'
    : 'the quorum failed because of a bug; the process exits';
}
