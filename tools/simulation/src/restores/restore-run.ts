// One run of the profile `restores`: clusters that start from older or copied volumes, or from the bucket,
// and share that bucket. The seed and the scenario determine the whole run.

import type { RunResult } from '../cluster/run-seed.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { FinalAudit } from './final-audit.ts';
import { drawRestoreScenario } from './restore-options.ts';
import { RestoreSteps } from './restore-steps.ts';
import { RestoreWorld } from './restore-world.ts';

export async function runRestores(seed: number, scenario = drawRestoreScenario(seed)): Promise<RunResult> {
  const world = new RestoreWorld(scenario);
  const { clock, violations, work } = world;
  const unhandled = (cause: unknown): void =>
    violations.report('node-failed', `unhandled rejection: ${(cause as Error).stack ?? String(cause)}`);
  process.on('unhandledRejection', unhandled);
  try {
    const steps = new RestoreSteps(world, new SimPrng(seed));
    await steps.begin();
    for (const step of scenario.steps) if (violations.first === undefined) await steps.take(step);
    if (violations.first === undefined) await new FinalAudit(world).run();
  } catch (cause) {
    unhandled(cause);
  } finally {
    process.off('unhandledRejection', unhandled);
  }
  const { events, trace } = clock;
  return {
    seed,
    events,
    work,
    digest: trace.digest,
    virtualMs: clock.monotonicMs(),
    violation: violations.first,
  };
}
