// Syncs written data: one sync at a time, which covers everything written before it started. Contract: rolled
// segments and new directory entries are synced before the offsets after them count as synced. No sync runs
// during a truncation, because it would report the old log end as synced. After a failed sync the folder is
// offline and its files are never synced again (Rebello et al., ATC'20).

import { deferred, type Deferred } from '@tidemark/async';
import { invariant, TidemarkError } from '@tidemark/core';
import { isOffline, type LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';

interface Waiter {
  readonly offset: number;
  readonly done: Deferred;
}

export class SyncLoop {
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #onSynced: () => void;
  #running: Promise<void> | undefined;
  #isRequested = false;
  #isHeld = false;
  #isSyncingDirectory = false;
  #waiters: Waiter[] = [];

  constructor(context: LogContext, state: LogState, onSynced: () => void) {
    this.#context = context;
    this.#state = state;
    this.#onSynced = onSynced;
  }

  /** Whether the names of all segment files survive a power failure. */
  get areNamesDurable(): boolean {
    return !this.#state.isDirectoryDirty && !this.#isSyncingDirectory;
  }

  /** Requests a sync of everything written so far. */
  request(): void {
    this.#isRequested = true;
    if (!this.#isHeld) this.#running ??= this.#run();
  }

  /** Pauses syncs until `release`. Resolves when no sync is in progress. */
  hold(): Promise<void> {
    this.#isHeld = true;
    return this.idle();
  }

  /** Resumes syncs and runs those requested in the meantime. */
  release(): void {
    this.#isHeld = false;
    if (this.#isRequested) this.request();
  }

  /**
   * Resolves when everything below `offset` is synced in the segments. The caller must ensure that it gets
   * written, and then call `wrote`.
   */
  async through(offset: number): Promise<void> {
    if (this.#context.offline !== undefined) throw TidemarkError.from(this.#context.offline);
    if (this.#state.syncedOffset >= offset) return;
    const waiter = { offset, done: deferred() };
    this.#waiters.push(waiter);
    if (this.#state.writtenOffset >= offset) this.request();
    await waiter.done.promise;
  }

  /** Called after a write. Starts a sync if a caller waits for the written data. */
  wrote(): void {
    const { writtenOffset } = this.#state;
    if (this.#waiters.some(({ offset }) => offset <= writtenOffset)) this.request();
  }

  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** Rejects callers that wait for data above `offset`, which will not be written. */
  rejectAbove(offset: number, error: Error): void {
    const gone = this.#waiters.filter((waiter) => waiter.offset > offset);
    this.#waiters = this.#waiters.filter((waiter) => waiter.offset <= offset);
    for (const waiter of gone) waiter.done.reject(error);
  }

  async #run(): Promise<void> {
    // Include writes that finish in this turn of the event loop.
    await Promise.resolve();
    while (this.#isRequested && !this.#isHeld) {
      this.#isRequested = false;
      const target = this.#state.writtenOffset;
      if (isOffline(this.#context)) break;
      try {
        await this.#sync(target);
      } catch (error) {
        this.#context.goOffline(error);
        break;
      }
      if (isOffline(this.#context)) break;
      invariant(target <= this.#state.writtenOffset, 'the log was cut while it was synced');
      if (target > this.#state.syncedOffset) this.#state.syncedOffset = target;
      if (target > this.#state.flushedOffset) this.#state.flushedOffset = target;
      this.#onSynced();
      this.#wake();
    }
    this.#running = undefined;
  }

  async #sync(target: number): Promise<void> {
    const { segments, syncedOffset, directory } = this.#state;
    if (target > syncedOffset) {
      // Collect the files before the first await, because retention may shorten the list in the meantime.
      const first = Math.max(segments.floorIndex(syncedOffset), 0);
      const files = segments.slice(first, segments.floorIndex(target - 1) + 1).map(({ file }) => file);
      for (const held of files) await held?.file.sync();
    }
    if (this.#state.isDirectoryDirty) {
      this.#state.isDirectoryDirty = false;
      this.#isSyncingDirectory = true;
      await this.#context.disk.syncDirectory(directory);
      this.#isSyncingDirectory = false;
    }
  }

  #wake(): void {
    const { syncedOffset } = this.#state;
    const done = this.#waiters.filter(({ offset }) => offset <= syncedOffset);
    if (done.length === 0) return;
    this.#waiters = this.#waiters.filter(({ offset }) => offset > syncedOffset);
    for (const waiter of done) waiter.done.resolve();
  }
}
