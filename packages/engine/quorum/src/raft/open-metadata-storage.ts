// Opens the stored metadata of a node and forms the initial quorum with the other controllers. Rejects a data
// directory that belongs to another cluster. Also rejects one that has lost part of its data, because the
// quorum may rely on this node's earlier votes and acknowledgements.

import type { MetadataImage } from '@tidemark/controller';
import { failure, FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION, TidemarkError } from '@tidemark/core';
import { EMPTY_LOG_POSITION } from '@tidemark/raft';
import type { MetadataNodeOptions } from '../metadata-node-options.ts';
import { NodeClaims } from '../peer/node-claims.ts';
import { peerChannels, PeerRouter } from '../peer/peer-router.ts';
import { DiskSpaceGuard } from './disk-space-guard.ts';
import { MetadataStore } from './metadata-store.ts';
import { openReplica, type OpenedReplica } from './open-replica.ts';
import { QuorumBootstrap, isAmongVoters } from './quorum-bootstrap.ts';
import { excludedError, RecoveryFence } from './recovery-fence.ts';
import { NEVER_RECOVERED, type RecoveryHistory } from './recovery-history.ts';

/** The parts of a metadata node that exist before it joins its quorum. */
export interface MetadataStorage {
  readonly store: MetadataStore;
  readonly diskSpace: DiskSpaceGuard;
  readonly opened: OpenedReplica;
  readonly router: PeerRouter;
  readonly quorumBootstrap: QuorumBootstrap;
  readonly claims: NodeClaims;
  readonly fence: RecoveryFence;
  /** This node has just formed the quorum and may lead it at once. */
  readonly isFirstStart: boolean;
}

/**
 * Stays pending while an initial formation waits for other nodes. Rejects with TidemarkError when the data on
 * disk is unreadable, inconsistent or belongs to another quorum. `onDiskFull` is called when the disk is too
 * full for metadata.
 */
export async function openMetadataStorage(
  options: MetadataNodeOptions,
  onDiskFull: () => void,
): Promise<MetadataStorage> {
  const { self, endpoint, clock, clusterId, configuredVoters, directory, onWaiting } = options;
  const diskSpace = new DiskSpaceGuard({
    clock,
    hasSpace: options.hasSpace ?? (() => Promise.resolve(true)),
    onFull: () => {
      options.onDiskFull?.();
      onDiskFull();
    },
  });
  const store = new MetadataStore(options.store, diskSpace, options.hardStateCopy);
  const router = new PeerRouter(options.network);
  const claims = new NodeClaims(options, router.channel(peerChannels.nodeClaims));
  const quorumBootstrap = new QuorumBootstrap({
    self,
    endpoint,
    clusterId,
    nodes: configuredVoters.map(({ nodeId }) => nodeId),
    channel: router.channel(peerChannels.quorumBootstrap),
    clock,
    onWaiting,
    onPeer: (replica, at, isNew) => {
      directory.heard(replica, at);
      if (isNew) claims.onNewDisk(replica, at);
    },
  });
  const fence = new RecoveryFence({
    router,
    store,
    recoveries: await loadRecoveries(store, options),
    peers: configuredVoters.map(({ nodeId }) => nodeId),
    clock,
    onJoined: (recoveries) => options.onRecovered?.(recoveries.at(-1)!.atMs),
  });
  const mayForm = options.isController && configuredVoters.some(({ nodeId }) => nodeId === self.nodeId);
  let isFirstStart = false;
  const isNew = (await store.loadHardState()) === undefined;
  // Check every controller, even one that is not in `controller.quorum.voters`, because it may have been
  // added as a voter later.
  if (isNew && options.isController) rejectOldLog(options, mayForm);
  if (!isNew && options.isController) rejectLostLog(options);
  if (isNew && mayForm) {
    const voters = await quorumBootstrap.form();
    if (isAmongVoters(voters, self)) {
      await store.saveBootstrap(voters);
      isFirstStart = voters[0]!.nodeId === self.nodeId;
    }
  }
  const opened = await openReplica(store, options.log);
  checkImage(options, opened.image);
  return { store, diskSpace, opened, router, quorumBootstrap, claims, fence, isFirstStart };
}

/**
 * Loads the history of quorum recoveries. Rejects if a recovery has excluded this node. If an operator has
 * told the node to rejoin, its metadata is discarded first. After a crash during that step, the next start
 * repeats it.
 */
async function loadRecoveries(store: MetadataStore, { log }: MetadataNodeOptions): Promise<RecoveryHistory> {
  const { recoveries, membership } = await store.loadRecoveryState();
  if (membership === 'member') return recoveries;
  if (membership === 'excluded') throw excludedError();
  await log.truncateFullyAndStartAt(EMPTY_LOG_POSITION.endOffset);
  await store.replaceImage([], { position: EMPTY_LOG_POSITION, voters: [] });
  await store.saveRecoveryState(NEVER_RECOVERED);
  return NEVER_RECOVERED.recoveries;
}

/**
 * Throws INCONSISTENT_CLUSTER_ID if the metadata belongs to another cluster, and UNSUPPORTED_VERSION if this
 * node cannot use its level.
 */
export function checkImage(options: MetadataNodeOptions, image: MetadataImage): void {
  checkClusterId(options, image);
  const { highestLevel } = options.controller;
  const level = image.metadataVersion;
  if (level === 0 || (level >= FIRST_METADATA_VERSION_LEVEL && level <= highestLevel)) return;
  const remedy =
    level > highestLevel
      ? 'Start this node with a newer version.'
      : 'The cluster was created by a development build and cannot be upgraded. Create a new cluster.';
  const message = `The cluster has ${METADATA_VERSION} ${level}, and this version supports ${FIRST_METADATA_VERSION_LEVEL} to ${highestLevel}. ${remedy}`;
  throw TidemarkError.from(failure('UNSUPPORTED_VERSION', message));
}

function checkClusterId({ clusterId }: MetadataNodeOptions, image: MetadataImage): void {
  if (image.clusterId === '' || image.clusterId === clusterId) return;
  const message = `The voters belong to cluster ${image.clusterId}, but this node belongs to ${clusterId}. Correct cluster.id or controller.quorum.voters.`;
  throw TidemarkError.from(failure('INCONSISTENT_CLUSTER_ID', message));
}

/**
 * Throws if a controller has its term and vote, but has lost its metadata log. Other nodes have counted the
 * lost entries as persisted here, and the stored image may not contain them. Nodes that do not vote need no
 * such check, because they just receive the log again.
 */
function rejectLostLog({ isLogNew }: MetadataNodeOptions): void {
  if (isLogNew !== true) return;
  throw TidemarkError.from(
    failure(
      'KAFKA_STORAGE_ERROR',
      'The data directory has the voting state of this controller but not its metadata log. Restore the log, or empty the directory so that this node joins the quorum again.',
    ),
  );
}

/**
 * Throws if a controller has a metadata log, but no stored term and vote. That is accepted only if the node
 * is the sole configured voter, because its votes then did not affect other nodes.
 */
function rejectOldLog({ log, configuredVoters }: MetadataNodeOptions, mayForm: boolean): void {
  if (log.nextOffset === 0 || (mayForm && configuredVoters.length === 1)) return;
  throw TidemarkError.from(
    failure(
      'KAFKA_STORAGE_ERROR',
      'The data directory has a metadata log but not the voting state of this node. Start the node once with only itself in controller.quorum.voters, or empty the directory so that it joins the quorum again.',
    ),
  );
}
