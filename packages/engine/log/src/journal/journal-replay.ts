// Copies the entries that a crash has left in the journal back into their segments. Contract: it creates no
// segment or directory, and a log is opened only after its entries are synced in its segments and durably
// gone. Entries that cannot be written yet are kept, and the marker lists their logs.

import { Mutex, type Semaphore } from '@tidemark/async';
import { DiskError, type TopicId } from '@tidemark/core';
import { removeIfExists } from '../disk/atomic-file.ts';
import { classifyDiskError } from '../disk/disk-failure.ts';
import { writeFully } from '../disk/write-fully.ts';
import type { PartitionDirectories } from '../partition-directories.ts';
import { parseSegmentFile, segmentFileName } from '../disk/segment-files.ts';
import type { JournalContext } from './journal-context.ts';
import { type JournalPaths, removeJournal } from './journal-file.ts';
import { decodeKey, entriesOf, type JournaledLog, type JournalEntry, paddedBytes } from './journal-format.ts';
import { type JournalMarker, MARKER_FILE, readMarker, writeMarker } from './journal-marker.ts';
import { readJournal } from './journal-reader.ts';
import { wouldChangeBatches } from './replay-conflict.ts';

/** Consecutive bytes of one segment. */
interface SegmentRun extends JournalEntry {
  readonly parts: Uint8Array[];
  endPosition: number;
}

interface WaitingLog extends JournaledLog {
  /** Oldest first. */
  readonly runs: SegmentRun[];
}

/** All methods reject with the error of the disk. */
export class JournalReplay {
  readonly #context: JournalContext;
  readonly #paths: JournalPaths;
  readonly #mutex = new Mutex();
  /** The logs that have not got their entries yet, by name. */
  readonly #waiting = new Map<string, WaitingLog>();
  /** The marker of the file that has their entries. */
  #marker: JournalMarker | undefined;
  /** The paths of the segments that were synced here, until their log is recovered. */
  readonly #synced = new Map<string, readonly string[]>();
  #isLost = false;
  #hasFoundEntries = false;

  constructor(context: JournalContext, paths: JournalPaths) {
    this.#context = context;
    this.#paths = paths;
  }

  /**
   * The journal was missing, damaged or outdated, so any log may lack records that were acknowledged as
   * durable.
   */
  get isLost(): boolean {
    return this.#isLost;
  }

  get hasFoundEntries(): boolean {
    return this.#hasFoundEntries;
  }

  /** Nothing of the earlier journal is left, so a new one may be created. */
  get isDone(): boolean {
    return !this.#isLost && this.#waiting.size === 0;
  }

  /** Replays the entries of all logs that can be written. Call this once, before any log is opened. */
  async run(directories: PartitionDirectories, semaphore: Semaphore): Promise<void> {
    await this.#read();
    this.#hasFoundEntries = this.#waiting.size > 0;
    // The other logs were deleted.
    const known = new Set([...directories.existing(), ...directories.missing()].map(({ name }) => name));
    for (const name of this.#waiting.keys()) if (!known.has(name)) this.#waiting.delete(name);
    const logs = [...this.#waiting.values()];
    const outcomes = await Promise.allSettled(
      logs.map((log) => semaphore.run(() => this.#tryReplay(log, directories.topicIdOf(log.name)))),
    );
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    const restored = outcomes.filter((outcome) => outcome.status === 'fulfilled' && outcome.value).length;
    if (restored > 0)
      this.#context.warn(`The last records of ${restored} partitions were restored from the journal.`);
    await this.#keepOnly([...this.#waiting.keys()]);
  }

  /**
   * Replays the entries that the log still waits for. Call this before the log is recovered. Resolves with
   * false, and keeps the entries, if the segment that they belong to is lost or was replaced.
   */
  async replay({ name, topicId }: JournaledLog): Promise<boolean> {
    const log = this.#waiting.get(name);
    if (log?.topicId === topicId && !(await this.#write(log))) return false;
    await this.discard(name);
    return true;
  }

  /**
   * Returns the paths of the log's segments that the replay has synced. Later calls return none, because an
   * operator may replace the files after a failed recovery.
   */
  takeSynced(name: string): readonly string[] {
    const paths = this.#synced.get(name) ?? [];
    this.#synced.delete(name);
    return paths;
  }

  /** Durably drops the entries that the log waits for, if there are any. */
  async discard(name: string): Promise<void> {
    if (!this.#waiting.has(name)) return;
    await this.#mutex.run(async () => {
      await this.#keepOnly([...this.#waiting.keys()].filter((other) => other !== name));
      this.#waiting.delete(name);
    });
  }

  /** Forgets the loss. Until then, every later start finds it again. */
  async acceptLoss(): Promise<void> {
    if (!this.#isLost) return;
    await this.#mutex.run(async () => {
      if (this.#waiting.size === 0) await removeJournal(this.#context, this.#paths);
      this.#isLost = false;
    });
  }

  /** Fills `#waiting` from the file that the marker names. */
  async #read(): Promise<void> {
    const { disk } = this.#context;
    const { directory, entries, temporary } = this.#paths;
    const marker = await readMarker(disk, directory);
    if ((await disk.stat(entries)) === undefined) {
      if (marker !== 'missing' && (await disk.stat(temporary)) === undefined) this.#lost('is missing');
    } else if (typeof marker === 'string') {
      this.#lost(`may be an older file (${MARKER_FILE} is ${marker})`);
    } else {
      this.#marker = marker;
      const { frames, damage } = await readJournal(disk, entries, marker);
      if (damage !== undefined) this.#lost(damage);
      for (const log of logsOf(frames))
        if (marker.logs?.includes(log.name) ?? true) this.#waiting.set(log.name, log);
    }
  }

  /** Resolves with whether the entries were written. `foundTopicId` is that of the log's directory. */
  async #tryReplay(log: WaitingLog, foundTopicId: TopicId | undefined): Promise<boolean> {
    const { name, topicId } = log;
    let isWritten = false;
    let cause: unknown;
    try {
      if (foundTopicId === topicId) isWritten = await this.#write(log);
    } catch (error) {
      if (!(error instanceof DiskError) || classifyDiskError(error) === 'failed') throw error;
      cause = error;
    }
    if (isWritten) this.#waiting.delete(name);
    else {
      this.#context.warn(
        `The journal keeps the last records of ${name}, because its segment is missing, has other records or cannot be written. ` +
          'Until this partition is opened or deleted, the other partitions sync their own segments, which is slower.',
        cause,
      );
    }
    return isWritten;
  }

  /** Writes and syncs the entries. Resolves with false if a segment of them is lost or was replaced. */
  async #write({ name, runs }: WaitingLog): Promise<boolean> {
    const { disk, space } = this.#context;
    const directory = `${this.#paths.directory}/${name}`;
    const bases = (await disk.list(directory)).flatMap((entry) => {
      const file = parseSegmentFile(entry.name);
      return file?.kind === 'log' ? [file.baseOffset] : [];
    });
    const synced: string[] = [];
    for (const baseOffset of new Set(runs.map((run) => run.baseOffset))) {
      if (!bases.includes(baseOffset)) {
        // Retention does not void entries, but it removes a segment only if a later one exists.
        if (bases.some((base) => base > baseOffset)) continue;
        return false;
      }
      const file = await disk.open(`${directory}/${segmentFileName(baseOffset, 'log')}`, 'write');
      try {
        const own = runs.filter((run) => run.baseOffset === baseOffset);
        if (await wouldChangeBatches(file, own)) return false;
        const growthBytes = paddedBytes(own.at(-1)!.endPosition) - paddedBytes(await file.sizeBytes());
        if (growthBytes > 0) space.chargeRecovered(file.path, growthBytes);
        for (const { parts, position } of own)
          await space.withReserve(() => writeFully(file, parts, position));
        await file.sync();
        synced.push(file.path);
      } finally {
        await file.close();
      }
    }
    this.#synced.set(name, synced);
    return true;
  }

  /** Durably voids the entries of all other logs. */
  async #keepOnly(logs: readonly string[]): Promise<void> {
    const { disk, space } = this.#context;
    if (logs.length > 0)
      await space.withReserve(() => writeMarker(disk, this.#paths.directory, { ...this.#marker!, logs }));
    else if (this.#isLost) await this.#setAside();
    else await removeJournal(this.#context, this.#paths);
  }

  /** Leaves a marker without a file, so that the next start finds the loss again. */
  async #setAside(): Promise<void> {
    const { disk } = this.#context;
    const { directory, folder, marker, temporary, entries, damaged } = this.#paths;
    if ((await disk.stat(entries)) === undefined) return;
    await (await disk.open(marker, 'create')).close();
    await disk.syncDirectory(directory);
    await removeIfExists(disk, temporary);
    await disk.syncDirectory(folder);
    await disk.rename(entries, damaged);
    await disk.syncDirectory(folder);
  }

  #lost(what: string): void {
    this.#isLost = true;
    this.#context.warn(
      `The journal in ${this.#paths.folder} ${what}, so the last acknowledged records of any partition may be lost here. ` +
        'This broker is no longer an in-sync replica. It copies the records again if another replica has them, which needs no action (docs/operations/disk-failures.md).',
    );
  }
}

/** Groups the entries by log, and joins consecutive ones so that they need only one write. */
function logsOf(frames: readonly Uint8Array[]): Iterable<WaitingLog> {
  const logs = new Map<string, WaitingLog>();
  for (const frame of frames) {
    for (const [key, { baseOffset, position, parts }] of entriesOf(frame)) {
      let log = logs.get(key);
      if (log === undefined) logs.set(key, (log = { ...decodeKey(key), runs: [] }));
      let run = log.runs.at(-1);
      if (run?.baseOffset !== baseOffset || run.endPosition !== position)
        log.runs.push((run = { baseOffset, position, parts: [], endPosition: position }));
      for (const part of parts) {
        run.parts.push(part);
        run.endPosition += part.length;
      }
    }
  }
  return logs.values();
}
