// What is known about each replica of a partition, with remarks for the operator. Pure.
import type { PartitionStatus, ReplicaResponse } from '@tidemark/client/admin';

export interface ExplainedReplica {
  readonly brokerId: number;
  readonly role: 'leader' | 'follower' | 'changing' | 'absent' | 'unopened' | 'unknown';
  readonly membership: 'in-sync' | 'eligible' | 'out-of-sync';
  readonly fenced: boolean;
  /** -1 if unknown. For a replica that does not respond, the values come from the leader. */
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
  /**
   * The offset that the replica has acknowledged to the leader. -1 for the leader itself, or if it does not
   * respond.
   */
  readonly acknowledgedOffset: number;
  readonly flushedOffset: number;
  readonly leaderEpoch: number;
  readonly leaderEpochs: readonly { readonly leaderEpoch: number; readonly startOffset: number }[];
  /** Records behind the leader's end offset; -1 if either end is unknown. */
  readonly lag: number;
  /** Measured by the leader; -1 if unknown or if the replica never caught up. */
  readonly lagMs: number;
  /** Remarks for the operator. */
  readonly note: string;
}

/**
 * The highest high watermark among the responses. Without the leader's response, the actual value may be
 * higher.
 */
export interface KnownHighWatermark {
  readonly offset: number;
  readonly brokerId: number;
  readonly fromLeader: boolean;
}

export function knownHighWatermark({ responses, leaderId }: PartitionStatus): KnownHighWatermark | undefined {
  let known: KnownHighWatermark | undefined;
  for (const response of responses) {
    if (response.kind !== 'described') continue;
    const { brokerId, replica } = response;
    const fromLeader = brokerId === leaderId && replica.isLeader;
    if (fromLeader) return { offset: replica.highWatermark, brokerId, fromLeader };
    if (known === undefined || replica.highWatermark > known.offset) {
      known = { offset: replica.highWatermark, brokerId, fromLeader };
    }
  }
  return known;
}

export function leaderOf({ responses, leaderId }: PartitionStatus) {
  const response = responses.find(({ brokerId }) => brokerId === leaderId);
  return response?.kind === 'described' && response.replica.isLeader ? response.replica : undefined;
}

export function explainReplica(status: PartitionStatus, response: ReplicaResponse): ExplainedReplica {
  const { brokerId } = response;
  const leader = leaderOf(status);
  const followers = leader?.roleState.role === 'leader' ? leader.roleState.followers : [];
  const reported = followers.find((follower) => follower.brokerId === brokerId);
  const fenced = status.offlineReplicas.includes(brokerId);
  const membership = status.inSyncReplicas.includes(brokerId)
    ? 'in-sync'
    : status.eligibleLeaderReplicas.includes(brokerId)
      ? 'eligible'
      : 'out-of-sync';
  const replica = response.kind === 'described' ? response.replica : undefined;
  const logEndOffset = replica?.logEndOffset ?? reported?.logEndOffset ?? -1;
  const behind = leader !== undefined && logEndOffset >= 0 ? leader.logEndOffset - logEndOffset : -1;
  return {
    brokerId,
    role: response.kind === 'described' ? roleOf(response.replica) : response.kind,
    membership,
    fenced,
    logStartOffset: replica?.logStartOffset ?? -1,
    highWatermark: replica?.highWatermark ?? -1,
    logEndOffset,
    acknowledgedOffset: reported?.acknowledgedOffset ?? -1,
    flushedOffset: replica?.flushedOffset ?? -1,
    leaderEpoch: replica?.leaderEpoch ?? -1,
    leaderEpochs: replica?.leaderEpochs ?? [],
    // The two end offsets were read at different times, so a follower may appear to be ahead.
    lag: leader !== undefined && logEndOffset >= 0 ? Math.max(0, behind) : -1,
    lagMs: brokerId === status.leaderId ? 0 : (reported?.lagMs ?? -1),
    note: noteOf(status, response, fenced),
  };
}

function roleOf({ roleState, isLeader }: Extract<ReplicaResponse, { kind: 'described' }>['replica']) {
  return roleState.role === 'changing' && isLeader ? 'leader' : roleState.role;
}

function noteOf(status: PartitionStatus, response: ReplicaResponse, fenced: boolean): string {
  const notes: string[] = [];
  if (fenced) {
    const mayBeFull = response.kind === 'unknown' ? '' : ', or its disk is full';
    notes.push(`fenced: the controller receives no heartbeats from it${mayBeFull}`);
  }
  if (status.addingReplicas.includes(response.brokerId)) notes.push('being added by a reassignment');
  if (status.removingReplicas.includes(response.brokerId)) notes.push('being removed by a reassignment');
  if (response.kind === 'unknown') notes.push(`state unknown: ${response.cause}`);
  if (response.kind === 'absent') {
    notes.push('its broker does not have the replica: it is still being created, or its directory was lost');
  }
  if (response.kind === 'unopened') notes.push(`log not opened: ${response.cause}`);
  if (response.kind === 'described') {
    const { roleState, isLeader, damage } = response.replica;
    if (damage !== '') notes.push('has a damaged batch');
    if (roleState.role === 'leader' && roleState.isolated) {
      notes.push('isolated: it has lost its connection to the controller and rejects writes');
    }
    if (roleState.role === 'follower') {
      if (roleState.state === 'waiting') notes.push(`waiting: ${roleState.rejection ?? 'reason unknown'}`);
      else if (roleState.state !== 'fetching') notes.push(roleState.state);
      if (roleState.leaderId !== status.leaderId) {
        notes.push(
          roleState.leaderId < 0 ? 'does not know the leader' : `still follows broker ${roleState.leaderId}`,
        );
      }
    }
    if (roleState.role === 'changing' && !isLeader) {
      notes.push(status.leaderId < 0 ? 'has no leader to follow' : 'changing roles');
    }
    if (isLeader && response.brokerId !== status.leaderId) {
      notes.push('acts as leader, but is not the leader in the cluster metadata');
    }
  }
  return notes.join('; ');
}
