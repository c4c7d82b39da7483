// A child process that runs the seeds it receives. See seed-runner.ts.

import { type ProductionRun, runProduction } from './production-run.ts';
import { scenarioForSeed, type SeedResult } from './run-seed.ts';
import { type SeedJob, type SeedReport } from './seed-runner.ts';
import { cpuTimeMs, SeedWatchdog } from './seed-watchdog.ts';
import { shrinkSchedule } from './shrink.ts';

const watchdog = new SeedWatchdog();
// A terminal sends SIGINT to all processes. The parent decides when this one ends.
process.on('SIGINT', () => undefined);

async function respond(job: SeedJob): Promise<SeedReport> {
  const { seed, twice, minEvents, shrink: isShrunk, limitMs, clients, profile } = job;
  const drawn = scenarioForSeed(seed, clients, profile);
  const { schedule = drawn.schedule, loads = drawn.loads } = job;
  const startedMs = cpuTimeMs();
  const run = (more: Partial<ProductionRun>): Promise<SeedResult> =>
    watchdog.watch(limitMs, () =>
      runProduction({
        seed,
        ...(minEvents === undefined ? {} : { minEvents }),
        schedule,
        loads,
        ...more,
      }),
    );
  const result = await run({});
  const second = twice ? await run({}) : undefined;
  const { violation } = result;
  const smaller =
    violation !== undefined && isShrunk
      ? await shrinkSchedule(result.schedule, violation.checker, async (candidate) => {
          // Limit trials to the number of events of the original run, because the failure may occur later with a smaller schedule.
          const trial = await run({ schedule: candidate });
          return trial.violation?.checker;
        })
      : undefined;
  const used = cpuTimeMs() - startedMs;
  return {
    ...result,
    processorMs: used,
    secondDigest: second?.digest,
    shrunk: smaller?.schedule,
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
