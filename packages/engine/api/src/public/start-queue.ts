// Spreads the starts of streams over the turns of the event loop.
//
// When a broker fails, thousands of streams resume on another one at once, and each start sends several
// requests. If all began together, those requests would time out together, and the broker would miss its own
// heartbeats. The turns of a busy broker take longer, so the rate follows what it can handle.

import type { Clock } from '@tidemark/core';

const STARTS_PER_TURN = 4;

export class StartQueue {
  readonly #clock: Clock;
  /** The start callbacks of the waiting streams, oldest first. */
  readonly #waiting = new Set<() => void>();
  #startedInTurn = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns true if a stream may start now. Otherwise, it must `wait`. */
  tryStart(): boolean {
    if (this.#startedInTurn === STARTS_PER_TURN) return false;
    if (++this.#startedInTurn === 1) this.#clock.setTimer(1, () => this.#beginTurn());
    return true;
  }

  /** Calls `start` in a later turn, unless the returned function was called before. */
  wait(start: () => void): () => void {
    this.#waiting.add(start);
    return () => void this.#waiting.delete(start);
  }

  #beginTurn(): void {
    this.#startedInTurn = 0;
    for (const start of this.#waiting) {
      if (!this.tryStart()) return;
      this.#waiting.delete(start);
      start();
    }
  }
}
