// Tells whether many logs are being written at the same time.

import type { Clock } from '@tidemark/core';

/** A log counts as active for one to two times this long after a write. */
const WINDOW_MS = 100;

export class ActiveLogs {
  readonly #clock: Clock;
  readonly #fewLogs: number;
  /** The logs of the current window. It stops growing when there are more than a few. */
  readonly #logs = new Set<unknown>();
  #windowEndMs = -Infinity;
  #wereMany = false;

  constructor(clock: Clock, fewLogs: number) {
    this.#clock = clock;
    this.#fewLogs = fewLogs;
  }

  /** Counts a write of the log. Returns whether more than `fewLogs` are active. */
  add(log: unknown): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#windowEndMs) {
      this.#wereMany = this.#areMany && nowMs < this.#windowEndMs + WINDOW_MS;
      this.#windowEndMs = nowMs + WINDOW_MS;
      this.#logs.clear();
    }
    if (!this.#areMany) this.#logs.add(log);
    return this.#wereMany || this.#areMany;
  }

  get #areMany(): boolean {
    return this.#logs.size > this.#fewLogs;
  }
}
