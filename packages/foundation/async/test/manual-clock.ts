// A clock that advances only when the test tells it to.
import type { Clock, Timer } from '@tidemark/core';

interface Pending {
  readonly dueMs: number;
  readonly callback: () => void;
}

export class ManualClock implements Clock {
  #nowMs = 0;
  #pending: Pending[] = [];

  wallMs(): number {
    return 1_800_000_000_000 + this.#nowMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  get timerCount(): number {
    return this.#pending.length;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const pending: Pending = { dueMs: this.#nowMs + delayMs, callback };
    this.#pending.push(pending);
    return {
      cancel: () => {
        this.#pending = this.#pending.filter((each) => each !== pending);
      },
    };
  }

  /** Advances the time without running timers, like a paused process. */
  stall(forMs: number): void {
    this.#nowMs += forMs;
  }

  /** Runs due timers in order, and lets promises settle after each. */
  async advance(byMs: number): Promise<void> {
    const untilMs = this.#nowMs + byMs;
    for (;;) {
      const [due] = this.#pending.filter((each) => each.dueMs <= untilMs).sort((a, b) => a.dueMs - b.dueMs);
      if (due === undefined) break;
      this.#pending = this.#pending.filter((each) => each !== due);
      this.#nowMs = Math.max(this.#nowMs, due.dueMs);
      due.callback();
      await settled();
    }
    this.#nowMs = untilMs;
  }
}

/** Resolves when all pending promise callbacks have run. */
export function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
