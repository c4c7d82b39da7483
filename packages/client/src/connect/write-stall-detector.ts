// Finds topics whose writes make no progress. A producer waits for a deleted topic until `delivery.timeout.ms`, and reports nothing before.
import { DeadlineTimer, type Clock } from '@tidemark/core';

/** A stall is found within twice this time, in ms. That is below the default of `unknown.topic.timeout.ms`, after which new records fail. */
const CHECK_MS = 400;

interface Writes {
  count: number;
  /** The first write has begun, or one has ended, since the last check. */
  hasProgressed: boolean;
}

export class WriteStallDetector {
  readonly #clock: Clock;
  readonly #onStalled: (topic: string) => void;
  readonly #topics = new Map<string, Writes>();
  readonly #timer: DeadlineTimer;
  #isClosed = false;

  /** `onStalled` is called repeatedly. */
  constructor(clock: Clock, onStalled: (topic: string) => void) {
    this.#clock = clock;
    this.#onStalled = onStalled;
    this.#timer = new DeadlineTimer(clock, () => this.#check());
  }

  began(topic: string): void {
    const writes = this.#topics.get(topic);
    if (writes === undefined) {
      this.#topics.set(topic, { count: 1, hasProgressed: true });
      this.#checkLater();
    } else if (writes.count++ === 0) writes.hasProgressed = true;
  }

  ended(topic: string): void {
    const writes = this.#topics.get(topic)!;
    writes.count -= 1;
    writes.hasProgressed = true;
  }

  /** Counts `write` as a write to each of these topics. */
  async during<T>(topics: readonly string[], write: () => Promise<T>): Promise<T> {
    for (const topic of topics) this.began(topic);
    try {
      return await write();
    } finally {
      for (const topic of topics) this.ended(topic);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
  }

  #checkLater(): void {
    if (!this.#isClosed) this.#timer.setAt(this.#clock.monotonicMs() + CHECK_MS);
  }

  #check(): void {
    for (const [topic, writes] of this.#topics) {
      if (writes.count === 0) this.#topics.delete(topic);
      else if (!writes.hasProgressed) this.#onStalled(topic);
      writes.hasProgressed = false;
    }
    if (this.#topics.size > 0) this.#checkLater();
  }
}
