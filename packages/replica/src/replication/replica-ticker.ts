// Calls `tick` on led partitions that wait for a time-based event, such as a lagging follower or a proposal to retry. Contract: idle
// partitions cost nothing, and a tick is late by at most one interval.

import type { Clock, Timer } from '@tidemark/core';

export interface Ticking {
  /** Returns whether it needs further ticks. */
  tick(nowMs: number): boolean;
}

export class ReplicaTicker {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #restless = new Set<Ticking>();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /** Ticks the replica until its `tick` returns false. */
  watch(replica: Ticking): void {
    this.#restless.add(replica);
    this.#arm();
  }

  unwatch(replica: Ticking): void {
    this.#restless.delete(replica);
  }

  close(): void {
    this.#isClosed = true;
    this.#restless.clear();
    this.#timer?.cancel();
  }

  #arm(): void {
    if (this.#isClosed || this.#timer !== undefined || this.#restless.size === 0) return;
    this.#timer = this.#clock.setTimer(this.#intervalMs, () => {
      this.#timer = undefined;
      const nowMs = this.#clock.monotonicMs();
      for (const replica of [...this.#restless]) if (!replica.tick(nowMs)) this.#restless.delete(replica);
      this.#arm();
    });
  }
}
