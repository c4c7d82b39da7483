// Detects a disk operation that does not return.
//
// Contract: time in the I/O queue does not count as a stall while the queue makes progress, and neither does
// a pause of this process. So a busy disk is not mistaken for a hanging one, unless a single operation stays
// the oldest for `MAX_OLDEST_TICKS`.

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
/**
 * A stall of this many ticks, although shorter than the timeout, makes the disk suspect if no fsync has
 * completed for half as long. The second condition is needed because one slow fsync among fast ones is
 * normal.
 */
const SUSPECT_TICKS = 8;
/**
 * If another operation completes after waiting at least this many ticks, the I/O queue is long but moving, so
 * the stall timer restarts. The oldest operation may simply consist of several system calls, each of which
 * waits in the queue.
 */
const QUEUED_TICKS = 4;
/**
 * An operation that has been the oldest for this many ticks counts as hanging, even if other operations
 * complete.
 */
const MAX_OLDEST_TICKS = 12 * TICKS_PER_TIMEOUT;

export class DiskWatchdog {
  /** `disk.hang.timeout.ms`. With 0, nothing is watched and no tick occurs. */
  readonly timeoutMs: number;
  /** The shortest stall that can be suspect, in ms. */
  readonly suspectMs: number;
  readonly tickMs: number;
  readonly #clock: Clock;
  /**
   * The operations in flight, oldest first. I/O threads take them in this order, so the first never waits for
   * a later one.
   */
  readonly #pending = new Set<PendingOperation>();
  readonly #listeners = new Set<() => void>();
  /** Ring buffer with the value of `#stalledTicks` at each tick of the last timeout period. */
  readonly #recent = new Array<number>(TICKS_PER_TIMEOUT).fill(0);
  #returnListener: (() => void) | undefined;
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

  /**
   * Whether the disk hangs, or has stalled for `suspectMs` and syncs nothing. That is a fault only if the
   * disks of other nodes work.
   */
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

  /**
   * Time since a sync returned, in ms. Other operations may succeed in the page cache while the device hangs.
   */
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

  /**
   * Calls the listener every `tickMs`, after the properties were updated. Returns an unsubscribe function.
   */
  onTick(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Sets the only listener that is called whenever a watched operation has returned. */
  onReturn(listener: () => void): void {
    this.#returnListener = listener;
  }

  close(): void {
    this.#timer?.cancel();
  }

  get #stalledTicks(): number {
    return this.#oldest === undefined ? 0 : this.#tick - this.#stalledSinceTick;
  }

  #returned(operation: PendingOperation): void {
    this.#pending.delete(operation);
    this.#returnListener?.();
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
