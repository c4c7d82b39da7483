// Records that expire at a time of their own. Those that no member holds are given up then. A member that has received a record can still accept
// it, but it is not delivered again.

import type { ShardTime } from '@tidemark/core';
import { ACQUIRED, DEAD, isFinished, type RecordStates, type Run } from './record-states.ts';

/** Records that expire. */
export interface ExpiringRecords {
  readonly offsets: readonly number[];
  /** When each of them expires, in ms since the Unix epoch. */
  readonly timestampsMs: readonly number[];
}

interface Block {
  /** When each record expires, in monotonic ms. Infinity: never. */
  readonly times: Float64Array;
  /** Not after the first time that needs attention. */
  nextMs: number;
}

const BLOCK = 1024;
const BLOCK_BYTES = 8 * BLOCK;

export class Expirations {
  readonly #states: RecordStates;
  /** In the order of their offsets. */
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
    return this.#blocks.size * BLOCK_BYTES;
  }

  /** Adds records after all earlier ones. They must be in the window. */
  add({ offsets, timestampsMs }: ExpiringRecords, { nowMs, timestampMs }: ShardTime): void {
    for (let at = 0; at < offsets.length; at++) {
      const offset = offsets[at]!;
      if (offset < this.#states.start) continue;
      const index = Math.floor(offset / BLOCK);
      let block = this.#blocks.get(index);
      if (block === undefined) {
        block = { times: new Float64Array(BLOCK).fill(Infinity), nextMs: Infinity };
        this.#blocks.set(index, block);
      }
      block.times[offset % BLOCK] = nowMs + timestampsMs[at]! - timestampMs;
      this.#wake(block, offset);
    }
  }

  /** A member does not hold these records any more, but they are not finished. */
  returned(first: number, last: number): void {
    for (let offset = first; offset <= last; offset++) {
      const block = this.#blocks.get(Math.floor(offset / BLOCK));
      if (block !== undefined) this.#wake(block, offset);
    }
  }

  /** Calls `giveUp` for expired records that no member holds. Those in blocks from `endOffset` on are left for a later call. */
  expire(nowMs: number, endOffset: () => number, giveUp: (run: Run) => void): void {
    if (nowMs < this.#nextMs && !this.#isBehind) return;
    this.#nextMs = Infinity;
    for (const [index, block] of this.#blocks) {
      this.#isBehind = block.nextMs <= nowMs && index * BLOCK >= endOffset();
      if (this.#isBehind) return;
      if (block.nextMs <= nowMs) this.#expireBlock(index * BLOCK, block, nowMs, giveUp);
      this.#nextMs = Math.min(this.#nextMs, block.nextMs);
    }
  }

  /** Drops what belongs to records before the window. */
  advance(): void {
    const first = Math.floor(this.#states.start / BLOCK);
    for (const index of this.#blocks.keys()) {
      if (index >= first) return;
      this.#blocks.delete(index);
    }
  }

  #wake(block: Block, offset: number): void {
    block.nextMs = Math.min(block.nextMs, block.times[offset % BLOCK]!);
    this.#nextMs = Math.min(this.#nextMs, block.nextMs);
  }

  #expireBlock(base: number, block: Block, nowMs: number, giveUp: (run: Run) => void): void {
    const { times } = block;
    const { start, end } = this.#states;
    block.nextMs = Infinity;
    const blockEnd = Math.min(end - base, BLOCK);
    let last = -1;
    for (let at = Math.max(start - base, 0); at < blockEnd; at++) {
      if (times[at]! > nowMs) {
        block.nextMs = Math.min(block.nextMs, times[at]!);
        continue;
      }
      last = Math.max(last, at);
      while (last + 1 < blockEnd && times[last + 1]! <= nowMs) last++;
      const run = this.#states.runAt(base + at, base + last);
      if (run.state !== ACQUIRED && run.state !== DEAD && !isFinished(run.state)) giveUp(run);
      at = run.last - base;
    }
  }
}
