// Limits background reads and writes to a rate (`log.cleaner.io.max.bytes.per.second`). Contract: waits on the Clock port in intervals of
// up to 250 ms, so that an aborted task ends soon.

import type { Clock } from '@tidemark/core';

const MAX_WAIT_MS = 250;

export class IoThrottle {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  /** Monotonic time at which the bytes charged so far are within the rate. */
  #freeAtMs = 0;

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Charges `bytes` and waits until they are within the rate or `isWanted` returns false. */
  async charge(bytes: number, isWanted: () => boolean): Promise<void> {
    if (this.#bytesPerSecond === Infinity) return;
    const nowMs = this.#clock.monotonicMs();
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + (bytes * 1000) / this.#bytesPerSecond;
    for (
      let left = this.#freeAtMs - nowMs;
      left > 0 && isWanted();
      left = this.#freeAtMs - this.#clock.monotonicMs()
    ) {
      const waitMs = Math.min(left, MAX_WAIT_MS);
      await new Promise<void>((resolve) => {
        this.#clock.setTimer(waitMs, resolve);
      });
    }
  }
}
