// Records that expire at a time of their own. Records that no member holds are archived then. A member that has received a record can still accept
// it, but it is not delivered again.

import type { ShardTime } from '@tidemark/core';
import {
  ACQUIRED,
  OFFSETS_PER_BLOCK,
  blockOf,
  isTerminal,
  type RecordStates,
  type StateRun,
} from './record-states.ts';
import { SparseOffsetMap } from './sparse-offset-map.ts';

/** Records that expire. */
export interface ExpiringRecords {
  readonly offsets: readonly number[];
  /** When each of them expires, in ms since the Unix epoch. */
  readonly timestampsMs: readonly number[];
}

interface Block {
  /** Not after the first time that needs attention. */
  nextMs: number;
}

export class Expirations {
  readonly #states: RecordStates;
  /** When each unfinished record expires, in monotonic ms. */
  readonly #times = new SparseOffsetMap();
  /** The blocks with such records, in the order of their offsets. */
  readonly #blocks = new Map<number, Block>();
  #nextMs = Infinity;
  /** Whether the last call of `expire` has left expired records. */
  #isBehind = false;

  constructor(states: RecordStates) {
    this.#states = states;
  }

  /** When to call `expire`, in monotonic ms. */
  get nextDeadlineMs(): number {
    return this.#nextMs;
  }

  get sizeBytes(): number {
    return this.#times.sizeBytes;
  }

  /** Adds records after all earlier ones. They must be in the window. */
  add({ offsets, timestampsMs }: ExpiringRecords, { nowMs, timestampMs }: ShardTime): void {
    for (let at = 0; at < offsets.length; at++) {
      const offset = offsets[at]!;
      if (offset < this.#states.start || isTerminal(this.#states.stateAt(offset))) continue;
      if (!this.#blocks.has(blockOf(offset))) this.#blocks.set(blockOf(offset), { nextMs: Infinity });
      this.#times.set(offset, nowMs + timestampsMs[at]! - timestampMs);
      this.#wake(offset);
    }
  }

  /** A member does not hold these records any more, but they are not finished. */
  returned(first: number, last: number): void {
    for (let offset = first; offset <= last; offset++) this.#wake(offset);
  }

  /** The records of a run will not be delivered again. */
  finished(first: number, last: number): void {
    for (let offset = first; offset <= last; offset++) this.#times.take(offset);
    if (!this.#times.hasBlock(blockOf(first))) this.#blocks.delete(blockOf(first));
  }

  /** Calls `archive` for expired records that no member holds. Those in blocks from `endOffset` on are left for a later call. */
  expire(nowMs: number, endOffset: () => number, archive: (run: StateRun) => void): void {
    if (nowMs < this.#nextMs && !this.#isBehind) return;
    this.#nextMs = Infinity;
    for (const [index, block] of this.#blocks) {
      this.#isBehind = block.nextMs <= nowMs && index * OFFSETS_PER_BLOCK >= endOffset();
      if (this.#isBehind) return;
      if (block.nextMs <= nowMs) this.#expireBlock(index * OFFSETS_PER_BLOCK, block, nowMs, archive);
      this.#nextMs = Math.min(this.#nextMs, block.nextMs);
    }
  }

  #wake(offset: number): void {
    const atMs = this.#times.get(offset);
    if (atMs === undefined) return;
    const block = this.#blocks.get(blockOf(offset))!;
    block.nextMs = Math.min(block.nextMs, atMs);
    this.#nextMs = Math.min(this.#nextMs, atMs);
  }

  #expireBlock(base: number, block: Block, nowMs: number, archive: (run: StateRun) => void): void {
    const timeOf = (offset: number): number => this.#times.get(offset) ?? Infinity;
    block.nextMs = Infinity;
    const end = base + OFFSETS_PER_BLOCK;
    let last = -1;
    for (let at = base; at < end; at++) {
      const atMs = timeOf(at);
      if (atMs > nowMs) {
        block.nextMs = Math.min(block.nextMs, atMs);
        continue;
      }
      last = Math.max(last, at);
      while (last + 1 < end && timeOf(last + 1) <= nowMs) last++;
      const run = this.#states.runAt(at, last);
      if (run.state !== ACQUIRED) archive(run);
      at = run.last;
    }
  }
}
