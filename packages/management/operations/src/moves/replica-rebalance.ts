// Reads the state of the cluster, and plans moves that balance, empty or replace brokers. Changes nothing.
import { setTimeout } from 'node:timers/promises';
import type { Admin, BrokerInfo, ClusterDescription } from '@tidemark/client/admin';
import { hostLookup, jobEventsTopicName, parseQueueTopicName } from '@tidemark/core';
import { obstaclesOf } from '../cluster/brokers.ts';
import { OperationError } from '../operation-error.ts';
import { formatPartition } from '../partitions/partition-names.ts';
import {
  fetchPartitionPlacements,
  weightBySize,
  type MovePlan,
  type SizedPartition,
} from './partition-moves.ts';
import type { PlannedPartition } from './reassignment-plan.ts';
import {
  balanceReplicaPlan,
  evacuationPlan,
  replacementPlan,
  replicationFactorPlan,
  withBalancedLeaders,
} from './rebalance-plan.ts';

/** Measurement period in ms, long enough to distinguish busy partitions from idle ones. */
const SAMPLE_MS = 5_000;

/** The brokers whose replicas count for the balance. */
const availableBrokers = (cluster: ClusterDescription): readonly BrokerInfo[] =>
  cluster.brokers.filter(({ id, fenced }) => !fenced && !obstaclesOf(cluster, id).includes('drained'));

/** The brokers that can get new replicas. */
const receivers = (cluster: ClusterDescription): readonly BrokerInfo[] =>
  availableBrokers(cluster).filter(({ id }) => obstaclesOf(cluster, id).length === 0);

/**
 * Write rate of each partition in bytes per second, measured by its growth. A partition that shrank counts as
 * idle.
 */
async function loadsOf(
  admin: Admin,
  timeoutMs: number,
  before: readonly SizedPartition[],
): Promise<ReadonlyMap<string, number>> {
  await setTimeout(SAMPLE_MS);
  const after = await fetchPartitionPlacements(admin, timeoutMs);
  const sizes = new Map(before.map((placement) => [formatPartition(placement), placement.sizeBytes]));
  return new Map(
    after.map((placement) => {
      const grown = placement.sizeBytes - (sizes.get(formatPartition(placement)) ?? placement.sizeBytes);
      return [formatPartition(placement), Math.max(0, grown) / (SAMPLE_MS / 1_000)];
    }),
  );
}

/** Measuring the load takes 5 s. `timeoutMs` applies to each broker. */
export async function planRebalance(
  admin: Admin,
  options: { readonly by: 'disk' | 'load'; readonly maxMoves: number },
  timeoutMs: number,
): Promise<MovePlan> {
  const placements = await fetchPartitionPlacements(admin, timeoutMs);
  const cluster = await admin.cluster.describe();
  const loads = options.by === 'load' ? await loadsOf(admin, timeoutMs, placements) : undefined;
  const weighed = placements.map((placement) =>
    loads === undefined
      ? weightBySize(placement)
      : { ...placement, weight: loads.get(formatPartition(placement)) ?? 0 },
  );
  const withRoom = receivers(cluster).map(({ id }) => id);
  const available = availableBrokers(cluster);
  const moves = balanceReplicaPlan(
    weighed,
    available,
    options.maxMoves,
    hostLookup(cluster.nodes),
    withRoom.length < available.length ? { receivers: withRoom, mayMove: () => true } : undefined,
  );
  const drained = new Set(cluster.nodes.filter((node) => node.drained).map(({ id }) => id));
  const plan = withBalancedLeaders(placements, moves, {
    isDrained: (id) => drained.has(id),
    mayLead: (id) => withRoom.includes(id),
  });
  return { places: placements, plan };
}

/** Plans to move all replicas away from these brokers. */
export async function planEvacuation(
  admin: Admin,
  ids: readonly number[],
  timeoutMs: number,
): Promise<MovePlan> {
  const cluster = await admin.cluster.describe();
  const others = receivers(cluster).filter(({ id }) => !ids.includes(id));
  const placements = await fetchPartitionPlacements(admin, timeoutMs);
  const planned = new Map<string, PlannedPartition>();
  for (const id of ids) {
    const current = placements.map((each) => ({
      ...weightBySize(each),
      ...planned.get(formatPartition(each)),
    }));
    for (const move of evacuationPlan(current, id, others, hostLookup(cluster.nodes))) {
      planned.set(formatPartition(move), move);
    }
  }
  return { places: placements, plan: [...planned.values()] };
}

/** Plans to move all replicas from `old` to `next`. */
export async function planReplacement(
  admin: Admin,
  old: BrokerInfo,
  next: BrokerInfo,
  timeoutMs: number,
): Promise<MovePlan> {
  if (next.fenced) {
    throw new OperationError(
      { type: 'broker-fenced' },
      `broker ${next.id} is fenced and cannot take replicas`,
    );
  }
  const cluster = await admin.cluster.describe();
  const available = availableBrokers(cluster);
  if (!available.some(({ id }) => id === next.id)) {
    throw new OperationError(
      { type: 'broker-drained', brokerId: next.id },
      `broker ${next.id} is drained and cannot take replicas`,
    );
  }
  const placements = await fetchPartitionPlacements(admin, timeoutMs);
  const others = receivers(cluster).filter(({ id }) => id !== old.id);
  const plan = replacementPlan(
    placements.map(weightBySize),
    old.id,
    next.id,
    others,
    hostLookup(cluster.nodes),
  );
  return { places: placements, plan };
}

/**
 * Plans to give a topic `count` replicas. The event log and the dead letters of a queue change with its jobs,
 * because the queue is only as safe as the weakest of the three.
 */
export async function planReplicationFactor(
  admin: Admin,
  topic: string,
  count: number,
  timeoutMs: number,
): Promise<MovePlan> {
  const names = await admin.topics.listNames();
  const isQueue = names.includes(jobEventsTopicName(topic));
  const topics = isQueue ? names.filter((name) => parseQueueTopicName(name).queue === topic) : [topic];
  const places = await fetchPartitionPlacements(admin, timeoutMs, topics);
  const cluster = await admin.cluster.describe();
  const plan = replicationFactorPlan(
    places.map(weightBySize),
    count,
    receivers(cluster),
    hostLookup(cluster.nodes),
  );
  return { places, plan };
}
