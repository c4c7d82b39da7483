// A child process that runs the seeds it receives. See seed-runner.ts.

import type { Scenario } from './regression.ts';
import { drawScenario, runScenario, shrinkScenario } from './scenarios.ts';
import { type SeedJob, type SeedReport } from './seed-runner.ts';
import { cpuTimeMs, SeedWatchdog } from './seed-watchdog.ts';

const watchdog = new SeedWatchdog();
// A terminal sends SIGINT to all processes. The parent decides when this one ends.
process.on('SIGINT', () => undefined);

async function respond(job: SeedJob): Promise<SeedReport> {
  const { seed, twice, minEvents, shrink, limitMs, clients, profile } = job;
  const { scenario = drawScenario(seed, clients, profile) } = job;
  const startedMs = cpuTimeMs();
  const run = (each: Scenario) => watchdog.watch(limitMs, () => runScenario(seed, each, minEvents));
  const result = await run(scenario);
  const second = twice ? await run(scenario) : undefined;
  const { violation } = result;
  const smallest =
    violation !== undefined && shrink
      ? await shrinkScenario(
          scenario,
          violation.checker,
          async (each) => (await run(each)).violation?.checker,
        )
      : scenario;
  return {
    ...result,
    scenario: smallest,
    processorMs: cpuTimeMs() - startedMs,
    secondDigest: second?.digest,
    isHung: false,
  };
}

// Runs handle their own rejections. Rejections after the end of a run do not matter.
process.on('unhandledRejection', () => undefined);

process.on('message', (job: SeedJob) => {
  respond(job).then(
    (report) => process.send?.(report),
    (cause: unknown) =>
      process.send?.({ failed: cause instanceof Error ? (cause.stack ?? '') : String(cause) }),
  );
});
