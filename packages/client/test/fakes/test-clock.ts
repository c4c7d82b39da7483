// A clock for tests over real sockets. Short timers (linger, backoff) fire in the next event loop turn and
// advance the time accordingly. Long timers (timeouts, silence) fire only when a test advances the time.
// Tests therefore never wait.
import type { Clock, Timer } from '@tidemark/core';

interface Entry {
  readonly dueMs: number;
  readonly order: number;
  readonly callback: () => void;
}

export class TestClock implements Clock {
  /** Timers up to this delay fire at once. */
  hurryMs: number;
  #nowMs = 1_000_000;
  #order = 0;
  readonly #entries = new Set<Entry>();

  constructor(hurryMs = 1250) {
    this.hurryMs = hurryMs;
  }

  /** Timers that have neither fired nor been cancelled. */
  get pending(): number {
    return this.#entries.size;
  }

  wallMs(): number {
    return 1_700_000_000_000 + Math.floor(this.#nowMs);
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const entry = { dueMs: this.#nowMs + delayMs, order: this.#order++, callback };
    this.#entries.add(entry);
    if (delayMs <= this.hurryMs) setImmediate(() => this.#run(entry));
    return { cancel: () => void this.#entries.delete(entry) };
  }

  /** Fires all timers that are due within `ms`, in order. */
  advance(ms: number): void {
    const endMs = this.#nowMs + ms;
    for (;;) {
      const [next] = [...this.#entries]
        .filter(({ dueMs }) => dueMs <= endMs)
        .sort((a, b) => a.dueMs - b.dueMs || a.order - b.order);
      if (next === undefined) break;
      this.#run(next);
    }
    this.#nowMs = endMs;
  }

  #run(entry: Entry): void {
    if (!this.#entries.delete(entry)) return;
    this.#nowMs = Math.max(this.#nowMs, entry.dueMs);
    entry.callback();
  }
}

/** Runs the event loop until the condition holds. Fails before mocha's timeout. */
export async function until(condition: () => boolean): Promise<void> {
  const deadlineMs = performance.now() + 120_000;
  while (!condition()) {
    if (performance.now() > deadlineMs) throw new Error(`condition not met: ${condition.toString()}`);
    await turn();
  }
}

export function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Runs enough event loop turns for loopback messages to arrive. */
export async function quiet(turns = 50): Promise<void> {
  for (let left = turns; left > 0; left--) await turn();
}

/** A pseudorandom sequence that is the same in each run. */
export function seededRandom(seed = 1): () => number {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1103515245) + 12345) & 0x7fffffff;
    return state / 0x80000000;
  };
}
