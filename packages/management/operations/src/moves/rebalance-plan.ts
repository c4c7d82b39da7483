// Plans that move replicas between brokers. Pure and deterministic, so that the displayed plan is the one
// that is applied. No plan puts two replicas of a partition on one host.
import { hostLookup, type HostLookup } from '@tidemark/core';
import { OperationError } from '../operation-error.ts';
import { planWithQueuePairs, type WeightedPartition } from './queue-pairs.ts';
import type { PlannedPartition } from './reassignment-plan.ts';

export interface BrokerLocation {
  readonly id: number;
  /** Empty if the broker has no rack. */
  readonly rack: string;
}

export type { WeightedPartition };

/**
 * Minimum weight of a move, as a fraction of the difference between the two brokers. Smaller moves would copy
 * data for little effect. Half the mean weight is always enough, because among hundreds of similar partitions
 * none reaches this fraction.
 */
const MIN_GAIN = 0.01;

/**
 * Moves replicas from the brokers with the most weight to those with the least, starting with the largest
 * suitable one, until no move helps or `maxMoves` is reached. Partitions keep their number of racks. Brokers
 * that are not in the list keep their replicas and get no new ones. The event log of a queue moves with its
 * partition 0, and both count as one move.
 */
export function balanceReplicaPlan(
  partitions: readonly WeightedPartition[],
  brokers: readonly BrokerLocation[],
  maxMoves: number,
  hostOf: HostLookup = hostLookup([]),
): readonly PlannedPartition[] {
  return planWithQueuePairs(partitions, (joined) => balanceReplicas(joined, brokers, maxMoves, hostOf));
}

function balanceReplicas(
  partitions: readonly WeightedPartition[],
  brokers: readonly BrokerLocation[],
  maxMoves: number,
  hostOf: HostLookup,
): readonly PlannedPartition[] {
  const racks = new Map(brokers.map(({ id, rack }) => [id, rack]));
  const loads = new Map(brokers.map(({ id }) => [id, 0]));
  const add = (id: number, weight: number): void => {
    if (loads.has(id)) loads.set(id, loads.get(id)! + weight);
  };
  for (const { replicas, weight } of partitions) for (const id of replicas) add(id, weight);
  const now = new Map(partitions.map((partition) => [partition, partition.replicas]));
  const moved = new Set<WeightedPartition>();
  const byWeight = partitions.toSorted((a, b) => b.weight - a.weight);
  const meanWeight = partitions.reduce((sum, { weight }) => sum + weight, 0) / partitions.length;

  const step = (): boolean => {
    const order = [...loads].sort((a, b) => b[1] - a[1] || a[0] - b[0]);
    for (const [from, most] of order) {
      for (const [to, least] of order.toReversed()) {
        const difference = most - least;
        if (difference <= 0) break;
        const fits = byWeight.find((each) => {
          const replicas = now.get(each)!;
          return (
            each.weight < difference &&
            each.weight >= Math.min(difference * MIN_GAIN, meanWeight / 2) &&
            replicas.includes(from) &&
            canMove(replicas, from, to, hostOf) &&
            rackCount(swap(replicas, from, to), racks) >= rackCount(replicas, racks)
          );
        });
        if (fits === undefined) continue;
        now.set(fits, swap(now.get(fits)!, from, to));
        moved.add(fits);
        add(from, -fits.weight);
        add(to, fits.weight);
        return true;
      }
    }
    return false;
  };
  for (let moves = 0; moves < maxMoves && step(); moves++);
  return [...moved]
    .map((partition) => ({
      topic: partition.topic,
      partition: partition.partition,
      replicas: now.get(partition)!,
      before: partition.replicas,
    }))
    .filter(({ replicas, before }) => replicas.join() !== before.join())
    .map(({ topic, partition, replicas }) => ({ topic, partition, replicas }));
}

const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/**
 * Evens out the number of replicas if a broker is new, which means that it has less than a quarter of the
 * mean. Otherwise the plan is empty, so that a placement by size or by hand is kept. `partitions` are grouped
 * by topic.
 */
export function expansionPlan(
  partitions: readonly PlannedPartition[],
  brokers: readonly BrokerLocation[],
  hostOf: HostLookup = hostLookup([]),
): readonly PlannedPartition[] {
  const counts = brokers.map(({ id }) => partitions.filter(({ replicas }) => replicas.includes(id)).length);
  const mean = counts.reduce((sum, count) => sum + count, 0) / counts.length;
  if (counts.every((count) => count >= mean / 4)) return [];
  // The planner moves the partitions that come first in the list. The golden-ratio order makes every prefix
  // of the list contain about the same fraction of each topic.
  const interleaved = partitions
    .map((partition, index) => ({ ...partition, weight: 1, rank: (index * GOLDEN_RATIO) % 1 }))
    .sort((a, b) => a.rank - b.rank);
  return balanceReplicaPlan(interleaved, brokers, Infinity, hostOf);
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
  const racks = new Map(brokers.map(({ id, rack }) => [id, rack]));
  const loads = new Map(brokers.map(({ id }) => [id, 0]));
  // Adds 1 for each replica to its bytes, so that empty partitions are distributed as well.
  const add = (id: number, weight: number): void => {
    if (loads.has(id)) loads.set(id, loads.get(id)! + weight + 1);
  };
  for (const { replicas, weight } of partitions) for (const id of replicas) add(id, weight);
  return partitions
    .filter(({ replicas }) => replicas.includes(from))
    .map(({ topic, partition, replicas, weight }) => {
      const rank = (id: number): readonly [number, number] => [
        -rackCount(swap(replicas, from, id), racks),
        loads.get(id)!,
      ];
      const [next] = brokers
        .map(({ id }) => id)
        .filter((id) => canMove(replicas, from, id, hostOf))
        .sort((a, b) => rank(a)[0] - rank(b)[0] || rank(a)[1] - rank(b)[1] || a - b);
      if (next === undefined) {
        throw new OperationError(
          { type: 'no-broker-for-replica' },
          `${topic}:${partition} has ${replicas.length} replicas, and no other broker is available for the one on broker ${from}`,
        );
      }
      add(next, weight);
      return { topic, partition, replicas: swap(replicas, from, next) };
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
    return canMove(replicas, from, to, hostOf)
      ? { ...partition, replicas: swap(replicas, from, to) }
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

const canMove = (replicas: readonly number[], from: number, to: number, hostOf: HostLookup): boolean =>
  to !== from && replicas.every((id) => id === from || hostOf(id) !== hostOf(to));

const swap = (replicas: readonly number[], from: number, to: number): readonly number[] =>
  replicas.map((id) => (id === from ? to : id));

const rackCount = (replicas: readonly number[], racks: ReadonlyMap<number, string>): number =>
  new Set(replicas.map((id) => racks.get(id) ?? `${id}`)).size;
