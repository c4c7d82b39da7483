// The backlog of a share partition: the records that are still to be delivered and that no member holds, also those behind the window.
//
// Contract: the caller adds the records that the group gets, in any order. The index follows their states by itself. It is not stored.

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

/** A call visits at most this many of the oldest records, which takes a few milliseconds. */
const MAX_VISITED = 16_384;
/** The distance between samples grows by this factor, so there are at most 80. */
const SAMPLE_GROWTH = 1.125;

export class BacklogIndex implements StateObserver {
  readonly #states: RecordStates;
  readonly #cancelled: readonly OffsetRange[];
  /** Includes locked records, which can return to the backlog. */
  #sizes = new SparseOffsetMap();
  #timestamps = new SparseOffsetMap();
  #records = 0;
  #bytes = 0;

  /** `cancelled`: the ranges that the group will skip when it reads them, in ascending order. */
  constructor(states: RecordStates, cancelled: readonly OffsetRange[]) {
    this.#states = states;
    this.#cancelled = cancelled;
  }

  get size(): BacklogSize {
    return { records: this.#records, bytes: this.#bytes };
  }

  /** About the memory in use. */
  get sizeBytes(): number {
    return this.#sizes.sizeBytes + this.#timestamps.sizeBytes;
  }

  /** Returns false if the record is known or finished. Only `samples` and `endBefore` need `timestampMs`. */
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

  /** The group will not get these records. Locked ones stay. */
  skipped(first: number, last: number): void {
    for (const offset of this.#sizes.offsets(first, last)) {
      if (this.#stateAt(offset) !== ACQUIRED) this.#count(-1, this.#take(offset));
    }
  }

  /** Samples of the oldest records, up to the first one behind `excess`. `size` is the part of the backlog that is certain to be delivered. */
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

  /** The offset after the records that are older than `position`, or undefined if there are none. `key` identifies this partition. */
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
