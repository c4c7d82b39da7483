// Start offset of each leader epoch. Used by followers for truncation (KIP-101, KIP-279) and by consumers for
// validation (KIP-320). Contract: epochs and start offsets both increase.

import { invariant } from '@tidemark/core';
import type { EpochEntry } from '../disk/checkpoint-file.ts';

export class LeaderEpochCache {
  #entries: EpochEntry[];
  /** True if the entries differ from those in the file. */
  isDirty = false;

  /**
   * `entries` come from the file. Entries out of order are dropped, because the batches contain their epochs
   * too.
   */
  constructor(entries: readonly EpochEntry[] = []) {
    this.#entries = [];
    for (const entry of entries) {
      const last = this.#entries.at(-1);
      if (last === undefined || (entry.epoch > last.epoch && entry.startOffset >= last.startOffset)) {
        this.#entries.push(entry);
      }
    }
  }

  get entries(): readonly EpochEntry[] {
    return this.#entries;
  }

  get latest(): EpochEntry | undefined {
    return this.#entries.at(-1);
  }

  /** Records that `epoch` begins at `startOffset`. Ignored unless it is above the latest epoch. */
  assign(epoch: number, startOffset: number): void {
    const latest = this.latest;
    if (epoch < 0 || (latest !== undefined && epoch <= latest.epoch)) return;
    // An epoch without records is replaced by the next one that begins at the same offset.
    while (this.#entries.length > 0 && this.#entries.at(-1)!.startOffset >= startOffset) this.#entries.pop();
    this.#entries.push({ epoch, startOffset });
    this.isDirty = true;
  }

  /** The epoch of the batch at `offset`; -1 if unknown. */
  epochAt(offset: number): number {
    for (let index = this.#entries.length - 1; index >= 0; index--) {
      const entry = this.#entries[index]!;
      if (entry.startOffset <= offset) return entry.epoch;
    }
    return -1;
  }

  /**
   * Returns the largest epoch at or below the requested one with its end offset, which is the start of the
   * next epoch, or `logEndOffset` for the latest one. Returns undefined if the epoch is above the latest one
   * or the cache is empty. An epoch below all known ones is returned itself, with the start of the first one
   * as its end.
   */
  endOffsetFor(
    epoch: number,
    logEndOffset: number,
  ): { readonly epoch: number; readonly endOffset: number } | undefined {
    const latest = this.latest;
    if (latest === undefined || epoch < 0 || epoch > latest.epoch) return undefined;
    if (epoch === latest.epoch) return { epoch, endOffset: logEndOffset };
    const higher = this.#entries.findIndex((entry) => entry.epoch > epoch);
    invariant(higher >= 0, 'an epoch below the latest has one above it');
    const endOffset = this.#entries[higher]!.startOffset;
    return { epoch: this.#entries[higher - 1]?.epoch ?? epoch, endOffset };
  }

  /** Removes the epochs that begin at or above `offset`. */
  truncateFromEnd(offset: number): void {
    while (this.#entries.length > 0 && this.#entries.at(-1)!.startOffset >= offset) {
      this.#entries.pop();
      this.isDirty = true;
    }
  }

  /** Removes the epochs that end at or below `offset`. The epoch that contains it then begins there. */
  truncateFromStart(offset: number): void {
    const kept = this.#entries.findLastIndex((entry) => entry.startOffset <= offset);
    if (kept < 0) return;
    const entry = this.#entries[kept]!;
    if (kept === 0 && entry.startOffset === offset) return;
    this.#entries.splice(0, kept + 1, { epoch: entry.epoch, startOffset: offset });
    this.isDirty = true;
  }

  clear(): void {
    this.#entries = [];
    this.isDirty = true;
  }
}
