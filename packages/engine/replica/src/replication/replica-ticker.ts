// Calls `tick` on led partitions that wait for a time-based event, such as a lagging follower or a proposal
// to retry. Contract: idle partitions cost nothing, and a tick is late by at most one interval.

import type { Clock, Timer } from '@tidemark/core';

export interface Tickable {
  /** Returns whether it needs further ticks. */
  tick(nowMs: number): boolean;
}

export class ReplicaTicker {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #withDeadline = new Set<Tickable>();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /** Ticks the replica until its `tick` returns false. */
  watch(replica: Tickable): void {
    this.#withDeadline.add(replica);
    this.#arm();
  }

  unwatch(replica: Tickable): void {
    this.#withDeadline.delete(replica);
  }

  close(): void {
    this.#isClosed = true;
    this.#withDeadline.clear();
    this.#timer?.cancel();
  }

  #arm(): void {
    if (this.#isClosed || this.#timer !== undefined || this.#withDeadline.size === 0) return;
    this.#timer = this.#clock.setTimer(this.#intervalMs, () => {
      this.#timer = undefined;
      const nowMs = this.#clock.monotonicMs();
      for (const replica of [...this.#withDeadline])
        if (!replica.tick(nowMs)) this.#withDeadline.delete(replica);
      this.#arm();
    });
  }
}
