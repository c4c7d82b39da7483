// Runs the story of `journal-scenario.ts` with a power failure or a killed process at every boundary, or with
// one failing disk operation after another.

import { SimClock } from '../ports/sim-clock.ts';
import { SimDisk } from '../ports/sim-disk.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { crashModes } from '../ports/state-after-crash.ts';
import { CrashStates, describeError, type Crash, type CrashCounts } from './crash-states.ts';
import { runWithFaults, type FaultRunOptions, type FaultRunReport } from './fault-runs.ts';
import { RecoveredFolder, type FolderExpectation } from './journal-checks.ts';
import { JournalScenario, unevenLatencyMs, type JournalStep } from './journal-scenario.ts';
import { watchSituations, type JournalSituation } from './journal-situations.ts';

export interface JournalCrashOptions {
  readonly seed: number;
  readonly steps: number;
  /** The kinds of steps. Default: all. */
  readonly deck?: readonly JournalStep[];
  /** Default: all modes of a power failure, and a killed process. */
  readonly crashes?: readonly Crash[];
}

export interface JournalCrashReport extends Readonly<CrashCounts> {
  readonly situations: ReadonlySet<JournalSituation>;
  readonly faults: readonly string[];
}

/** One in this many recoveries is crashed at each of its own boundaries, of which it has about 50. */
const RECOVERY_CRASH_ONE_IN = 150;

export async function exploreJournalCrashes(options: JournalCrashOptions): Promise<JournalCrashReport> {
  const { seed, steps, deck, crashes = [...crashModes, 'killed'] } = options;
  const prng = new SimPrng(seed);
  const clock = new SimClock();
  const disk = new SimDisk({
    clock,
    prng: prng.fork('disk'),
    shortWriteOneIn: 12,
    latencyMs: unevenLatencyMs,
  });
  const scenario = new JournalScenario(disk, clock, prng.fork('story'), deck);
  watchSituations(disk, scenario.situations);
  const checks = prng.fork('checks');
  const states: CrashStates<FolderExpectation> = new CrashStates(disk, {
    seed,
    crashes,
    prng: prng.fork('crashes'),
    maxFaults: 3,
    expectation: () => scenario.expectation(),
    identify,
    check: async (state) => {
      if (!state.isDuringRecovery && checks.chance(RECOVERY_CRASH_ONE_IN)) {
        // Opening a deleted partition would create it, which the expectation does not allow for.
        const dense = state.expected.dense.filter(({ isDeleting }) => !isDeleting);
        await states.crashRecovery(state, checks, (copy) =>
          RecoveredFolder.open(copy, { ...state.expected, dense }),
        );
      }
      const recovered = await RecoveredFolder.open(state.disk, state.expected);
      const faults = await recovered.violations();
      // Only a killed process leaves unsynced changes, which a second power failure could undo.
      if (faults.length > 0 || (state.crash !== 'killed' && !checks.chance(8))) return faults;
      if (checks.chance(2)) await recovered.replaceLastBatch(checks);
      return recovered.changesAfterPowerFailure(checks);
    },
  });
  try {
    await scenario.open();
    for (let step = 0; step < steps && !states.hasEnoughFaults; step++) {
      await scenario.step();
      await states.check();
    }
    await scenario.quiet();
    states.crash('at the end');
  } catch (error) {
    states.faults.push(`seed ${seed}, the story itself failed: ${describeError(error)}`);
  }
  await states.check();
  return { ...states.counts, situations: scenario.situations, faults: states.faults };
}

export function exploreJournalFaults(options: FaultRunOptions): Promise<FaultRunReport> {
  return runWithFaults({ ...options, latencyMs: unevenLatencyMs }, (disk, clock, prng) => {
    const scenario = new JournalScenario(disk, clock, prng);
    return {
      open: () => scenario.open(),
      step: () => scenario.step(),
      quiet: () => scenario.quiet(),
      listen: () => void scenario.expectation(),
      batchCount: () => scenario.batchCount,
      isOffline: () => scenario.folder.isOffline,
      isInterrupted: () => scenario.isInterrupted,
      check: async (survivor) => (await RecoveredFolder.open(survivor, scenario.expectation())).violations(),
    };
  });
}

function identify({ dense, sparse }: FolderExpectation): string {
  return JSON.stringify([
    dense.map(({ topicId, isDeleting, expected: { batches, leaving, ...offsets } }) => [
      topicId,
      isDeleting,
      batches.length,
      leaving.length,
      offsets,
    ]),
    sparse.map(({ expected }) => [expected.durableEnd, expected.highestEnd]),
  ]);
}
