// Runs the same story repeatedly. Each time another disk operation fails, followed by a crash. The logs must
// keep everything that they promised, and must not promise anything that depends on the failed operation.

import { DiskError, TidemarkError, type DiskErrorCode } from '@tidemark/core';
import { crashPointOperations } from '../ports/disk-step.ts';
import { SimClock } from '../ports/sim-clock.ts';
import { defaultLatencyMs, SimDisk, type SimDiskOptions } from '../ports/sim-disk.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { describeError } from './crash-states.ts';

export interface FaultRunOptions {
  readonly seed: number;
  readonly steps: number;
  readonly error: DiskErrorCode;
  /** Number of operations that fail, starting with the selected one. Default: 1. */
  readonly times?: number;
  /** Selects every n-th operation. Default: 1. */
  readonly stride?: number;
  /** Only operations on these paths fail. Default: all. */
  readonly path?: (path: string) => boolean;
  readonly latencyMs?: NonNullable<SimDiskOptions['latencyMs']>;
}

export interface FaultRunReport {
  /** Runs of the story, each with another failing operation. */
  readonly runs: number;
  /** Runs that ended with the log directory offline. */
  readonly offline: number;
  /** Runs in which a log accepted appends after the failure. */
  readonly wentOn: number;
  readonly faults: readonly string[];
}

interface FaultStory {
  open(): Promise<unknown>;
  step(): Promise<unknown>;
  /** Waits for all steps in progress. */
  quiet(): Promise<void>;
  /** Records what the logs currently promise. */
  listen(): void;
  batchCount(): number;
  isOffline(): boolean;
  /** A step has failed after which the content of a log is unknown until it is recovered. */
  isInterrupted(): boolean;
  /** Recovers a disk that a crash has left, and describes its faults. */
  check(survivor: SimDisk): Promise<readonly string[]>;
}

type CreateStory = (disk: SimDisk, clock: SimClock, prng: SimPrng) => FaultStory;

interface Outcome {
  readonly isDone: boolean;
  readonly isOffline: boolean;
  readonly wentOn: boolean;
  readonly faults: readonly string[];
}

export async function runWithFaults(options: FaultRunOptions, create: CreateStory): Promise<FaultRunReport> {
  const faults: string[] = [];
  let [runs, offline, wentOn] = [0, 0, 0];
  for (let skip = 0; faults.length < 5; skip += options.stride ?? 1) {
    const outcome = await runWithFault(options, create, skip);
    faults.push(...outcome.faults);
    if (outcome.isDone) break;
    runs++;
    if (outcome.isOffline) offline++;
    if (outcome.wentOn) wentOn++;
  }
  return { runs, offline, wentOn, faults };
}

/** The errors that a log may return when its disk fails. Any other error is a fault of the log. */
export const isStorageFailure = (error: unknown): boolean =>
  error instanceof DiskError || (error instanceof TidemarkError && error.error === 'KAFKA_STORAGE_ERROR');

async function runWithFault(options: FaultRunOptions, create: CreateStory, skip: number): Promise<Outcome> {
  const { seed, steps, error, times = 1, path = () => true, latencyMs = defaultLatencyMs } = options;
  const prng = new SimPrng(seed);
  const clock = new SimClock();
  const disk = new SimDisk({ clock, prng: prng.fork('disk'), latencyMs });
  const story = create(disk, clock, prng.fork('story'));
  let [matching, struck] = [0, ''];
  disk.observe((step, phase) => {
    if (phase !== 'before' || !crashPointOperations.has(step.operation)) return;
    story.listen();
    if (path(step.path) && matching++ === skip) struck = `${step.operation} ${step.path}`;
  });
  disk.inject({ error, skip, times, path });

  const faults: string[] = [];
  let wentOn = false;
  try {
    await story.open();
    for (let stepsRun = 0; stepsRun < steps; stepsRun++) {
      const batchCount = story.batchCount();
      try {
        await story.step();
        if (struck !== '' && story.batchCount() > batchCount) wentOn = true;
      } catch (failure) {
        if (!isStorageFailure(failure)) throw failure;
        // Rejected appends are not in the log. A failed truncation or restart ends the story.
        if (story.isOffline() || story.isInterrupted()) break;
      }
    }
    await story.quiet();
  } catch (failure) {
    if (!isStorageFailure(failure)) faults.push(describeError(failure));
  }
  story.listen();
  for (const mode of ['nothing', 'all', 'reordered'] as const) {
    const found = await story
      .check(disk.fork(mode, prng))
      .catch((failure: unknown) => [`the recovery fails: ${describeError(failure)}`]);
    faults.push(...found.map((fault) => `${mode}: ${fault}`));
  }
  return {
    isDone: struck === '',
    isOffline: story.isOffline(),
    wentOn,
    faults: faults.map((fault) => `seed ${seed}, ${error} at ${struck} (number ${skip}): ${fault}`),
  };
}
