// Inserts pauses between the offset commits of a broker's busy consumers. A commit is a replicated write and
// costs far more than delivering a message, so consumers that commit back to back would saturate the cluster.

import type { Clock } from '@tidemark/core';

const STEP_MS = 50;
/**
 * A pause between commits lasts this long for each consumer that is already pausing. That keeps the combined
 * commit rate of all consumers roughly constant.
 */
const PAUSE_MS_PER_CONSUMER = 100;
const MAX_PAUSE_MS = 1_000;

export class CommitPacer {
  readonly #clock: Clock;
  #pausingCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `resume` when the consumer may commit again. `requestCount` returns how many acknowledgement
   * requests the client has sent. If that count stops rising, the pause ends early, because the client may be
   * waiting for the commit.
   */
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
