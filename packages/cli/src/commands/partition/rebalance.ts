// Implements `tidemark cluster rebalance`: balances leaders, which copies no data, or replicas, which does.
import type { Admin } from '@tidemark/client';
import { hostLookup } from '@tidemark/core';
import { setTimeout } from 'node:timers/promises';
import { withAdmin } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { balanceReplicaPlan } from '../../moves/rebalance-plan.ts';
import {
  exitCodeOf,
  placedPartitions,
  runMoves,
  weighedBySize,
  type RunOptions,
  type SizedPartition,
} from '../../moves/run-moves.ts';
import { availableBrokers } from '../cluster/broker.ts';
import { nameOf } from '../../partition-selection.ts';
import { rebalanceLeaders } from './rebalance-leaders.ts';

interface RebalanceOptions extends RunOptions {
  readonly by: 'leaders' | 'disk' | 'load';
  readonly maxMoves: number;
}

/** Measurement period in ms, long enough to distinguish busy partitions from idle ones. */
const SAMPLE_MS = 5_000;

/** Write rate of each partition in bytes per second, measured by its growth. A partition that shrank counts as idle. */
async function loadsOf(
  context: CommandContext,
  admin: Admin,
  before: readonly SizedPartition[],
): Promise<ReadonlyMap<string, number>> {
  await setTimeout(SAMPLE_MS);
  const after = await placedPartitions(context, admin);
  const sizes = new Map(before.map((place) => [nameOf(place), place.sizeBytes]));
  return new Map(
    after.map((place) => {
      const grown = place.sizeBytes - (sizes.get(nameOf(place)) ?? place.sizeBytes);
      return [nameOf(place), Math.max(0, grown) / (SAMPLE_MS / 1_000)];
    }),
  );
}

export async function rebalance(
  context: CommandContext,
  _: readonly string[],
  options: RebalanceOptions,
): Promise<number | undefined> {
  return withAdmin(context.cluster, async (admin) => {
    if (options.by === 'leaders') return exitCodeOf(await rebalanceLeaders(context, admin, options), options);
    const places = await placedPartitions(context, admin);
    const cluster = await admin.describeCluster();
    const loads = options.by === 'load' ? await loadsOf(context, admin, places) : undefined;
    const weighed = places.map((place) =>
      loads === undefined ? weighedBySize(place) : { ...place, weight: loads.get(nameOf(place)) ?? 0 },
    );
    const plan = balanceReplicaPlan(
      weighed,
      availableBrokers(cluster),
      options.maxMoves,
      hostLookup(cluster.nodes),
    );
    return exitCodeOf(await runMoves(context, admin, places, plan, options), options);
  });
}
