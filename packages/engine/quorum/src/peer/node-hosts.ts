// Finds the disk and the address that the metadata has for a node ID.

import { hasLostLastCopy, lostCandidates, type MetadataImage } from '@tidemark/controller';
import type { NodeId, PeerEndpoint } from '@tidemark/core';
import type { VoterSet } from '@tidemark/raft';

/** Peers known from the metadata. */
export interface KnownPeers {
  readonly voters: VoterSet;
  readonly image: MetadataImage;
}

export interface NodeHost {
  readonly directoryId: string;
  readonly endpoint: PeerEndpoint;
}

/**
 * The host of a node ID according to the voter set, and according to its broker registration. The two can
 * differ, because they are updated one after the other when the node moves.
 */
export interface NodeHosts {
  readonly voter: NodeHost | undefined;
  readonly broker: NodeHost | undefined;
}

export function findHosts({ voters, image }: KnownPeers, node: NodeId): NodeHosts {
  const broker = image.broker(node);
  const endpoint = broker?.endpoints.find(({ name }) => name === 'PEER');
  return {
    voter: voters.find(({ nodeId }) => nodeId === node),
    broker: broker && endpoint && { directoryId: broker.directoryId, endpoint },
  };
}

/** Whether a partition is offline until this log directory returns. */
export function hasLastCopy(image: MetadataImage, directoryId: string): boolean {
  return [...image.index.leaderless.entries()].some(([topicId]) =>
    image
      .topicById(topicId)!
      .partitions.some(
        (each) =>
          hasLostLastCopy(each) && lostCandidates(each).some((lost) => lost.directoryId === directoryId),
      ),
  );
}
