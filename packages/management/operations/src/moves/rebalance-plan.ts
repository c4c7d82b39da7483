// Plans that move replicas between brokers. Pure and deterministic, so that the displayed plan is the one
// that is applied. No plan puts two replicas of a partition on one host.
import {
  balanceReplicaPlan,
  canMoveReplica,
  planWithQueuePairs,
  preferredLeaderPlan,
  rankTargets,
  swapReplica,
  type BrokerLocation,
  type LeaderRules,
  type WeightedPartition,
} from '@tidemark/controller';
import { hostLookup, type HostLookup } from '@tidemark/core';
import { OperationError } from '../operation-error.ts';
import { formatPartition } from '../partitions/partition-names.ts';
import type { PlannedPartition } from './reassignment-plan.ts';

export { balanceReplicaPlan, type BrokerLocation, type WeightedPartition };

/**
 * Chooses the preferred leaders of the partitions that `plan` moves, so that a broker that gains replicas
 * also gets its share of the leaders. The other partitions do not change.
 */
export function withBalancedLeaders(
  partitions: readonly PlannedPartition[],
  plan: readonly PlannedPartition[],
  rules: Pick<LeaderRules, 'isDrained' | 'mayLead'>,
): readonly PlannedPartition[] {
  const moves = new Map(plan.map((move) => [formatPartition(move), move]));
  const after = partitions.map((each) => moves.get(formatPartition(each)) ?? each);
  const mayReorder = (each: PlannedPartition): boolean => moves.has(formatPartition(each));
  for (const move of preferredLeaderPlan(after, { ...rules, mayReorder }))
    moves.set(formatPartition(move), move);
  return [...moves.values()];
}

/**
 * Moves all replicas on broker `from` to the brokers in the list. For each one, chooses the broker with the
 * least weight that has no replica of the partition, and prefers brokers that preserve the number of racks.
 * Throws if a partition already has a replica on every host in the list.
 */
export function evacuationPlan(
  partitions: readonly WeightedPartition[],
  from: number,
  brokers: readonly BrokerLocation[],
  hostOf: HostLookup = hostLookup([]),
): readonly PlannedPartition[] {
  return planWithQueuePairs(partitions, (joined) => evacuate(joined, from, brokers, hostOf));
}

function evacuate(
  partitions: readonly WeightedPartition[],
  from: number,
  brokers: readonly BrokerLocation[],
  hostOf: HostLookup,
): readonly PlannedPartition[] {
  const { racks, loads, add } = layoutOf(partitions, brokers);
  const others = brokers.map(({ id }) => id).filter((id) => id !== from);
  return partitions
    .filter(({ replicas }) => replicas.includes(from))
    .map(({ topic, partition, replicas, weight }) => {
      const kept = replicas.filter((id) => id !== from);
      const [next] = rankTargets(kept, others, { racks, hostOf, loads });
      if (next === undefined) {
        throw new OperationError(
          { type: 'no-broker-for-replica' },
          `${topic}:${partition} has ${replicas.length} replicas, and no other broker is available for the one on broker ${from}`,
        );
      }
      add(next, weight);
      return { topic, partition, replicas: swapReplica(replicas, from, next) };
    });
}

/**
 * Moves all replicas from broker `from` to broker `to`. If the host of `to` has another replica of a
 * partition, chooses another broker like `evacuationPlan`.
 */
export function replacementPlan(
  partitions: readonly WeightedPartition[],
  from: number,
  to: number,
  brokers: readonly BrokerLocation[],
  hostOf: HostLookup = hostLookup([]),
): readonly PlannedPartition[] {
  const replaced = partitions.map((partition) => {
    const { replicas } = partition;
    return canMoveReplica(replicas, from, to, hostOf)
      ? { ...partition, replicas: swapReplica(replicas, from, to) }
      : partition;
  });
  const moved = replaced.filter(
    (partition, at) => partition !== partitions[at] && partitions[at]!.replicas.includes(from),
  );
  return [
    ...moved.map(({ topic, partition, replicas }) => ({ topic, partition, replicas })),
    ...evacuationPlan(replaced, from, brokers, hostOf),
  ];
}

/**
 * Gives each partition exactly `count` replicas. It keeps as many as it can, and first gives up
 * those on brokers that are not in the list. The preferred leader stays if its broker is in the list. Throws
 * if the list has too few hosts.
 */
export function replicationFactorPlan(
  partitions: readonly WeightedPartition[],
  count: number,
  brokers: readonly BrokerLocation[],
  hostOf: HostLookup = hostLookup([]),
): readonly PlannedPartition[] {
  const changed = partitions.filter(({ replicas }) => replicas.length !== count);
  const ids = brokers.map(({ id }) => id);
  const { racks, loads, add } = layoutOf([], brokers);
  return planWithQueuePairs(changed, (joined) => {
    const plan = joined.map(({ topic, partition, replicas: before, weight }) => {
      const isGrowing = count > before.length;
      const candidates = isGrowing ? ids : before.filter((id) => ids.includes(id));
      const replicas = isGrowing ? [...before] : candidates.slice(0, 1);
      for (const id of replicas) add(id, weight);
      return { topic, partition, replicas, weight, before, candidates };
    });
    return plan.map(({ topic, partition, replicas, weight, before, candidates }) => {
      while (replicas.length < count) {
        const [best] = rankTargets(replicas, candidates, { racks, hostOf, loads });
        const next = best ?? before.find((id) => !replicas.includes(id));
        if (next === undefined) {
          throw new OperationError(
            { type: 'no-broker-for-replica' },
            `${topic}:${partition} cannot have ${count} replicas, because hosts are available for only ${replicas.length}`,
          );
        }
        add(next, weight);
        replicas.push(next);
      }
      return { topic, partition, replicas };
    });
  });
}

function layoutOf(partitions: readonly WeightedPartition[], brokers: readonly BrokerLocation[]) {
  const racks = new Map(brokers.map(({ id, rack }) => [id, rack]));
  const loads = new Map(brokers.map(({ id }) => [id, 0]));
  // Adds 1 for each replica to its bytes, so that empty partitions are distributed as well.
  const add = (id: number, weight: number): void => {
    if (loads.has(id)) loads.set(id, loads.get(id)! + weight + 1);
  };
  for (const { replicas, weight } of partitions) for (const id of replicas) add(id, weight);
  return { racks, loads, add };
}
