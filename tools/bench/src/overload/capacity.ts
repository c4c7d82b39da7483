// Finds the capacity of a cluster by raising the rate of calls until the cluster falls behind. Callers in a
// loop cannot find it, because they wait for each response, and a cluster works more efficiently with more
// calls at once.
import { atRate, offeredRate, successRate, type Phase, type Tally } from './phase.ts';

const STEP_SECONDS = 4;
/** A step has kept up if this part of its rate has succeeded. */
const MIN_SHARE = 0.9;
/** The rate rises by these factors, before and after the first step that has not kept up. */
const GROWTH = [2, 1.2] as const;
/** A cluster must sustain this part of the best seconds of the search. */
const MIN_SUSTAINED_SHARE = 0.5;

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

/**
 * Returns the most successes per second that the cluster sustains for `seconds`. Only this rate can be
 * compared with other phases of that length: `findCapacity` takes the best two seconds, and a shared machine
 * can be half as fast again in those as on average. The search begins at that `peak`, and lowers the rate
 * while that could give more successes. Throws if the cluster sustains less than half of the peak.
 */
export async function findSustainedRate(
  peak: number,
  seconds: number,
  run: (phase: Phase) => Promise<Tally>,
): Promise<number> {
  const least = MIN_SUSTAINED_SHARE * peak;
  let best = 0;
  for (let rate = peak; rate > Math.max(best, least); rate /= GROWTH[1])
    best = Math.max(best, successRate(await run(atRate(rate, seconds))));
  if (best >= least) return best;
  const rates = `${Math.round(peak)} calls per second, but sustains only ${Math.round(best)}`;
  throw new Error(`the cluster has reached ${rates} for ${seconds} s`);
}

/** The successes per second in the second half of a phase, when the queues have filled. */
function steadyRate({ perSecond }: Tally): number {
  const late = perSecond.slice(Math.floor(perSecond.length / 2));
  return late.reduce((sum, count) => sum + count, 0) / late.length;
}
