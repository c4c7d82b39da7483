// Detects a disk operation that does not return. Contract: waiting in a queue does not count while the queue moves, and neither does a pause
// of this process. So a busy disk does not hang, however long its queue is.

import type { Clock, Timer } from '@tidemark/core';

export interface DiskOperation {
  /** The method of `Disk`, `DiskFile` or `KeyValueStore`. */
  readonly name: string;
  /** Relative to the log directory. */
  readonly path: string;
}

interface PendingOperation extends DiskOperation {
  readonly startTick: number;
}

/** Time is counted in ticks, because a paused process sees one tick however long the pause was. */
const TICKS_PER_TIMEOUT = 20;
/** A shorter stall is suspect if no sync has returned for half of it. One long sync among short ones is usual. */
const SUSPECT_TICKS = 8;
/** If an operation returns after this many ticks, there is a queue that moves. Operations of several system calls pass it several times. */
const QUEUED_TICKS = 4;
/** The oldest operation hangs after this time even if the queue moves. */
const MAX_OLDEST_TICKS = 12 * TICKS_PER_TIMEOUT;

export class DiskWatchdog {
  /** `disk.hang.timeout.ms`. With 0, nothing is watched and no tick occurs. */
  readonly timeoutMs: number;
  /** The shortest stall that can be suspect, in ms. */
  readonly suspectMs: number;
  readonly tickMs: number;
  readonly #clock: Clock;
  /** In the order of their start. Threads take them in this order, so the first one never waits for a later one. */
  readonly #pending = new Set<PendingOperation>();
  readonly #listeners = new Set<() => void>();
  /** `#stalledTicks` at each of the last ticks, for one timeout. */
  readonly #recent = new Array<number>(TICKS_PER_TIMEOUT).fill(0);
  #timer: Timer | undefined;
  #tick = 0;
  #oldest: PendingOperation | undefined;
  #oldestSinceTick = 0;
  #stalledSinceTick = 0;
  #hang: PendingOperation | undefined;
  #lastSyncTick = 0;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.timeoutMs = timeoutMs;
    this.tickMs = timeoutMs / TICKS_PER_TIMEOUT;
    this.suspectMs = this.tickMs * SUSPECT_TICKS;
    if (timeoutMs > 0) this.#arm();
  }

  /** The operation that hangs. It stays the same until that operation returns. */
  get hang(): DiskOperation | undefined {
    return this.#hang;
  }

  /** Whether the disk hangs, or has stalled for `suspectMs` and syncs nothing. That is a fault only if the disks of other nodes work. */
  get isSuspect(): boolean {
    const isSilent = this.#tick - this.#lastSyncTick >= SUSPECT_TICKS / 2;
    return this.#hang !== undefined || (isSilent && this.#stalledTicks >= SUSPECT_TICKS);
  }

  /** How long the disk has made no progress with its oldest operation, in ms. A multiple of `tickMs`. */
  get stalledMs(): number {
    return this.#stalledTicks * this.tickMs;
  }

  /** The maximum of `stalledMs` during the last timeout. */
  get recentStallMs(): number {
    return Math.max(...this.#recent) * this.tickMs;
  }

  /** Time since a sync returned, in ms. Other operations may succeed in the page cache while the device hangs. */
  get sinceSyncMs(): number {
    return (this.#tick - this.#lastSyncTick) * this.tickMs;
  }

  /** Watches an operation that has just been started, and returns `result`. */
  watch<T>(name: string, path: string, result: Promise<T>): Promise<T> {
    const operation = { name, path, startTick: this.#tick };
    const returned = (): void => this.#returned(operation);
    this.#pending.add(operation);
    result.then(returned, returned);
    return result;
  }

  /** Calls the listener every `tickMs`, after the properties were updated. Returns an unsubscribe function. */
  onTick(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  close(): void {
    this.#timer?.cancel();
  }

  get #stalledTicks(): number {
    return this.#oldest === undefined ? 0 : this.#tick - this.#stalledSinceTick;
  }

  #returned(operation: PendingOperation): void {
    this.#pending.delete(operation);
    if (operation.name === 'sync') this.#lastSyncTick = this.#tick;
    if (operation === this.#oldest) {
      this.#oldest = undefined;
      this.#hang = undefined;
    } else if (this.#hang === undefined && this.#tick - operation.startTick >= QUEUED_TICKS) {
      this.#stalledSinceTick = this.#tick;
    }
  }

  #arm(): void {
    this.#timer = this.#clock.setTimer(this.tickMs, () => {
      this.#arm();
      this.#advance();
      for (const listener of this.#listeners) listener();
    });
  }

  #advance(): void {
    this.#tick += 1;
    if (this.#oldest === undefined) {
      [this.#oldest] = this.#pending;
      this.#oldestSinceTick = this.#tick;
      this.#stalledSinceTick = this.#tick;
    } else if (this.#tick - this.#oldestSinceTick >= MAX_OLDEST_TICKS) {
      this.#stalledSinceTick = this.#oldestSinceTick;
    }
    if (this.#stalledTicks >= TICKS_PER_TIMEOUT) this.#hang = this.#oldest;
    this.#recent[this.#tick % TICKS_PER_TIMEOUT] = this.#stalledTicks;
  }
}
