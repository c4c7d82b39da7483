// Finds the part of a log that this replica has written recently, whatever the timestamps of its records.
//
// Contract: the result can be too low, but not too high. For writes before the last start, only the
// modification times of the segments are known.

import { MAX_RECORD_ID_WINDOW_MS } from '@tidemark/config';
import type { Segment } from './segment.ts';

const STEP_MS = 20_000;
const MAX_MARKS = MAX_RECORD_ID_WINDOW_MS / STEP_MS + 2;

export class WriteTimes {
  /** All records below `#offsets[i]` had been written at `#timesMs[i]`. The offsets ascend. */
  readonly #offsets: number[] = [];
  readonly #timesMs: number[] = [];

  /**
   * Called when a batch is appended at `offset`. Keeps at most one sample per `STEP_MS`. `previousMs` is the
   * time of the previous write, or any later time.
   */
  add(offset: number, previousMs: number, nowMs: number): void {
    // Drop the samples above `offset`. They are outdated, because offsets are reused after a truncation or a
    // failed write.
    while ((this.#offsets.at(-1) ?? 0) > offset) {
      this.#offsets.pop();
      this.#timesMs.pop();
    }
    if (Math.floor(nowMs / STEP_MS) <= Math.floor(previousMs / STEP_MS)) return;
    this.#offsets.push(offset);
    this.#timesMs.push(previousMs);
    if (this.#offsets.length <= MAX_MARKS) return;
    this.#offsets.shift();
    this.#timesMs.shift();
  }

  /**
   * Returns an offset below which all records were written before `sinceMs`, or Infinity if nothing was
   * written since then.
   */
  firstOffsetSince(sinceMs: number, segments: readonly Segment[]): number {
    const segment = segments.find(({ writtenMs }) => writtenMs >= sinceMs);
    const mark = this.#timesMs.findLastIndex((timeMs) => timeMs < sinceMs);
    return Math.max(segment?.baseOffset ?? Infinity, this.#offsets[mark] ?? 0);
  }
}
