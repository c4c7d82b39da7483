// Plans that balance leaders between brokers without copying data. Pure and deterministic, so that the
// displayed plan is the one that is applied.
import { planWithQueuePairs, preferredLeader, type WeightedPartition } from '@tidemark/controller';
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

/** The first replica that is not drained. Impairments pass, so they do not affect the order of replicas. */
const plannedLeader = (replicas: readonly number[], { isDrained }: BrokerStates): number =>
  preferredLeader(replicas, (id) => Number(isDrained(id)));

/**
 * Balances the number of preferred leaders by reordering replicas. The leadership of a partition goes to the
 * replica whose broker has the fewest so far. If there is no better broker, the preferred leader stays the
 * same.
 */
export function balanceLeaderPlan(
  partitions: readonly PlannedPartition[],
  states: BrokerStates = ALL_UP,
): readonly PlannedPartition[] {
  const weighted = partitions.map((each) => ({ ...each, weight: 1 }));
  return planWithQueuePairs(weighted, (joined) => balanceLeaders(joined, states));
}

function balanceLeaders(
  partitions: readonly WeightedPartition[],
  states: BrokerStates,
): readonly PlannedPartition[] {
  const leads = new Map<number, number>();
  const leadsOf = (id: number): number => leads.get(id) ?? 0;
  for (const { replicas, weight } of partitions) {
    const first = plannedLeader(replicas, states);
    leads.set(first, leadsOf(first) + weight);
  }
  const changed = new Map<PlannedPartition, readonly number[]>();
  // Each pass makes the moves that reduce the difference between two brokers, until no such move is left.
  for (let isMoving = true; isMoving;) {
    isMoving = false;
    for (const partition of partitions) {
      const replicas = changed.get(partition) ?? partition.replicas;
      const first = plannedLeader(replicas, states);
      const next = replicas
        .filter((id) => !states.isDrained(id) && !states.isFenced(id))
        .reduce((least, id) => (leadsOf(id) < leadsOf(least) ? id : least), first);
      if (leadsOf(first) - leadsOf(next) <= partition.weight) continue;
      changed.set(partition, [next, ...replicas.filter((id) => id !== next)]);
      leads.set(first, leadsOf(first) - partition.weight);
      leads.set(next, leadsOf(next) + partition.weight);
      isMoving = true;
    }
  }
  return [...changed]
    .filter(([{ replicas }, after]) => plannedLeader(replicas, states) !== plannedLeader(after, states))
    .map(([{ topic, partition }, replicas]) => ({ topic, partition, replicas }));
}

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
