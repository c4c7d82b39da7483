// Explains a partition's state to an operator: whether it is writable, which replicas can become leader, what
// would be lost, and what to do next. Pure. Reports missing information as unknown and makes no assumptions
// about brokers that do not respond. Candidates are in the controller's order
// (packages/state-machines/controller/src/partitions/partition-change.ts).
import type { PartitionStatus } from '@tidemark/client/admin';
import {
  explainReplica,
  knownHighWatermark,
  type ExplainedReplica,
  type KnownHighWatermark,
} from './explained-replica.ts';
import { leaderCandidatesOf, type LeaderCandidate } from './leader-candidates.ts';
import { nextSteps, type NextStep } from './next-steps.ts';
import {
  acksAllBlockers,
  acksOneBlockers,
  partitionState,
  type PartitionState,
  type Writability,
} from './partition-state.ts';

export type { ExplainedReplica } from './explained-replica.ts';
export type { LeaderCandidate } from './leader-candidates.ts';
export type { NextStep } from './next-steps.ts';
export type { Writability } from './partition-state.ts';

export interface PartitionExplanation {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly state: PartitionState;
  readonly underReplicated: boolean;
  /** -1 if there is no leader. */
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  readonly minInsyncReplicas: number;
  readonly uncleanElection: boolean;
  readonly replicaIds: readonly number[];
  readonly inSyncReplicas: readonly number[];
  readonly eligibleLeaderReplicas: readonly number[];
  readonly lastKnownLeaderReplicas: readonly number[];
  readonly addingReplicas: readonly number[];
  readonly removingReplicas: readonly number[];
  readonly highWatermark: KnownHighWatermark | null;
  readonly replicas: readonly ExplainedReplica[];
  readonly writableAcksAll: Writability;
  readonly writableAcksOne: Writability;
  /** In the controller's order of preference. */
  readonly candidates: readonly LeaderCandidate[];
  readonly next: readonly NextStep[];
}

/**
 * Explains a result of `Admin.topics.describePartitions`: whether the partition accepts writes, which
 * replicas can lead it, and what to do next.
 */
export function explainPartition(status: PartitionStatus): PartitionExplanation {
  const highWatermark = knownHighWatermark(status);
  const replicas = status.responses.map((response) => explainReplica(status, response));
  const candidates = leaderCandidatesOf(status, replicas, highWatermark);
  const acksOne = acksOneBlockers(status);
  const acksAll = acksAllBlockers(status, acksOne);
  const state = partitionState(status, acksAll.length === 0);
  const { inSyncReplicas, replicas: replicaIds } = status;
  return {
    topic: status.topic,
    topicId: status.topicId,
    partition: status.partition,
    state,
    underReplicated: inSyncReplicas.length < replicaIds.length,
    leaderId: status.leaderId,
    leaderEpoch: status.leaderEpoch,
    partitionEpoch: status.partitionEpoch,
    minInsyncReplicas: status.minInsyncReplicas,
    uncleanElection: status.uncleanElection,
    replicaIds,
    inSyncReplicas,
    eligibleLeaderReplicas: status.eligibleLeaderReplicas,
    lastKnownLeaderReplicas: status.lastKnownLeaderReplicas,
    addingReplicas: status.addingReplicas,
    removingReplicas: status.removingReplicas,
    highWatermark: highWatermark ?? null,
    replicas,
    writableAcksAll: { possible: acksAll.length === 0, reasons: acksAll },
    writableAcksOne: { possible: acksOne.length === 0, reasons: acksOne },
    candidates,
    next: nextSteps(status, replicas, candidates, state),
  };
}
