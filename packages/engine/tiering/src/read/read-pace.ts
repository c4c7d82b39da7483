// How fast each remote log is being read. Downloads run ahead of a reader by what it reads in about a second,
// so that they are used before the cache evicts them, however slow the reader is and however many partitions
// it has.

import type { Clock } from '@tidemark/core';

/** A read counts with a weight that falls by a factor of e in this time, in ms. */
const DECAY_MS = 1_000;
const FORGOTTEN_MS = 10 * DECAY_MS;

export class ReadPace {
  readonly #clock: Clock;
  /**
   * Map from log ID to the decaying byte count and the monotonic time of the last read. The least recently
   * read log comes first.
   */
  readonly #logs = new Map<string, { readonly bytes: number; readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** About the bytes that were read from the log in the last second. */
  recentBytes(logId: string): number {
    const last = this.#logs.get(logId);
    return last === undefined ? 0 : last.bytes * Math.exp((last.atMs - this.#clock.monotonicMs()) / DECAY_MS);
  }

  add(logId: string, sizeBytes: number): void {
    const [bytes, atMs] = [this.recentBytes(logId) + sizeBytes, this.#clock.monotonicMs()];
    this.#logs.delete(logId);
    this.#logs.set(logId, { bytes, atMs });
    for (const [id, oldest] of this.#logs) {
      if (atMs - oldest.atMs < FORGOTTEN_MS) break;
      this.#logs.delete(id);
    }
  }
}
