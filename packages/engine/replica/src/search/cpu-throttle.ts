// Lets long work take at most a part of the event loop's time.

import type { Clock } from '@tidemark/core';

/** Minimum duration of work after which `keep` pauses, in ms. */
const WORK_MS = 2;

export class CpuThrottle {
  readonly #clock: Clock;
  readonly #restFactor: number;
  #sinceMs = 0;
  /** Total working time up to the latest pause, without pauses and waits. */
  workedMs = 0;

  /**
   * `restFactor`: duration of the pauses, relative to the work. By default, the work takes at most half of
   * the time.
   */
  constructor(clock: Clock, restFactor = 1) {
    this.#clock = clock;
    this.#restFactor = restFactor;
  }

  /** Call it when the work begins or continues after a wait. */
  begin(): void {
    this.#sinceMs = this.#clock.monotonicMs();
  }

  /** Pauses in proportion to the work since the last pause, if that was long enough. */
  async keep(): Promise<void> {
    const workedMs = this.#clock.monotonicMs() - this.#sinceMs;
    if (workedMs < WORK_MS) return;
    this.workedMs += workedMs;
    await new Promise<void>((resolve) => void this.#clock.setTimer(workedMs * this.#restFactor, resolve));
    this.begin();
  }
}
