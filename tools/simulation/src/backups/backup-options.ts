// What a run of the profile `backups` does, as data.

import { CLIENT_CONFIG } from '../clients/application-load.ts';
import { randomFaultSchedule, type Fault, type FaultSchedule } from '../cluster/faults/faults.ts';
import { SimPrng } from '../ports/sim-prng.ts';

export const ORDERS = 'orders';
export const JOBS = 'jobs';
export const EFFECTS = 'effects';
export const ACCOUNTS = 'accounts';
export const JOURNAL = 'journal';
export const MAILS = 'mails';
/** No application uses this topic. */
export const SCRATCH = 'scratch';

export const queueTopics = (name: string): readonly string[] => [name, `${name}-dead`, `${name}-job-events`];
export const WORK_TOPICS = [ORDERS, EFFECTS, ...queueTopics(JOBS)];
export const MAIL_TOPICS = queueTopics(MAILS);
/** The topics of each application. No transaction or job connects two applications. */
export const APPLICATION_TOPICS = [WORK_TOPICS, MAIL_TOPICS, [ACCOUNTS, JOURNAL], [SCRATCH]];

/** With this many attempts, no job dies because of faults. */
export const RETRIES = { attempts: 100, backoff: [20] };
export const READER_CONFIG = {
  ...CLIENT_CONFIG,
  'isolation.level': 'read_committed',
  'auto.offset.reset': 'earliest',
} as const;
export const MAX_DELAY_MS = 500;

/**
 * A delivered record that `__schedules` has not confirmed, or a decided transaction whose offsets are still
 * pending.
 */
export type Stall = 'delivery' | 'offsets';

export interface BackupScenario {
  readonly partitions: number;
  /** Average time between two writes, in ms. */
  readonly pauseMs: number;
  readonly backupIntervalMs: number;
  /** The topics and queues with tiered storage. */
  readonly tiered: readonly string[];
  /** `remote.upload.interval.ms` by topic. They differ, so that the uploads end at different moments. */
  readonly uploadIntervalsMs: Readonly<Record<string, number>>;
  readonly objectBytes: number;
  /** The loss waits for the next manifest, so that the bucket has nothing that came later. */
  readonly isLostAtManifest: boolean;
  /** What is in flight at the cut of that manifest. */
  readonly stall: Stall | undefined;
  /** The last backup takes so long that compaction runs between its cut and its copies. */
  readonly isLastBackupSlow: boolean;
  /** This topic has one replica, so a crash takes it offline. */
  readonly unreplicated: string | undefined;
  /** The loss comes after backups during which the first partition of `unreplicated` was offline. */
  readonly isLostInOutage: boolean;
  /** Whether the last cluster runs until it must have deleted all obsolete objects. */
  readonly awaitsCleanup: boolean;
  /**
   * One for each cluster. Each but the last loses all disks when its faults end, and the next is restored
   * from the bucket.
   */
  readonly clusters: readonly FaultSchedule[];
}

/**
 * Without jumps of wall clocks, because the checks compare the time of a backup with that of
 * acknowledgements.
 */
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
  const tierable = [ORDERS, EFFECTS, JOBS, JOURNAL];
  const isLastBackupSlow = seed % 8 === 7;
  const isLostInOutage = seed % 4 === 1;
  return {
    tiered: prng.pick([[], [], tierable, tierable, tierable.filter(() => prng.chance(2))]),
    unreplicated:
      isLostInOutage || prng.chance(3) ? prng.pick([SCRATCH, JOURNAL, ORDERS, EFFECTS]) : undefined,
    isLostInOutage,
    awaitsCleanup: seed % 4 === 2,
    partitions: prng.pick([1, 1, 2]),
    pauseMs: prng.pick([30, 60]),
    backupIntervalMs: prng.pick([400, 800]),
    uploadIntervalsMs: Object.fromEntries(
      [...WORK_TOPICS, JOURNAL].map((name) => [name, prng.pick([100, 100, 300, 60_000])]),
    ),
    objectBytes: prng.pick([isLastBackupSlow ? 100_000 : 2_000, 100_000]),
    clusters: [...lost, schedule(500)],
    isLostAtManifest: seed % 4 === 0 || isLastBackupSlow,
    isLastBackupSlow,
    stall: seed % 4 === 0 ? ([undefined, 'delivery', 'offsets'] as const)[seed % 3] : undefined,
  };
}
