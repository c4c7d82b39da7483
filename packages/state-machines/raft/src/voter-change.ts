// Computes the voter set after a change, or the reason to reject it. Only one voter changes at a time, so
// that any majorities of the old and the new set share a voter (Raft thesis, 4.1).
//
// A vote moves to a new directory in two changes: old -> vacant -> new. One change is not safe, because the
// old disk may return: {A, old} and {B, new} would be disjoint majorities. A majority of the set with the
// vacancy consists of the other voters only, so it is also a majority of the sets before and after. Unlike a
// removal, the vacancy keeps in the log that the node is meant to vote: any later leader can finish the move,
// and an operator can cancel it by removing the voter.

import { failure, type Failure } from '@tidemark/core';
import {
  findVoter,
  isSameEndpoint,
  isSameReplica,
  majorityOf,
  MAX_FORMER_ENDPOINTS,
  MAX_VOTERS,
  VACANT_DIRECTORY,
  type ReplicaKey,
  type Voter,
  type VoterSet,
} from './replica.ts';

/** A change that an operator requests. */
export type VoterChange =
  | { readonly type: 'add'; readonly voter: Voter }
  | { readonly type: 'remove'; readonly replica: ReplicaKey };

/**
 * Updates a voter whose node reports a different directory ID or endpoint (like UpdateRaftVoter of KIP-853).
 * Moving the vote to a new directory takes two updates: first to `VACANT_DIRECTORY`, then to the new ID. An
 * update never adds a node ID to the voters.
 */
export interface VoterUpdate {
  readonly type: 'update';
  readonly voter: Voter;
}

/** The leader's view of the replicas, including itself. */
export interface ReplicaHealth {
  /** Whether the replica follows closely enough not to delay commits. */
  isCaughtUp(replica: ReplicaKey): boolean;
  /** Whether the replica has responded within the check-quorum time. */
  isResponding(replica: ReplicaKey): boolean;
}

export function applyVoterChange(
  voters: VoterSet,
  change: VoterChange | VoterUpdate,
  health: ReplicaHealth,
): VoterSet | Failure {
  switch (change.type) {
    case 'add':
      return added(voters, change.voter, health);
    case 'remove':
      return removed(voters, change.replica);
    case 'update':
      return updated(voters, change.voter, health);
  }
}

/**
 * Whether every majority of `a` shares a replica with every majority of `b`. Consecutive voter sets must have
 * this property.
 */
export function majoritiesOverlap(a: VoterSet, b: VoterSet): boolean {
  const replicas = [...a, ...b.filter((voter) => findVoter(a, voter) === undefined)];
  const count = replicas.filter(({ directoryId }) => directoryId !== VACANT_DIRECTORY).length;
  return majorityOf(a.length) + majorityOf(b.length) > count;
}

function updated(voters: VoterSet, voter: Voter, health: ReplicaHealth): VoterSet | Failure {
  const { nodeId } = voter;
  const old = voters.find((each) => each.nodeId === nodeId);
  if (old === undefined) return failure('INVALID_REQUEST', `Node ${nodeId} is not a voter.`);
  const replacedBy = (next: Voter): VoterSet =>
    voters.map((each) => (each === old ? withFormerEndpoints(next, old) : each));
  if (isSameReplica(old, voter)) {
    if (!isSameEndpoint(old.endpoint, voter.endpoint)) return replacedBy(voter);
    return failure('INVALID_REQUEST', `Voter ${nodeId} is up to date.`);
  }
  if (!health.isCaughtUp(voter)) return notCaughtUp(voter);
  if (old.directoryId === VACANT_DIRECTORY) return replacedBy(voter);
  if (health.isResponding(old)) {
    return failure(
      'REPLICA_NOT_AVAILABLE',
      `Voter ${nodeId} still responds from directory ${old.directoryId}. Check that only one process has node.id ${nodeId}.`,
    );
  }
  // Vacate the old disk's vote only if the responding voters can commit that change. A voter set takes effect
  // before it is committed, so the quorum would otherwise stay blocked even if the old disk returned.
  if (voters.filter((each) => health.isResponding(each)).length < majorityOf(voters.length)) {
    return failure('REPLICA_NOT_AVAILABLE', `The voters other than node ${nodeId} are not a majority.`);
  }
  return replacedBy({ ...voter, directoryId: VACANT_DIRECTORY });
}

function withFormerEndpoints(next: Voter, old: Voter): Voter {
  const formerEndpoints = [...(old.formerEndpoints ?? []), old.endpoint].filter(
    (endpoint) => !isSameEndpoint(endpoint, next.endpoint),
  );
  // Drop the second oldest address and keep the original one, because configuration files that were never
  // edited still contain the original.
  if (formerEndpoints.length > MAX_FORMER_ENDPOINTS) formerEndpoints.splice(1, 1);
  return formerEndpoints.length === 0 ? next : { ...next, formerEndpoints };
}

function notCaughtUp({ nodeId, directoryId }: ReplicaKey): Failure {
  return failure(
    'REPLICA_NOT_AVAILABLE',
    `Node ${nodeId} with directory ID ${directoryId} has not caught up with the leader. Start it, and retry when quorum status shows no lag.`,
  );
}

function added(voters: VoterSet, voter: Voter, health: ReplicaHealth): VoterSet | Failure {
  const same = voters.find(({ nodeId }) => nodeId === voter.nodeId);
  if (same !== undefined) {
    const message = isSameReplica(same, voter)
      ? `Node ${voter.nodeId} is already a voter.`
      : `Node ${voter.nodeId} is already a voter with directory ID ${same.directoryId}. Remove that voter first.`;
    return failure('INVALID_REQUEST', message);
  }
  if (voters.length >= MAX_VOTERS) {
    return failure('INVALID_REQUEST', `The quorum already has the maximum of ${voters.length} voters.`);
  }
  if (!health.isCaughtUp(voter)) return notCaughtUp(voter);
  return [...voters, voter].sort((a, b) => a.nodeId - b.nodeId);
}

function removed(voters: VoterSet, replica: ReplicaKey): VoterSet | Failure {
  if (findVoter(voters, replica) === undefined) {
    return failure(
      'INVALID_REQUEST',
      `No voter has node id ${replica.nodeId} and directory id ${replica.directoryId}.`,
    );
  }
  if (voters.length === 1) return failure('INVALID_REQUEST', 'The last voter cannot be removed.');
  const rest = voters.filter((voter) => !isSameReplica(voter, replica));
  const vacant = rest.filter(({ directoryId }) => directoryId === VACANT_DIRECTORY);
  if (rest.length - vacant.length >= majorityOf(rest.length)) return rest;
  const { nodeId } = vacant[0]!;
  return failure(
    'INVALID_REQUEST',
    `The other voters are not a majority, because the disk of node ${nodeId} is being replaced. Wait until it votes again, or remove it first.`,
  );
}
