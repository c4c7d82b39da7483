// Runs the same story repeatedly. Each time another disk operation fails, followed by a crash. The log must
// keep everything that it promised, and must not promise anything that depends on the failed operation.
// `crash-points.ts` covers crashes, where the disk stops. Here it returns errors that the log must handle.

import { DiskError, TidemarkError, type DiskErrorCode } from '@tidemark/core';
import { crashPointOperations } from '../ports/disk-step.ts';
import { SimClock } from '../ports/sim-clock.ts';
import { SimDisk } from '../ports/sim-disk.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { logViolations } from './log-checks.ts';
import { LogScenario } from './log-scenario.ts';
import { ScenarioLog, readLogView, type FlushPolicy } from './scenario-log.ts';
import { transactionViolations } from './transaction-checks.ts';

export interface FaultPointOptions {
  readonly seed: number;
  readonly steps: number;
  readonly flushPolicy: FlushPolicy;
  readonly error: DiskErrorCode;
  /** Number of operations that fail, starting with the selected one. Default: 1. */
  readonly times?: number;
  /** Selects every n-th operation. Default: 1. */
  readonly stride?: number;
}

export interface FaultPointReport {
  /** Runs of the story, each with another failing operation. */
  readonly runs: number;
  /** Runs that ended with the log directory offline. */
  readonly offline: number;
  /** Runs in which the log accepted appends after the failure. */
  readonly wentOn: number;
  readonly faults: readonly string[];
}

interface Outcome {
  readonly isDone: boolean;
  readonly isOffline: boolean;
  readonly wentOn: boolean;
  readonly faults: readonly string[];
}

export async function exploreFaultPoints(options: FaultPointOptions): Promise<FaultPointReport> {
  const faults: string[] = [];
  let [runs, offline, wentOn] = [0, 0, 0];
  for (let skip = 0; faults.length < 5; skip += options.stride ?? 1) {
    const outcome = await runWithFault(options, skip);
    faults.push(...outcome.faults);
    if (outcome.isDone) break;
    runs++;
    if (outcome.isOffline) offline++;
    if (outcome.wentOn) wentOn++;
  }
  return { runs, offline, wentOn, faults };
}

/** The errors that a log may return when its disk fails. Any other error is a fault of the log. */
const isStorageFailure = (error: unknown): boolean =>
  error instanceof DiskError || (error instanceof TidemarkError && error.error === 'KAFKA_STORAGE_ERROR');

async function runWithFault(options: FaultPointOptions, skip: number): Promise<Outcome> {
  const { seed, steps, flushPolicy, error, times = 1 } = options;
  const prng = new SimPrng(seed);
  const clock = new SimClock();
  const disk = new SimDisk({ clock, prng: prng.fork('disk') });
  const log = new ScenarioLog(disk, clock, flushPolicy);
  const scenario = new LogScenario(log, clock, prng.fork('story'));
  let [matching, struck] = [0, ''];
  disk.observe((step, phase) => {
    if (phase !== 'before' || !crashPointOperations.has(step.operation)) return;
    scenario.listen();
    if (matching++ === skip) struck = `${step.operation} ${step.path}`;
  });
  disk.inject({ error, skip, times });

  const faults: string[] = [];
  let endAfter = '';
  try {
    await clock.settle(log.open());
    for (let stepsRun = 0; stepsRun < steps; stepsRun++) {
      const end = scenario.model.batches.length;
      try {
        await scenario.step();
        if (struck !== '' && scenario.model.batches.length > end) endAfter = 'appended';
      } catch (failure) {
        if (!isStorageFailure(failure)) throw failure;
        // Rejected appends are not in the log. A failed truncation or restart ends the story.
        if (log.offlineCause !== undefined || scenario.isInterrupted) break;
      }
    }
    await scenario.quiet();
  } catch (failure) {
    if (!isStorageFailure(failure)) faults.push(String(failure));
  }
  scenario.listen();
  const expected = scenario.model.expectation();
  for (const mode of ['nothing', 'all', 'reordered'] as const) {
    const survivor = disk.fork(mode, prng);
    const recovered = new ScenarioLog(survivor, new SimClock({ wallMs: clock.wallMs() }), flushPolicy);
    try {
      await recovered.open();
      const view = await readLogView(recovered.log!);
      const found = logViolations(view, expected);
      if (found.length === 0) found.push(...(await transactionViolations(recovered.log!, view, expected)));
      faults.push(...found.map((fault) => `${mode}: ${fault}`));
    } catch (failure) {
      faults.push(`${mode}: the recovery fails: ${failure instanceof Error ? (failure.stack ?? '') : ''}`);
    }
  }
  return {
    isDone: struck === '',
    isOffline: log.offlineCause !== undefined,
    wentOn: endAfter !== '',
    faults: faults.map((fault) => `seed ${seed}, ${error} at ${struck} (number ${skip}): ${fault}`),
  };
}
