// Opens the stored metadata of a node and forms the initial quorum with the other controllers. Refuses data that was lost in part or that
// belongs to another cluster, because the votes of this node may have counted on it.

import type { MetadataImage } from '@tidemark/controller';
import { failure, TidemarkError } from '@tidemark/core';
import { ORIGIN } from '@tidemark/raft';
import type { MetadataNodeOptions } from '../metadata-node-options.ts';
import { peerChannels, PeerRouter } from '../peer/peer-router.ts';
import { Formation, isAmong } from './formation.ts';
import { MetadataRoom } from './metadata-room.ts';
import { MetadataStore } from './metadata-store.ts';
import { openReplica, type OpenedReplica } from './open-replica.ts';
import { excludedError, RecoveryFence } from './recovery-fence.ts';
import { NEVER_RECOVERED, type Recoveries } from './recovery-history.ts';

/** The parts of a metadata node that exist before it joins its quorum. */
export interface NodeParts {
  readonly store: MetadataStore;
  readonly room: MetadataRoom;
  readonly opened: OpenedReplica;
  readonly router: PeerRouter;
  readonly formation: Formation;
  readonly fence: RecoveryFence;
  /** This node has just formed the quorum and may lead it at once. */
  readonly isFirstStart: boolean;
}

/**
 * Stays pending while an initial formation waits for other nodes. Rejects with TidemarkError when the data on disk is unreadable, inconsistent
 * or belongs to another quorum. `onRoomLost` is called when the disk is too full for metadata.
 */
export async function openParts(options: MetadataNodeOptions, onRoomLost: () => void): Promise<NodeParts> {
  const { self, endpoint, clock, clusterId, configuredVoters, directory, onWaiting } = options;
  const room = new MetadataRoom({
    clock,
    hasRoom: options.hasRoom ?? (() => Promise.resolve(true)),
    onFull: () => {
      options.onDiskFull?.();
      onRoomLost();
    },
  });
  const store = new MetadataStore(options.store, room, options.hardStateCopy);
  const router = new PeerRouter(options.network);
  const formation = new Formation({
    self,
    endpoint,
    clusterId,
    nodes: configuredVoters.map(({ nodeId }) => nodeId),
    channel: router.channel(peerChannels.formation),
    clock,
    onWaiting,
    onPeer: (replica, at) => directory.heard(replica, at),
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
  // A controller that is not in the configuration can be a voter too, because it may have been added later.
  if (isNew && options.isController) refuseOldLog(options, mayForm);
  if (!isNew && options.isController) refuseLostLog(options);
  if (isNew && mayForm) {
    const voters = await formation.form();
    if (isAmong(voters, self)) {
      await store.saveFormation(voters);
      isFirstStart = voters[0]!.nodeId === self.nodeId;
    }
  }
  const opened = await openReplica(store, options.log);
  checkCluster(options, opened.image);
  return { store, room, opened, router, formation, fence, isFirstStart };
}

/** Rejects if this node was excluded. Discards the metadata of a node that rejoins; a crash in between repeats that. */
async function loadRecoveries(store: MetadataStore, { log }: MetadataNodeOptions): Promise<Recoveries> {
  const { recoveries, membership } = await store.loadRecoveryState();
  if (membership === 'member') return recoveries;
  if (membership === 'excluded') throw excludedError();
  await log.truncateFullyAndStartAt(ORIGIN.endOffset);
  await store.replaceImage([], { position: ORIGIN, voters: [] });
  await store.saveRecoveryState(NEVER_RECOVERED);
  return NEVER_RECOVERED.recoveries;
}

/** Throws INCONSISTENT_CLUSTER_ID if the metadata belongs to another cluster. */
export function checkCluster({ clusterId }: MetadataNodeOptions, image: MetadataImage): void {
  if (image.clusterId === '' || image.clusterId === clusterId) return;
  const message = `The voters belong to cluster ${image.clusterId}, but this node belongs to ${clusterId}. Correct cluster.id or controller.quorum.voters.`;
  throw TidemarkError.from(failure('INCONSISTENT_CLUSTER_ID', message));
}

/**
 * Other nodes counted entries in the lost log as persisted here, and a stored image can be older. Nodes that do not vote just receive the
 * log again.
 */
function refuseLostLog({ isLogNew }: MetadataNodeOptions): void {
  if (isLogNew !== true) return;
  throw TidemarkError.from(
    failure(
      'KAFKA_STORAGE_ERROR',
      'The data directory has the voting state of this controller but not its metadata log. Restore the log, or empty the directory so that this node joins the quorum again.',
    ),
  );
}

/** A log without a hard state was written when this node ran alone. Its votes then did not affect other nodes. */
function refuseOldLog({ log, configuredVoters }: MetadataNodeOptions, mayForm: boolean): void {
  if (log.nextOffset === 0 || (mayForm && configuredVoters.length === 1)) return;
  throw TidemarkError.from(
    failure(
      'KAFKA_STORAGE_ERROR',
      'The data directory has a metadata log but not the voting state of this node. Start the node once with only itself in controller.quorum.voters, or empty the directory so that it joins the quorum again.',
    ),
  );
}
