// Tracks the backlog of a share partition: the records that still have to be delivered and are not locked,
// including records beyond the end of the window.
//
// The caller adds every record that the group will receive, in any order. The index then observes their state
// changes by itself. It exists only in memory.

import type { OffsetRange } from '../acquisition.ts';
import {
  ACQUIRED,
  AVAILABLE,
  isTerminal,
  type RecordState,
  type RecordStates,
  type StateObserver,
  type StateRun,
} from '../record-states.ts';
import { SparseOffsetMap } from '../sparse-offset-map.ts';
import { includesOffset } from '../state/share-state.ts';
import {
  comparePositions,
  subtractSizes,
  type BacklogPosition,
  type BacklogSample,
  type BacklogSize,
} from './backlog-limit.ts';

/**
 * `samples` and `endBefore` visit at most this many of the oldest records, which limits a call to a few
 * milliseconds.
 */
const MAX_VISITED = 16_384;
/**
 * Each sample is this factor further into the backlog than the previous one, which gives at most 80 samples.
 */
const SAMPLE_GROWTH = 1.125;

export class BacklogIndex implements StateObserver {
  readonly #states: RecordStates;
  readonly #cancelled: readonly OffsetRange[];
  /**
   * Map from offset to record size in bytes. It includes locked records, because they can return to the
   * backlog.
   */
  #sizes = new SparseOffsetMap();
  #timestamps = new SparseOffsetMap();
  #records = 0;
  #bytes = 0;

  /** @param cancelled The cancelled ranges that the group has not read yet, in ascending order. */
  constructor(states: RecordStates, cancelled: readonly OffsetRange[]) {
    this.#states = states;
    this.#cancelled = cancelled;
  }

  get size(): BacklogSize {
    return { records: this.#records, bytes: this.#bytes };
  }

  /** Estimated memory of the index itself. */
  get sizeBytes(): number {
    return this.#sizes.sizeBytes + this.#timestamps.sizeBytes;
  }

  /**
   * Adds a record to the index. Returns false if the record is already indexed, finished or cancelled.
   * `timestampMs` can be omitted if the caller uses neither `samples` nor `endBefore`.
   */
  add(offset: number, bytes: number, timestampMs?: number): boolean {
    if (offset < this.#states.start || this.#sizes.get(offset) !== undefined) return false;
    const state = this.#stateAt(offset);
    if (isTerminal(state) || includesOffset(this.#cancelled, offset)) return false;
    this.#states.observer = this;
    this.#sizes.set(offset, bytes);
    if (timestampMs !== undefined) this.#timestamps.set(offset, timestampMs);
    if (state !== ACQUIRED) this.#count(1, bytes);
    return true;
  }

  clear(): void {
    this.#states.observer = undefined;
    this.#sizes = new SparseOffsetMap();
    this.#timestamps = new SparseOffsetMap();
    this.#records = 0;
    this.#bytes = 0;
  }

  changed({ first, last, state: before }: StateRun, state: RecordState): void {
    const change = Number(isInBacklog(state)) - Number(isInBacklog(before));
    if (change === 0 && !isTerminal(state)) return;
    for (const offset of this.#sizes.offsets(first, last)) {
      this.#count(change, isTerminal(state) ? this.#take(offset) : this.#sizes.get(offset)!);
    }
  }

  /**
   * Removes a range of records that the group will not receive. Locked records stay indexed until their locks
   * end.
   */
  skipped(first: number, last: number): void {
    for (const offset of this.#sizes.offsets(first, last)) {
      if (this.#stateAt(offset) !== ACQUIRED) this.#count(-1, this.#take(offset));
    }
  }

  /**
   * Samples the oldest records, so that leaders can decide which records overflow the limit. Sampling stops
   * once it has passed `excess`, the amount by which the backlog is too large. `size` is the part of this
   * partition's backlog that is certain to be delivered.
   */
  samples(size: BacklogSize, excess: BacklogSize): readonly BacklogSample[] {
    const samples: BacklogSample[] = [];
    const older = { records: 0, bytes: 0 };
    let nextRank = 0;
    for (const record of this.#oldest()) {
      const isLast = older.records >= excess.records && older.bytes >= excess.bytes;
      if (isLast || older.records >= nextRank) {
        samples.push({ ...record, ...subtractSizes(size, older) });
        nextRank = older.records * SAMPLE_GROWTH;
      }
      if (isLast) break;
      older.records += 1;
      older.bytes += this.#sizes.get(record.offset)!;
    }
    return samples;
  }

  /**
   * The offset after the records that are older than `position`, or undefined if there are none. `key`
   * identifies this partition.
   */
  endBefore(position: BacklogPosition, key: string): number | undefined {
    let endOffset: number | undefined;
    for (const { offset, timestampMs } of this.#oldest()) {
      if (comparePositions({ offset, timestampMs, key }, position) >= 0) break;
      endOffset = offset + 1;
    }
    return endOffset;
  }

  *#oldest(): Generator<Omit<BacklogPosition, 'key'>> {
    let [timestampMs, count] = [0, 0];
    for (const offset of this.#sizes.offsets(this.#states.start, Infinity)) {
      if (this.#stateAt(offset) === ACQUIRED) continue;
      timestampMs = Math.max(timestampMs, this.#timestamps.get(offset) ?? 0);
      yield { offset, timestampMs };
      if (++count === MAX_VISITED) return;
    }
  }

  #stateAt(offset: number): RecordState {
    return offset < this.#states.end ? this.#states.stateAt(offset) : AVAILABLE;
  }

  #take(offset: number): number {
    this.#timestamps.take(offset);
    return this.#sizes.take(offset)!;
  }

  #count(change: number, bytes: number): void {
    this.#records += change;
    this.#bytes += change * bytes;
  }
}

export const isInBacklog = (state: RecordState): boolean => state !== ACQUIRED && !isTerminal(state);
