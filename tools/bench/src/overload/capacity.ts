// Finds the capacity of a cluster by raising the rate of calls until the cluster falls behind. Callers in a
// loop cannot find it, because they wait for each response, and a cluster works more efficiently with more
// calls at once.
import { atRate, offeredRate, type Phase, type Tally } from './phase.ts';

const STEP_SECONDS = 4;
/** A step has kept up if this part of its rate has succeeded. */
const MIN_SHARE = 0.9;
/** The rate rises by these factors, before and after the first step that has not kept up. */
const GROWTH = [2, 1.2];

export interface Capacity {
  /** The most successes per second in any step. */
  readonly rate: number;
  /** The generator could not offer more than the cluster handled, so the real capacity is higher. */
  readonly isGeneratorLimit: boolean;
}

/**
 * Begins at twice the rate of the `warmUp`, and throws if that is 0. After the first step that falls
 * behind, the search continues just above the best result, because too high a rate can lower the successes,
 * and one pause can spoil a step. It ends with the second such step.
 */
export async function findCapacity(warmUp: Tally, run: (phase: Phase) => Promise<Tally>): Promise<Capacity> {
  let [best, isGeneratorLimit] = [steadyRate(warmUp), true];
  if (best === 0) throw new Error(`no call of the warm-up has succeeded: ${JSON.stringify(warmUp.failures)}`);
  for (const growth of GROWTH) {
    for (let hasKeptUp = true; hasKeptUp;) {
      const rate = growth * best;
      const tally = await run(atRate(rate, STEP_SECONDS));
      const succeeded = steadyRate(tally);
      best = Math.max(best, succeeded);
      hasKeptUp = succeeded >= MIN_SHARE * rate;
      if (succeeded < MIN_SHARE * offeredRate(tally)) isGeneratorLimit = false;
    }
  }
  return { rate: best, isGeneratorLimit };
}

/** The successes per second in the second half of a phase, when the queues have filled. */
function steadyRate({ perSecond }: Tally): number {
  const late = perSecond.slice(Math.floor(perSecond.length / 2));
  return late.reduce((sum, count) => sum + count, 0) / late.length;
}
