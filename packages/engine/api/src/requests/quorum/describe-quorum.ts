// QuorumService.DescribeQuorum. The leader first confirms that it still leads. Other nodes return the
// leader's address, or their own view if `allow_stale` is set. Without a majority, that view is the only one
// available.

import type {
  DescribeQuorumRequestOutput,
  DescribeQuorumResponse,
  QuorumReplica,
  QuorumReplicaState,
  QuorumRole,
} from '@tidemark/messages';
import { isSameReplica, type ReplicaKey, type Role } from '@tidemark/raft';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { forwardToController, defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { notControllerError } from './controller-hint.ts';
import type { QuorumContext, ReplicaProgress } from './quorum-context.ts';

const ROLES: Readonly<Record<Role, QuorumRole>> = {
  observer: 'QUORUM_ROLE_OBSERVER',
  follower: 'QUORUM_ROLE_FOLLOWER',
  prospective: 'QUORUM_ROLE_PROSPECTIVE',
  candidate: 'QUORUM_ROLE_CANDIDATE',
  leader: 'QUORUM_ROLE_LEADER',
};

const STATES: Readonly<Record<ReplicaProgress['state'], QuorumReplicaState>> = {
  probing: 'QUORUM_REPLICA_STATE_PROBING',
  replicating: 'QUORUM_REPLICA_STATE_REPLICATING',
  snapshot: 'QUORUM_REPLICA_STATE_SNAPSHOT',
};

const NOT_KNOWN = { matchOffset: -1, lag: -1, lastContactMs: -1 } as const;

export const describeQuorum = defineRequest({
  name: 'DescribeQuorum',
  cost: perEntry,
  allow: onCluster('describe'),
  forwarded: forwardToController,
  async handle(
    context: QuorumContext,
    request: DescribeQuorumRequestOutput,
  ): Promise<DescribeQuorumResponse> {
    if (!request.allowStale && !isQuorumLeader(context)) return { error: notControllerError(context) };
    const error = await waitForReadBarrier(context, request);
    if (error !== undefined) return { error };
    // This node may have lost leadership during the read barrier.
    if (!request.allowStale && !isQuorumLeader(context)) return { error: notControllerError(context) };
    return respond(context);
  },
});

export function isQuorumLeader({ metadata }: QuorumContext): boolean {
  return metadata.quorum.role === 'leader';
}

function respond(context: QuorumContext): DescribeQuorumResponse {
  const { self, quorum } = context.metadata;
  const { voters, replicas } = quorum;
  const observers = replicas.filter(
    ({ key }) => !voters.some((voter) => isSameReplica(voter, key)) && !isSameReplica(self, key),
  );
  return {
    nodeId: self.nodeId,
    role: ROLES[quorum.role],
    leaderId: quorum.leader?.nodeId ?? -1,
    leaderDirectoryId: quorum.leader?.directoryId ?? '',
    term: quorum.term,
    commitOffset: quorum.commitOffset,
    logStartOffset: quorum.logStartOffset,
    logEndOffset: quorum.logEndOffset,
    appliedOffset: quorum.appliedOffset,
    snapshotOffset: quorum.snapshotOffset ?? -1,
    voters: voters.map((voter) => replicaResponse(context, voter, voter.endpoint)),
    observers: observers
      .map(({ key }) => replicaResponse(context, key, context.metadata.addressOf(key.nodeId)))
      .sort((a, b) => a.nodeId! - b.nodeId!),
  };
}

function replicaResponse(
  context: QuorumContext,
  key: ReplicaKey,
  endpoint: { readonly host: string; readonly port: number } | undefined,
): QuorumReplica {
  return {
    nodeId: key.nodeId,
    directoryId: key.directoryId,
    host: endpoint?.host ?? '',
    port: endpoint?.port ?? 0,
    ...progress(context, key),
  };
}

function progress({ metadata }: QuorumContext, key: ReplicaKey): Partial<QuorumReplica> {
  const { self, quorum } = metadata;
  if (quorum.role !== 'leader') return NOT_KNOWN;
  const end = quorum.logEndOffset;
  if (isSameReplica(key, self)) {
    return { matchOffset: end, lag: 0, lastContactMs: 0, state: 'QUORUM_REPLICA_STATE_LEADER' };
  }
  const found = quorum.replicas.find((each) => isSameReplica(each.key, key));
  if (found === undefined) return NOT_KNOWN;
  return {
    matchOffset: found.matchOffset,
    lag: Math.max(0, end - found.matchOffset),
    // -1 means that the replica has had no contact with this leader since the election.
    lastContactMs: Number.isFinite(found.lastContactMsAgo) ? Math.round(found.lastContactMsAgo) : -1,
    state: STATES[found.state],
  };
}
