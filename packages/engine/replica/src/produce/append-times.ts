// When the scheduled records of a partition were appended, by the monotonic clock of this broker.

import type { Offset } from '@tidemark/core';

export interface AppendedRange {
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
}

interface Append {
  /** The end of the log after the append. */
  readonly endOffset: Offset;
  readonly atMs: number;
}

const MAX_APPENDS = 1_000;

export class AppendTimes {
  /** The remembered appends, in offset order. */
  #appends: Append[] = [];

  /**
   * Records that the range was appended at `atMs`, or by another leader if `atMs` is -Infinity. Beyond
   * MAX_APPENDS, every second entry is dropped, and its records get the time of the following append.
   */
  add({ baseOffset, endOffset }: AppendedRange, atMs: number): void {
    // Drop the entries of failed writes, whose offsets this append reuses.
    while ((this.#appends.at(-1)?.endOffset ?? 0) > baseOffset) this.#appends.pop();
    this.#appends.push({ endOffset, atMs });
    if (this.#appends.length > MAX_APPENDS) this.#appends = this.#appends.filter((_, at) => at % 2 === 0);
  }

  forgetBelow(offset: Offset): void {
    const kept = this.#appends.findIndex(({ endOffset }) => endOffset > offset);
    this.#appends = kept === -1 ? [] : this.#appends.slice(kept);
  }

  /**
   * Returns when the record at `offset` was appended. The result can be too late, but never too early. It is
   * -Infinity if another leader has appended the record.
   */
  of(offset: Offset): number {
    return this.#appends.find(({ endOffset }) => endOffset > offset)?.atMs ?? -Infinity;
  }
}
