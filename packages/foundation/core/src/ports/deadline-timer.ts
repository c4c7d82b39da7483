// A single timer for a deadline that usually moves later. It is not rescheduled then: it fires early, and the
// callback sets it again. Contract: fires no later than the earliest time set since it last fired. No timer
// is active after `cancel`.

import type { Timer } from './clock.ts';

export interface DeadlineClock {
  monotonicMs(): number;
  setTimer(delayMs: number, callback: () => void): Timer;
}

export class DeadlineTimer {
  readonly #clock: DeadlineClock;
  readonly #onDue: () => void;
  #set: { readonly atMs: number; readonly timer: Timer } | undefined;

  constructor(clock: DeadlineClock, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** Makes the timer fire no later than `atMs`, a monotonic time in ms. Infinity is ignored. */
  setAt(atMs: number): void {
    if (atMs === Infinity || (this.#set !== undefined && this.#set.atMs <= atMs)) return;
    this.cancel();
    const delayMs = Math.max(1, Math.ceil(atMs - this.#clock.monotonicMs()));
    const timer = this.#clock.setTimer(delayMs, () => {
      this.#set = undefined;
      this.#onDue();
    });
    this.#set = { atMs, timer };
  }

  cancel(): void {
    this.#set?.timer.cancel();
    this.#set = undefined;
  }
}
