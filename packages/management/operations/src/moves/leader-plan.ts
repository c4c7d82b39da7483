// Plans that balance leaders between brokers without copying data. Pure and deterministic, so that the
// displayed plan is the one that is applied.
import { preferredLeader, preferredLeaderPlan } from '@tidemark/controller';
import { formatPartition } from '../partitions/partition-names.ts';
import type { PlannedPartition } from './reassignment-plan.ts';

/** Brokers that are drained or fenced get no additional leaders. */
export interface BrokerStates {
  readonly isDrained: (id: number) => boolean;
  readonly isFenced: (id: number) => boolean;
  /** See `NodeInfo.leaderRank`. */
  readonly leaderRank: (id: number) => number;
}

/** A partition with its current leader, which is -1 if there is none. */
export interface PartitionWithLeader extends PlannedPartition {
  readonly leaderId: number;
}

export interface LeaderChange {
  readonly topic: string;
  readonly partition: number;
  readonly leaderId: number;
  /** Equals `leaderId` if only the order of the replicas changes. */
  readonly newLeaderId: number;
  readonly from: readonly number[];
  readonly to: readonly number[];
}

const ALL_UP: BrokerStates = { isDrained: () => false, isFenced: () => false, leaderRank: () => 0 };

/** Balances the preferred leaders of all partitions. See `preferredLeaderPlan`. */
export const balanceLeaderPlan = (
  partitions: readonly PlannedPartition[],
  { isDrained, isFenced }: BrokerStates = ALL_UP,
): readonly PlannedPartition[] =>
  preferredLeaderPlan(partitions, { isDrained, mayLead: (id) => !isFenced(id) });

/**
 * Lists what changes when `plan` is applied and all preferred leaders are elected afterwards. That includes
 * partitions that are not in the plan, but are led by another replica than the preferred one. Fenced brokers
 * cannot be elected. Others can as soon as they are in sync.
 */
export function leaderChanges(
  partitions: readonly PartitionWithLeader[],
  plan: readonly PlannedPartition[],
  states: BrokerStates = ALL_UP,
): readonly LeaderChange[] {
  const planned = new Map(plan.map((each) => [formatPartition(each), each.replicas]));
  return partitions.flatMap(({ topic, partition, leaderId, replicas: from }) => {
    const to = planned.get(formatPartition({ topic, partition })) ?? from;
    const preferred = preferredLeader(to, states.leaderRank);
    const newLeaderId = states.isFenced(preferred) ? leaderId : preferred;
    if (to === from && newLeaderId === leaderId) return [];
    return [{ topic, partition, leaderId, newLeaderId, from, to }];
  });
}
