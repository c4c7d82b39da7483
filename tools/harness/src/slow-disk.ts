// Gives processes a disk that syncs like a network volume, and counts their syncs. It does not limit bytes or
// writes that are not synced.
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { preloadEnvironment } from './preload.ts';
import { Skipped } from './scenario.ts';

export interface SlowDiskOptions {
  /** Is added to each sync. The syncs of different threads overlap. */
  readonly syncDelayMs: number;
  /** The limit for each process; 0 means no limit. With no delay and no limit, the disk only counts. */
  readonly syncsPerSecond: number;
}

/** A typical cloud volume. The limit is the baseline IOPS of gp3 on AWS. */
export const CLOUD_DISK: SlowDiskOptions = { syncDelayMs: 2, syncsPerSecond: 3_000 };

export interface SlowDisk {
  /** A process gets the disk if it is started with these variables. Its children inherit the disk. */
  readonly environment: Readonly<Record<string, string>>;
  /** Each process counts its syncs here, as a native 64-bit integer in a file named after its ID. */
  readonly countsFolder: string;
  /**
   * The syncs that the process has begun, without those of its children. The count remains after the process
   * has ended. Throws if the process did not have this disk.
   */
  syncsOf(pid: number): number;
}

/** The path is the same from `src` and from `dist`. */
const SOURCE = new URL('../src/slow-disk.c', import.meta.url);

/**
 * Builds the disk's library below `folder`, which must exist as long as processes are started with it. Throws
 * `Skipped` without Linux or a C compiler.
 */
export function createSlowDisk(folder: string, options: SlowDiskOptions = CLOUD_DISK): SlowDisk {
  const own = mkdtempSync(join(folder, 'slow-disk-'));
  const preload = preloadEnvironment(own, [SOURCE]);
  if (typeof preload === 'string') throw new Skipped(`the slow disk cannot be built: ${preload}`);
  return {
    environment: {
      ...preload,
      SLOW_DISK_DELAY_US: String(Math.round(options.syncDelayMs * 1_000)),
      SLOW_DISK_SYNCS_PER_S: String(options.syncsPerSecond),
      SLOW_DISK_COUNTS: own,
    },
    countsFolder: own,
    syncsOf: (pid) =>
      Number(new BigInt64Array(Uint8Array.from(readFileSync(join(own, String(pid)))).buffer)[0]),
  };
}
