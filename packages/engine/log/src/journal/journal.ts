// Makes the small writes of all logs in a folder durable with one sync. Contract: the journal may decline any
// write, and its log then syncs the segment. An entry that is not void always matches its segment, so a
// replay can never undo a change.

import { isCausedByOpenFailure } from '../disk/disk-failure.ts';
import { ActiveLogs } from './active-logs.ts';
import type { JournalContext, JournalLimits } from './journal-context.ts';
import { JournalFile, type JournalPaths } from './journal-file.ts';
import { BLOCK_BYTES, type JournalEntry } from './journal-format.ts';
import { JournalRing, type JournalUser } from './journal-ring.ts';

/** The file is created only if the disk has room for this many times its size. */
const ROOM_FACTOR = 4;
const CREATION_BACKOFF_MS = 60_000;

export class Journal {
  readonly #context: JournalContext;
  readonly #paths: JournalPaths;
  readonly #limits: JournalLimits;
  readonly #activeLogs: ActiveLogs;
  #ring: JournalRing | undefined;
  #creating: Promise<void> | undefined;
  #mayCreate = (): boolean => false;
  #missedWrites = 0;
  #nextCreationMs = -Infinity;
  #isClosed = false;

  constructor(context: JournalContext, paths: JournalPaths, limits: JournalLimits) {
    this.#context = context;
    this.#paths = paths;
    this.#limits = limits;
    this.#activeLogs = new ActiveLogs(context.clock, limits.fewLogs);
  }

  /** From now on, the file is created when it is needed and `mayCreate` returns true. */
  allow(mayCreate: () => boolean): void {
    this.#mayCreate = mayCreate;
  }

  /**
   * Offers a write of `sizeBytes` that has reached its segment. Returns the position of the entry, or
   * undefined if the log must sync the segment. The name of the segment's file must be durable.
   */
  add(user: JournalUser, entry: JournalEntry, sizeBytes: number): number | undefined {
    if (!this.#activeLogs.add(user) || sizeBytes > this.#limits.maxEntryBytes) return undefined;
    if (this.#ring?.isClosed === false) return this.#ring.add(user, entry, sizeBytes);
    this.#missedWrites += 1;
    if (this.#isCreationDue) this.#creating ??= this.#create().finally(() => (this.#creating = undefined));
    return undefined;
  }

  /**
   * Syncs the segments of all entries up to `position`, and then durably voids these entries. Call this
   * before their bytes are cut or replaced, or their log is closed. Rejects with KAFKA_STORAGE_ERROR if the
   * folder goes offline first.
   */
  async voidThrough(position: number): Promise<void> {
    await this.#ring?.voidThrough(position);
  }

  /** Voids the entries that are durable now, which shortens a replay. */
  async trim(): Promise<void> {
    await this.#ring?.reclaim();
  }

  /** Syncs the segments of all entries and removes the file. An error takes the folder offline. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#creating;
    await this.#ring?.close();
  }

  get #isCreationDue(): boolean {
    const { space, clock } = this.#context;
    const { writesBeforeCreation, capacityBytes } = this.#limits;
    if (this.#isClosed || this.#missedWrites < writesBeforeCreation || !this.#mayCreate()) return false;
    const hasRoom = (space.room?.freeBytes ?? Infinity) >= ROOM_FACTOR * capacityBytes;
    return hasRoom && clock.monotonicMs() >= this.#nextCreationMs;
  }

  async #create(): Promise<void> {
    const context = this.#context;
    this.#nextCreationMs = context.clock.monotonicMs() + CREATION_BACKOFF_MS;
    await this.#ring?.close();
    if (context.offline !== undefined) return;
    // Positions continue after those of an earlier file, because logs still remember them.
    const start = this.#ring === undefined ? 0 : this.#ring.end + BLOCK_BYTES;
    const file = new JournalFile(context, this.#paths, this.#limits.capacityBytes);
    try {
      if (await file.create(start, () => !this.#isClosed)) {
        this.#ring = new JournalRing(context, file, start);
        return;
      }
    } catch (error) {
      // A missing permission in the journal's folder puts no record at risk.
      if (!isCausedByOpenFailure(error)) context.handleDiskError(error);
      context.warn('The journal could not be created, so each partition syncs its own segment.', error);
    }
    await context.attempt('The folder of the journal', () => file.remove());
    await file.close();
  }
}
