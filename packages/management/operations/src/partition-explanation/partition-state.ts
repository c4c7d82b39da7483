// The state of a partition, and why it rejects writes. Pure.
import type { PartitionStatus } from '@tidemark/client/admin';
import { leaderOf } from './explained-replica.ts';

/** The most severe state that applies. */
export type PartitionState =
  | 'offline'
  | 'under-min-isr'
  /**
   * Enough replicas are in sync, but writes with acks=all fail anyway. See `writableAcksAll` for the reason.
   */
  | 'not-writable'
  /** A replica has a damaged batch. */
  | 'damaged'
  | 'at-min-isr'
  | 'under-replicated'
  | 'healthy';

export interface Writability {
  readonly possible: boolean;
  readonly reasons: readonly string[];
}

export function partitionState(
  { leaderId, inSyncReplicas: isr, replicas, minInsyncReplicas: minimum, responses }: PartitionStatus,
  isWritable: boolean,
): PartitionState {
  // A broker that cannot open its log remains leader only if no other replica can lead without data loss.
  const isUnopened = responses.some(({ kind, brokerId }) => kind === 'unopened' && brokerId === leaderId);
  if (leaderId < 0 || isUnopened) return 'offline';
  if (isr.length < minimum) return 'under-min-isr';
  if (!isWritable) return 'not-writable';
  if (responses.some((response) => response.kind === 'described' && response.replica.damage !== ''))
    return 'damaged';
  if (isr.length === replicas.length) return 'healthy';
  return isr.length === minimum ? 'at-min-isr' : 'under-replicated';
}

export function acksOneBlockers(status: PartitionStatus): string[] {
  const { leaderId, responses } = status;
  if (leaderId < 0) return ['the partition has no leader'];
  const response = responses.find(({ brokerId }) => brokerId === leaderId);
  if (response === undefined) return [`the leader, broker ${leaderId}, is not one of the replicas`];
  if (response.kind === 'unknown')
    return [`the leader, broker ${leaderId}, does not respond: ${response.cause}`];
  if (response.kind === 'unopened')
    return [`the leader, broker ${leaderId}, cannot open the log: ${response.cause}`];
  if (response.kind === 'absent' || !response.replica.isLeader) {
    return [`broker ${leaderId} was elected, but does not lead yet`];
  }
  const { roleState } = response.replica;
  if (roleState.role !== 'leader' || !roleState.isolated) return [];
  return [`the leader, broker ${leaderId}, has lost its connection to the controller`];
}

export function acksAllBlockers(status: PartitionStatus, acksOne: readonly string[]): string[] {
  const reasons = [...acksOne];
  const { inSyncReplicas: isr, minInsyncReplicas: minimum } = status;
  if (status.leaderId >= 0 && isr.length < minimum) {
    reasons.push(`${isr.length} of ${minimum} required replicas in sync (min.insync.replicas)`);
  }
  const roleState = leaderOf(status)?.roleState;
  if (roleState?.role === 'leader' && roleState.rejection !== undefined && reasons.length === 0) {
    reasons.push(`the leader rejects writes: ${roleState.rejection}`);
  }
  return reasons;
}
