// Enforces `max.poll.interval.ms`: the maximum time that the application may process records or make no
// calls. It cannot expire while the application waits in a call without unprocessed records.
import { type Clock, DeadlineTimer } from '@tidemark/core';
import type { InFlightRecords } from './in-flight-records.ts';

export interface PollIntervalOptions {
  readonly clock: Clock;
  readonly intervalMs: number;
  readonly inFlight: InFlightRecords;
  /** Called once when the interval expires, and again only after the application has returned. */
  readonly onExpired: () => void;
}

export class PollInterval {
  readonly #options: PollIntervalOptions;
  readonly #timer: DeadlineTimer;
  /** When the application's last call ended. Undefined during a call. */
  #awaySinceMs: number | undefined;
  #inside = 0;
  #isExpired = false;
  #isWatching = false;
  #arrivals: (() => void)[] = [];

  constructor(options: PollIntervalOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => this.#check());
  }

  get isExpired(): boolean {
    return this.#isExpired;
  }

  /** Starts the interval after subscribing. */
  start(): void {
    this.#isWatching = true;
    this.#isExpired = false;
    if (this.#inside === 0) this.#awaySinceMs = this.#options.clock.monotonicMs();
    this.#check();
  }

  stop(): void {
    this.#isWatching = false;
    this.#timer.cancel();
  }

  /** The application requests more records. */
  enter(): void {
    this.#inside += 1;
    this.#awaySinceMs = undefined;
    this.#isExpired = false;
    if (this.#arrivals.length > 0) for (const resolve of this.#arrivals.splice(0)) resolve();
  }

  /** The call returns, with or without records. */
  leave(): void {
    this.#inside -= 1;
    if (this.#inside > 0 || !this.#isWatching) return;
    const now = this.#options.clock.monotonicMs();
    this.#awaySinceMs = now;
    this.#timer.setAt(now + this.#options.intervalMs);
  }

  /** Records were delivered during a call, as `run` does for parallel partitions. */
  handedOut(nowMs: number): void {
    this.#isExpired = false;
    if (this.#isWatching) this.#timer.setAt(nowMs + this.#options.intervalMs);
  }

  /** Resolves when the application makes a call, or at once during one. */
  arrival(): Promise<void> {
    if (this.#inside > 0) return Promise.resolve();
    return new Promise((resolve) => this.#arrivals.push(resolve));
  }

  #check(): void {
    if (!this.#isWatching || this.#isExpired) return;
    const { clock, intervalMs, inFlight, onExpired } = this.#options;
    const sinceMs = Math.min(this.#awaySinceMs ?? Infinity, inFlight.oldestMs ?? Infinity);
    if (sinceMs === Infinity) return;
    const now = clock.monotonicMs();
    if (sinceMs + intervalMs > now) this.#timer.setAt(sinceMs + intervalMs);
    else {
      this.#isExpired = true;
      onExpired();
    }
  }
}
