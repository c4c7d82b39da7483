// Implements `tidemark cluster rebalance`: balances leaders, which copies no data, or replicas, which does.
import { planRebalance } from '@tidemark/operations';
import { responseTimeoutMs } from '../../broker-responses.ts';
import { withAdmin } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { rebalanceLeaders } from './rebalance-leaders.ts';
import { exitCodeOf, runMoves, type RunMovesOptions } from './run-moves.ts';

interface RebalanceOptions extends RunMovesOptions {
  readonly by: 'leaders' | 'disk' | 'load';
  readonly maxMoves: number;
}

export async function rebalance(
  context: CommandContext,
  _: readonly string[],
  options: RebalanceOptions,
): Promise<number | undefined> {
  return withAdmin(context.cluster, async (admin) => {
    if (options.by === 'leaders') return exitCodeOf(await rebalanceLeaders(context, admin, options), options);
    const { by, maxMoves } = options;
    const { places, plan } = await planRebalance(admin, { by, maxMoves }, responseTimeoutMs(context.cluster));
    return exitCodeOf(await runMoves(context, admin, places, plan, options), options);
  });
}
