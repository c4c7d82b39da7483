// Spaces the commits of the busy consumers of a broker. A commit is a replicated write, which costs far more than
// a message with records, so consumers that commit back to back would take all the time of the cluster.

import type { Clock } from '@tidemark/core';

const STEP_MS = 50;
/** A pause grows with the number of pausing consumers, so that together they commit at a constant rate. */
const PAUSE_MS_PER_CONSUMER = 100;
const MAX_PAUSE_MS = 1_000;

export class CommitPacer {
  readonly #clock: Clock;
  #pausingCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The pause ends early if `requestCount` stops rising, because the client may be waiting for the commit. */
  pause(requestCount: () => number, resume: () => void): void {
    const pauseMs = Math.min(MAX_PAUSE_MS, PAUSE_MS_PER_CONSUMER * this.#pausingCount);
    const endMs = this.#clock.monotonicMs() + pauseMs;
    const step = (countBefore: number): void => {
      this.#clock.setTimer(STEP_MS, () => {
        if (requestCount() > countBefore && this.#clock.monotonicMs() < endMs) step(requestCount());
        else {
          this.#pausingCount -= 1;
          resume();
        }
      });
    };
    this.#pausingCount += 1;
    step(requestCount());
  }
}
