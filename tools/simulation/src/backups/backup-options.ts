// What a run of the profile `backups` does, as data.

import { randomFaultSchedule, type Fault, type FaultSchedule } from '../cluster/faults/faults.ts';
import { SimPrng } from '../ports/sim-prng.ts';

export const ORDERS = 'orders';
export const JOBS = 'jobs';
export const EFFECTS = 'effects';
export const TOPICS = [ORDERS, EFFECTS, JOBS, `${JOBS}-dead`, `${JOBS}-job-events`];
export const MAX_DELAY_MS = 500;

/** A delivered record that `__schedules` has not confirmed, or a decided transaction whose offsets are still pending. */
export type Stall = 'delivery' | 'offsets';

export interface BackupScenario {
  readonly partitions: number;
  /** Average time between two writes, in ms. */
  readonly pauseMs: number;
  readonly backupIntervalMs: number;
  /** `remote.upload.interval.ms` of each of `TOPICS`. They differ, so that the uploads end at different moments. */
  readonly uploadIntervalsMs: readonly number[];
  readonly objectBytes: number;
  /** The loss waits for the next manifest, so that the bucket has nothing that came later. */
  readonly isLostAtManifest: boolean;
  /** What is in flight at the cut of that manifest. */
  readonly stall: Stall | undefined;
  /** One for each cluster. Each but the last loses all disks when its faults end, and the next is restored from the bucket. */
  readonly clusters: readonly FaultSchedule[];
}

/** Without jumps of wall clocks, because the checks compare the time of a backup with that of acknowledgements. */
const FAULT_TYPES: ReadonlySet<Fault['type']> = new Set([
  'partition',
  'network',
  'slow-link',
  'crash',
  'stop',
  'pause',
  'slow-disk',
  'transfer',
  'elect-leaders',
] as const);

export function drawBackupScenario(seed: number): BackupScenario {
  const prng = new SimPrng(seed).fork('backup scenario');
  const schedule = (durationMs: number): FaultSchedule => {
    const drawn = randomFaultSchedule(
      prng,
      Math.ceil((prng.pick([0, 1, 3]) * durationMs) / 1_000),
      durationMs,
    );
    const faults = drawn.faults.filter(({ type }) => FAULT_TYPES.has(type));
    // Messages that are overtaken let brokers reach a cut at different times.
    return {
      durationMs,
      faults,
      network: { dropOneIn: 0, duplicateOneIn: 0, reorderOneIn: prng.pick([0, 5, 20]) },
    };
  };
  const lost = Array.from({ length: prng.pick([1, 1, 2]) }, () => schedule(1_000 + prng.below(1_500)));
  return {
    partitions: prng.pick([1, 1, 2]),
    pauseMs: prng.pick([30, 60]),
    backupIntervalMs: prng.pick([400, 800]),
    uploadIntervalsMs: TOPICS.map(() => prng.pick([100, 100, 300, 60_000])),
    objectBytes: prng.pick([2_000, 100_000]),
    clusters: [...lost, schedule(500)],
    isLostAtManifest: seed % 4 === 0,
    stall: seed % 4 === 0 ? ([undefined, 'delivery', 'offsets'] as const)[seed % 3] : undefined,
  };
}
