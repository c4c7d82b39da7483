// Crashes a compacted log at every boundary of its story in every crash mode, or makes one disk operation
// after another fail. Every resulting state is recovered, checked, recovered again and compacted completely.
// `compaction-model.ts` contains the rules.

import type { Disk, DiskErrorCode, Offset } from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import { crashPointOperations } from '../ports/disk-step.ts';
import { SimClock } from '../ports/sim-clock.ts';
import { SimDisk } from '../ports/sim-disk.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { crashModes } from '../ports/state-after-crash.ts';
import { cleanPartViolations, compactionViolations, type CompactionExpectation } from './compaction-model.ts';
import {
  readCommittedRecords,
  compactedScenarioConfig,
  compactionStory,
  openCompactedLog,
  readAllRecords,
  type CompactedScenarioConfig,
} from './compaction-scenario.ts';
import { describeError, digestOf } from './crash-states.ts';
import { isStorageFailure } from './fault-runs.ts';
import { timestampViolations } from './log-checks.ts';

export interface CompactionPointOptions {
  readonly seed: number;
  readonly steps: number;
  /** Wraps the disk of the log, to plant faults. */
  readonly disguise?: (disk: Disk) => Disk;
  /** Overrides the story's configuration for the log but not for the model, to plant faults. */
  readonly config?: Partial<CompactedScenarioConfig>;
  readonly maxFaults?: number;
}

export interface CompactionPointReport {
  readonly boundaries: number;
  readonly states: number;
  readonly distinct: number;
  readonly cleanedBytes: number;
  readonly mostScans: number;
  readonly spilledBytes: number;
  readonly stepCounts: ReadonlyMap<string, number>;
  readonly faults: readonly string[];
}

interface State {
  readonly disk: SimDisk;
  readonly expected: CompactionExpectation;
  readonly where: string;
}

const honest = (disk: Disk): Disk => disk;

export async function exploreCompactionPoints(
  options: CompactionPointOptions,
): Promise<CompactionPointReport> {
  const { seed, steps, disguise = honest, maxFaults = 3 } = options;
  const config = { ...compactedScenarioConfig, ...options.config };
  const prng = new SimPrng(seed);
  const clock = new SimClock();
  const disk = new SimDisk({ clock, prng: prng.fork('disk'), shortWriteOneIn: 8 });
  const scenario = compactionStory(disguise(disk), clock, prng.fork('story'), config);
  const crashes = prng.fork('crashes');
  const faults: string[] = [];
  let [boundaries, states, distinct] = [0, 0, 0];
  let queue: State[] = [];
  const seen = new Set<string>();
  disk.observe((step, phase) => {
    if (phase !== 'before' || !crashPointOperations.has(step.operation)) return;
    boundaries++;
    const expected = scenario.expectation();
    for (const mode of crashModes) {
      states++;
      const fork = disk.fork(mode, crashes);
      const content = `${expected.durableEnd} ${expected.records.length} ${expected.leaving.length} ${digestOf(fork)}`;
      if (seen.has(content)) continue;
      seen.add(content);
      distinct++;
      queue.push({
        disk: fork,
        expected,
        where: `seed ${seed}, ${mode} before ${step.operation} ${step.path}`,
      });
    }
  });
  const check = async (): Promise<void> => {
    const due = queue;
    queue = [];
    for (const state of due) {
      if (faults.length >= maxFaults) return;
      faults.push(...(await stateFaults(state, config, disguise, prng)));
    }
  };
  try {
    await clock.settle(scenario.open());
    for (let step = 0; step < steps && faults.length < maxFaults; step++) {
      await scenario.step();
      const { found, endOffset } = await clock.settle(readAllRecords(scenario.log));
      const wrong = compactionViolations(found, endOffset, scenario.expectation());
      faults.push(...wrong.map((fault) => `seed ${seed}, after step ${step}: ${fault}`));
      await check();
    }
  } catch (error) {
    faults.push(`seed ${seed}, the story itself failed: ${describeError(error)}`);
  }
  await check();
  return {
    boundaries,
    states,
    distinct,
    cleanedBytes: scenario.cleaned,
    mostScans: scenario.mostScans,
    spilledBytes: scenario.spilledBytes,
    stepCounts: scenario.stepCounts,
    faults,
  };
}

/** Runs the story repeatedly. Each time another disk operation fails, followed by a crash. */
export async function exploreCompactionFaults(
  options: Pick<CompactionPointOptions, 'seed' | 'steps'> & {
    readonly error: DiskErrorCode;
    readonly stride?: number;
  },
): Promise<{ readonly runs: number; readonly offline: number; readonly faults: readonly string[] }> {
  const { seed, steps, error, stride = 1 } = options;
  const faults: string[] = [];
  let [runs, offline] = [0, 0];
  for (let skip = 0; faults.length < 3; skip += stride) {
    const prng = new SimPrng(seed);
    const clock = new SimClock();
    const disk = new SimDisk({ clock, prng: prng.fork('disk') });
    const scenario = compactionStory(disk, clock, prng.fork('story'), compactedScenarioConfig);
    let [matching, struck] = [0, ''];
    disk.observe((step, phase) => {
      if (phase !== 'before' || !crashPointOperations.has(step.operation)) return;
      if (matching++ === skip) struck = `${step.operation} ${step.path}`;
      scenario.expectation();
    });
    disk.inject({ error, skip, times: 1 });
    try {
      await clock.settle(scenario.open());
      for (let step = 0; step < steps; step++) await scenario.step();
    } catch (failed) {
      if (!isStorageFailure(failed))
        faults.push(`seed ${seed}, ${error} at ${struck}: ${describeError(failed)}`);
    }
    if (struck === '') break;
    runs++;
    if (scenario.offlineCause !== undefined) offline++;
    const expected = scenario.expectation();
    for (const mode of ['nothing', 'all', 'reordered'] as const) {
      const where = `seed ${seed}, ${error} at ${struck} (number ${skip}), then ${mode}`;
      const state = { disk: disk.fork(mode, prng), expected, where };
      faults.push(...(await stateFaults(state, compactedScenarioConfig, honest, prng)));
    }
  }
  return { runs, offline, faults };
}

async function stateFaults(
  { disk, expected, where }: State,
  config: CompactedScenarioConfig,
  disguise: (disk: Disk) => Disk,
  prng: SimPrng,
): Promise<string[]> {
  const faults: string[] = [];
  try {
    const clock = (): SimClock => new SimClock({ wallMs: expected.nowMs });
    const first = await openCompactedLog(disguise(disk), clock(), config);
    const view = await readAllRecords(first.log);
    faults.push(...compactionViolations(view.found, view.endOffset, expected));
    faults.push(...(await committedFaults(first.log, view.endOffset, expected)));
    // Another recovery must produce the same log, whatever a second crash discards.
    const again = disk.fork(prng.chance(2) ? 'nothing' : 'all', prng);
    const second = await readAllRecords((await openCompactedLog(disguise(again), clock(), config)).log);
    if (second.endOffset !== view.endOffset || Buffer.compare(second.bytes, view.bytes) !== 0) {
      faults.push(`recovering twice: ${view.endOffset} became ${second.endOffset}, or the bytes changed`);
    }
    faults.push(...(await timestampViolations(first.log, view.bytes)));
    // The recovered log can still be compacted without losses.
    await first.logManager.checkpoint();
    for (let rounds = 20; rounds > 0; rounds--) {
      const highWatermark = Math.min(expected.durableEnd, view.endOffset) as Offset;
      const report = await first.logManager.cleanNext(expected.nowMs, () => highWatermark);
      if (report === undefined) break;
      if (report.type !== 'cleaned') faults.push(`cleaning after the recovery: ${JSON.stringify(report)}`);
    }
    const cleaned = await readAllRecords(first.log);
    const left = [
      ...compactionViolations(cleaned.found, cleaned.endOffset, expected),
      ...(await committedFaults(first.log, cleaned.endOffset, expected)),
    ];
    faults.push(...left.map((fault) => `cleaned: ${fault}`));
  } catch (error) {
    faults.push(describeError(error));
  }
  return faults.map((fault) => `${where}: ${fault}`);
}

/** The same rules apply below the last stable offset, without any record of an aborted transaction. */
async function committedFaults(
  log: PartitionLog,
  highWatermark: number,
  expected: CompactionExpectation,
): Promise<string[]> {
  const { found, endOffset } = await readCommittedRecords(log, highWatermark);
  const rules = { ...expected, aborted: [], durableEnd: 0 };
  const faults = [
    ...compactionViolations(found, endOffset, rules),
    ...cleanPartViolations(found, log.firstDirtyOffset),
  ];
  return faults.map((fault) => `committed data: ${fault}`);
}
