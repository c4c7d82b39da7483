// Detects topics whose writes make no progress, which can mean that the topic was deleted. The producer
// itself would report nothing until `delivery.timeout.ms` has passed.
import { DeadlineTimer, type Clock } from '@tidemark/core';

/**
 * The interval between checks. A stall is found within two intervals, which is before the default
 * `unknown.topic.timeout.ms` makes new records fail.
 */
const CHECK_MS = 400;

interface Writes {
  count: number;
  /** Whether a write has ended since the last check, or the topic has only just gone from idle to busy. */
  hasProgressed: boolean;
}

export class WriteStallDetector {
  readonly #clock: Clock;
  readonly #onStalled: (topic: string) => void;
  readonly #topics = new Map<string, Writes>();
  readonly #timer: DeadlineTimer;
  #isClosed = false;

  /** @param onStalled Called at every check for as long as a topic is stalled. */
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
