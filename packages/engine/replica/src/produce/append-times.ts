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
  /** In offset order. */
  #appends: Append[] = [];

  /**
   * The range was appended at `atMs`, or by another leader if that is -Infinity. While too many appends are remembered,
   * some count as later than they were.
   */
  add({ baseOffset, endOffset }: AppendedRange, atMs: number): void {
    // The offsets of a failed write are used again.
    while ((this.#appends.at(-1)?.endOffset ?? 0) > baseOffset) this.#appends.pop();
    this.#appends.push({ endOffset, atMs });
    if (this.#appends.length > MAX_APPENDS) this.#appends = this.#appends.filter((_, at) => at % 2 === 0);
  }

  forgetBelow(offset: Offset): void {
    const kept = this.#appends.findIndex(({ endOffset }) => endOffset > offset);
    this.#appends = kept === -1 ? [] : this.#appends.slice(kept);
  }

  /** The time of the append or a later one. -Infinity: another leader has appended the record. */
  of(offset: Offset): number {
    return this.#appends.find(({ endOffset }) => endOffset > offset)?.atMs ?? -Infinity;
  }
}
