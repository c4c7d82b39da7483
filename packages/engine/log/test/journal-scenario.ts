// Shared by the tests of the journal: a folder with a small journal, a disk whose syncs can be held back, and
// the states that a crash can leave.

import { deferred } from '@tidemark/async';
import type { DiskFile } from '@tidemark/core';
import type { JournalLimits, LogConfig, LogManagerOptions, PartitionLog } from '@tidemark/log';
import { crashModes, crashPointOperations, SimDisk, SimPrng } from '@tidemark/simulation/storage';
import { appended, openLog, openLogManager, valuesOf, type World } from './scenario.ts';

export const ENTRIES = 'data/journal/entries';
export const FIRST_SEGMENT = '00000000000000000000.log';
export const BLOCK_BYTES = 4096;
/** The file begins with two copies of the header. */
export const RING_POSITION = 2 * BLOCK_BYTES;
export const JOURNAL: JournalLimits = {
  capacityBytes: 16 * BLOCK_BYTES,
  maxEntryBytes: 2 * BLOCK_BYTES,
  fewLogs: 0,
  writesBeforeCreation: 0,
};
/** The size of a value that is too large for the journal. */
export const LARGE = JOURNAL.maxEntryBytes + 1;

export class GatedDisk extends SimDisk {
  #isHeld = (_path: string): boolean => false;
  #released = deferred();

  /** Syncs of matching files and directories wait until `release`. */
  hold(isHeld: (path: string) => boolean): void {
    this.#isHeld = isHeld;
    this.#released = deferred();
  }

  release(): void {
    this.#isHeld = () => false;
    this.#released.resolve();
  }

  override async open(...args: Parameters<SimDisk['open']>): Promise<DiskFile> {
    const file = await super.open(...args);
    const sync = file.sync.bind(file);
    file.sync = () => this.#gated(file.path, sync);
    return file;
  }

  override syncDirectory(path: string): Promise<void> {
    return this.#gated(path, () => super.syncDirectory(path));
  }

  #gated(path: string, sync: () => Promise<void>): Promise<void> {
    return this.#isHeld(path) ? this.#released.promise.then(sync) : sync();
  }
}

export const isSegment = (path: string): boolean => path.endsWith('.log');
export const hasJournal = ({ disk }: World): boolean => disk.contents().has(ENTRIES);

/** The disk has no latency, so everything that is not held back is done when the clock moves. */
export const idle = ({ clock }: World): Promise<void> => clock.advance(1);

/** Opens the folder, and allows a journal. */
export async function openFolder(disk?: SimDisk, options: Partial<LogManagerOptions> = {}): Promise<World> {
  const world = await openLogManager(disk, { journal: JOURNAL, ...options });
  world.logManager.enableJournal();
  return world;
}

/** Appends one record after the other, each when the disk is idle. */
export async function write(world: World, log: PartitionLog, ...texts: readonly string[]): Promise<void> {
  for (const text of texts) {
    await appended(log, { text });
    await idle(world);
  }
}

/** Writes to a log of its own, so that the journal is created if that is possible. */
export async function needJournal(world: World): Promise<void> {
  await write(world, await openLog(world, undefined, 'other-0'), 'creates the segment', 'needs the journal');
}

/** Opens a log with the record `synced`, which creates its segment, followed by `texts`. */
export async function logWith(
  world: World,
  name: string,
  texts: readonly string[] = [],
  config?: LogConfig,
): Promise<PartitionLog> {
  const log = await openLog(world, config, name);
  await write(world, log, 'synced', ...texts);
  return log;
}

/** A folder whose journal exists and is empty. */
export async function openJournaled(disk?: SimDisk, options?: Partial<LogManagerOptions>): Promise<World> {
  const world = await openFolder(disk, options);
  await needJournal(world);
  if (!hasJournal(world)) throw new Error('the journal was not created');
  return world;
}

/** What is left if everything unsynced is lost. */
export const powerFailure = ({ disk }: World): SimDisk => disk.fork('nothing', new SimPrng(1));

export async function valuesIn(world: World, name: string, config?: LogConfig): Promise<string[]> {
  return valuesOf(await openLog(world, config, name));
}

/** The values of a log after a power failure now. Rejects if the journal then counts as lost. */
export function survivors(world: World, name: string, config?: LogConfig): Promise<string[]> {
  return recoveredValues(powerFailure(world), name, config);
}

export async function recoveredValues(disk: SimDisk, name: string, config?: LogConfig): Promise<string[]> {
  const world = await openFolder(disk);
  if (world.logManager.hasLostJournal) throw new Error(world.warnings.join());
  return valuesIn(world, name, config);
}

/** The disks that a power failure in any mode, or a killed process, leaves at every step of `work`. */
export async function crashesDuring(
  disk: SimDisk,
  kind: 'power failure' | 'kill',
  work: () => Promise<unknown>,
): Promise<SimDisk[]> {
  const prng = new SimPrng(1);
  const crashed: SimDisk[] = [];
  const stop = disk.observe(({ operation }, phase) => {
    if (phase !== 'after' || !crashPointOperations.has(operation)) return;
    if (kind === 'kill') crashed.push(disk.copy());
    else crashed.push(...crashModes.map((mode) => disk.fork(mode, prng)));
  });
  await work();
  stop();
  return crashed;
}
