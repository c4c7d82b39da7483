// Chooses where replicas move, for the controller and for the commands of operators. It is deterministic, and
// never puts two replicas of a partition on one host.

import { hostLookup, type HostLookup } from '@tidemark/core';
import { planWithQueuePairs, type PlannedPartition, type WeightedPartition } from './queue-pairs.ts';

export interface BrokerLocation {
  readonly id: number;
  /** Empty if the broker has no rack. */
  readonly rack: string;
}

/** Restricts a plan. A restricted plan moves at most one replica of each partition. */
export interface MoveFilter {
  readonly receivers: readonly number[];
  readonly mayMove: (partition: PlannedPartition, to: number) => boolean;
}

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
  filter?: MoveFilter,
): readonly PlannedPartition[] {
  return planWithQueuePairs(partitions, (joined) =>
    balanceReplicas(joined, brokers, maxMoves, hostOf, filter),
  );
}

function balanceReplicas(
  partitions: readonly WeightedPartition[],
  brokers: readonly BrokerLocation[],
  maxMoves: number,
  hostOf: HostLookup,
  filter: MoveFilter | undefined,
): readonly PlannedPartition[] {
  const racks = new Map(brokers.map(({ id, rack }) => [id, rack]));
  const loads = new Map(brokers.map(({ id }) => [id, 0]));
  const add = (id: number, weight: number): void => {
    if (loads.has(id)) loads.set(id, loads.get(id)! + weight);
  };
  for (const { replicas, weight } of partitions) for (const id of replicas) add(id, weight);
  const moved = new Map<WeightedPartition, readonly number[]>();
  // In a restricted plan, a broker gains no partition that it could pass on. So a pair of brokers without a
  // move is not searched again, which would take the controller too long.
  const exhausted = new Set<string>();
  const byWeight = partitions.toSorted((a, b) => b.weight - a.weight);
  const meanWeight = partitions.reduce((sum, { weight }) => sum + weight, 0) / partitions.length;

  const step = (): boolean => {
    const order = [...loads].sort((a, b) => b[1] - a[1] || a[0] - b[0]);
    for (const [from, most] of order) {
      for (const [to, least] of order.toReversed()) {
        const difference = most - least;
        if (difference <= 0) break;
        if (filter?.receivers.includes(to) === false || exhausted.has(`${from}>${to}`)) continue;
        const fits = byWeight.find((each) => {
          const replicas = moved.get(each) ?? each.replicas;
          return (
            each.weight < difference &&
            each.weight >= Math.min(difference * MIN_GAIN, meanWeight / 2) &&
            replicas.includes(from) &&
            keepsRacks(replicas, from, to, racks) &&
            canMoveReplica(replicas, from, to, hostOf) &&
            (filter === undefined || (!moved.has(each) && filter.mayMove(each, to)))
          );
        });
        if (fits === undefined) {
          if (filter !== undefined) exhausted.add(`${from}>${to}`);
          continue;
        }
        moved.set(fits, swapReplica(moved.get(fits) ?? fits.replicas, from, to));
        add(from, -fits.weight);
        add(to, fits.weight);
        return true;
      }
    }
    return false;
  };
  for (let moves = 0; moves < maxMoves && step(); moves++);
  return [...moved]
    .filter(([before, replicas]) => replicas.join() !== before.replicas.join())
    .map(([{ topic, partition }, replicas]) => ({ topic, partition, replicas }));
}

const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/**
 * Prepares partitions, which are grouped by topic, for a plan that evens out the number of replicas. The
 * planner moves the partitions that come first. The golden-ratio order makes every prefix of the result
 * contain about the same fraction of each topic.
 */
export function weightByCount(partitions: readonly PlannedPartition[]): readonly WeightedPartition[] {
  return partitions
    .map(({ topic, partition, replicas }, index) => ({
      topic,
      partition,
      replicas,
      weight: 1,
      rank: (index * GOLDEN_RATIO) % 1,
    }))
    .sort((a, b) => a.rank - b.rank);
}

export interface BrokerLayout {
  readonly racks: ReadonlyMap<number, string>;
  readonly hostOf: HostLookup;
  /** The weight of each broker's replicas, including the moves that are planned so far. */
  readonly loads: ReadonlyMap<number, number>;
}

/**
 * Returns the candidates that can hold a replica in addition to `kept`, the best one first. A further rack
 * counts most, and then the lowest load.
 */
export function rankTargets<Id extends number>(
  kept: readonly number[],
  candidates: readonly Id[],
  { racks, hostOf, loads }: BrokerLayout,
): readonly Id[] {
  const sharesRack = (id: number): number => Number(kept.some((other) => racks.get(other) === racks.get(id)));
  return candidates
    .filter((id) => kept.every((other) => hostOf(other) !== hostOf(id)))
    .sort((a, b) => sharesRack(a) - sharesRack(b) || loads.get(a)! - loads.get(b)! || a - b);
}

export const canMoveReplica = (
  replicas: readonly number[],
  from: number,
  to: number,
  hostOf: HostLookup,
): boolean => to !== from && replicas.every((id) => id === from || hostOf(id) !== hostOf(to));

function keepsRacks(
  replicas: readonly number[],
  from: number,
  to: number,
  racks: BrokerLayout['racks'],
): boolean {
  const staysIn = (rack: string | undefined) => replicas.some((id) => id !== from && racks.get(id) === rack);
  return !staysIn(racks.get(to)) || staysIn(racks.get(from));
}

export const swapReplica = (replicas: readonly number[], from: number, to: number): readonly number[] =>
  replicas.map((id) => (id === from ? to : id));

export const rackCount = (replicas: readonly number[], racks: ReadonlyMap<number, string>): number =>
  new Set(replicas.map((id) => racks.get(id) ?? `${id}`)).size;
