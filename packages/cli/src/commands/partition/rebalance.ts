// Implements `tidemark cluster rebalance`: balances leaders, which copies no data, or replicas, which does.
import { planRebalance } from '@tidemark/operations';
import { answerTimeoutMs } from '../../broker-answers.ts';
import { withAdmin } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { rebalanceLeaders } from './rebalance-leaders.ts';
import { exitCodeOf, runMoves, type RunOptions } from './run-moves.ts';

interface RebalanceOptions extends RunOptions {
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
    const { places, plan } = await planRebalance(admin, { by, maxMoves }, answerTimeoutMs(context.cluster));
    return exitCodeOf(await runMoves(context, admin, places, plan, options), options);
  });
}
