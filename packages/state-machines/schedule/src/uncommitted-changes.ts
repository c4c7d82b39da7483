// How to undo the changes of records that are not committed yet. `TimelineMap` of `core` keeps two versions
// of the state for this, which would take too much memory for millions of records.

import { invariant } from '@tidemark/core';

interface Change {
  readonly offset: number;
  readonly undo: () => void;
}

export class UncommittedChanges {
  #changes: Change[] = [];
  #committedTo = 0;

  get isEmpty(): boolean {
    return this.#changes.length === 0;
  }

  /** Registers how to undo the record at `offset`. Offsets must not decrease from call to call. */
  add(offset: number, undo: () => void): void {
    if (offset < this.#committedTo) return;
    invariant((this.#changes.at(-1)?.offset ?? 0) <= offset, 'a record is replayed out of order', { offset });
    this.#changes.push({ offset, undo });
  }

  /** Makes the changes below the high watermark permanent by discarding their undo functions. */
  commit(highWatermark: number): void {
    this.#committedTo = highWatermark;
    const first = this.#changes.findIndex(({ offset }) => offset >= highWatermark);
    this.#changes = first < 0 ? [] : this.#changes.slice(first);
  }

  /** Undoes the changes from `endOffset` on, the last one first. */
  revertTo(endOffset: number): void {
    for (let last = this.#changes.at(-1); last !== undefined && last.offset >= endOffset;) {
      last.undo();
      this.#changes.pop();
      last = this.#changes.at(-1);
    }
  }
}
