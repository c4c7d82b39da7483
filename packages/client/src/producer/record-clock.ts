// The timestamps of new records. At a million records per second, reading the clock for each one costs more
// than encoding it. Within a task, only every 64th record reads it.
import type { Clock } from '@tidemark/core';

export class RecordClock {
  readonly #clock: Clock;
  #now = 0;
  #reads = 0;
  readonly #forget = (): void => {
    this.#reads = 0;
  };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Milliseconds since the Unix epoch. */
  wallMs(): number {
    if (this.#reads === 0) {
      this.#now = this.#clock.wallMs();
      queueMicrotask(this.#forget);
    }
    this.#reads = (this.#reads + 1) & 63;
    return this.#now;
  }
}
