// Replica identity: a node id and a directory id. A node that restarts with an empty disk has a new directory
// id and counts as a new replica, because it has forgotten its votes and log (KIP-853).

import type { NodeId, PeerEndpoint } from '@tidemark/core';

export interface ReplicaKey {
  readonly nodeId: NodeId;
  /** A UUID generated with the data directory, in the same text form as a topic id. */
  readonly directoryId: string;
}

export interface Voter extends ReplicaKey {
  readonly endpoint: PeerEndpoint;
  /** The previous addresses of the node, oldest first. Configuration files may still contain them. */
  readonly formerEndpoints?: readonly PeerEndpoint[];
}

/** Sorted by node id, without duplicates, at most `MAX_VOTERS`. */
export type VoterSet = readonly Voter[];

export const MAX_VOTERS = 9;
export const MAX_FORMER_ENDPOINTS = 16;

/**
 * The directory id of a voter whose disk is being replaced: the zero UUID. No replica has it, so this voter
 * counts towards the size of the quorum but never votes or acknowledges. See voter-change.ts.
 */
export const VACANT_DIRECTORY = 'AAAAAAAAAAAAAAAAAAAAAA';

export function isSameEndpoint(a: PeerEndpoint, b: PeerEndpoint | undefined): boolean {
  return a.host === b?.host && a.port === b.port;
}

export function isSameReplica(a: ReplicaKey | undefined, b: ReplicaKey | undefined): boolean {
  return a !== undefined && b !== undefined && a.nodeId === b.nodeId && a.directoryId === b.directoryId;
}

/** The voter with the same node id and directory id. */
export function findVoter(voters: VoterSet, replica: ReplicaKey): Voter | undefined {
  return voters.find((voter) => isSameReplica(voter, replica));
}

/** A key for maps and log messages, such as `3:Kq0…`. */
export function replicaName({ nodeId, directoryId }: ReplicaKey): string {
  return `${nodeId}:${directoryId}`;
}

/** The size of a majority of `count` voters. */
export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}
