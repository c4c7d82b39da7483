// Tracks records that have an expiration time. An unlocked record is archived when it expires. A locked
// record can still be accepted by its member, but is not delivered again.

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
  /** The expiration time of the record at the same index of `offsets`, in ms since the Unix epoch. */
  readonly timestampsMs: readonly number[];
}

interface Block {
  /**
   * When to scan this block for expired records, in monotonic ms. The time may be too early, but never too
   * late.
   */
  nextMs: number;
}

export class Expirations {
  readonly #states: RecordStates;
  /** When each unfinished record expires, in monotonic ms. */
  readonly #times = new SparseOffsetMap();
  /** Map from block index to block, in offset order, for the blocks that contain expiring records. */
  readonly #blocks = new Map<number, Block>();
  #nextMs = Infinity;
  /**
   * Whether the last call of `expire` stopped at its `endOffset` before it had archived all expired records.
   */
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

  /**
   * Registers expiration times. The records must be in the window, and follow all records that were added
   * before.
   */
  add({ offsets, timestampsMs }: ExpiringRecords, { nowMs, timestampMs }: ShardTime): void {
    for (let at = 0; at < offsets.length; at++) {
      const offset = offsets[at]!;
      if (offset < this.#states.start || isTerminal(this.#states.stateAt(offset))) continue;
      if (!this.#blocks.has(blockOf(offset))) this.#blocks.set(blockOf(offset), { nextMs: Infinity });
      this.#times.set(offset, nowMs + timestampsMs[at]! - timestampMs);
      this.#wake(offset);
    }
  }

  /**
   * Schedules the expiration of records that were unlocked without being finished. `expire` skipped them
   * while they were locked.
   */
  returned(first: number, last: number): void {
    for (let offset = first; offset <= last; offset++) this.#wake(offset);
  }

  /** Forgets the expiration times of a run of records that will not be delivered again. */
  finished(first: number, last: number): void {
    for (let offset = first; offset <= last; offset++) this.#times.take(offset);
    if (!this.#times.hasBlock(blockOf(first))) this.#blocks.delete(blockOf(first));
  }

  /**
   * Calls `archive` for the expired records that are not locked. Blocks that begin at or after `endOffset()`
   * are left for a later call.
   */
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
