// Order per key: only the first unfinished record of each key can be delivered. Later ones are blocked, wherever they are in the partition.
//
// The unfinished records of a key form a chain, in the order of their offsets. A later one can be held already if an earlier one is delivered again, or if
// the group has got its order only now. Keys are compared by their hashes, so two keys with the same hash also wait for each other. A chain takes
// 16 bytes per record and about 64 per key.

import { AVAILABLE, BLOCKED, isTerminal, type RecordStates, type StateRun } from './record-states.ts';
import { SparseOffsetMap } from './sparse-offset-map.ts';

/** Records with keys, in the order of their offsets. */
export interface KeyedRecords {
  readonly offsets: readonly number[];
  /** A hash of each key, from 1 to 2^32 - 1. */
  readonly hashes: readonly number[];
}

const KEY_BYTES = 64;

export class KeyOrder {
  readonly #states: RecordStates;
  readonly #onChanged: (run: StateRun, state: typeof AVAILABLE | typeof BLOCKED) => void;
  /** For each record but the first one of its chain: the one before it. */
  readonly #previous = new SparseOffsetMap();
  /** For each record: the next one of its chain. The last one has the negated hash instead. */
  readonly #next = new SparseOffsetMap();
  /** The last record of each chain, by hash. */
  readonly #last = new Map<number, number>();

  /** `onChanged` is called after an available run was blocked, or a blocked one has become available. */
  constructor(
    states: RecordStates,
    onChanged: (run: StateRun, state: typeof AVAILABLE | typeof BLOCKED) => void,
  ) {
    this.#states = states;
    this.#onChanged = onChanged;
  }

  get sizeBytes(): number {
    return this.#previous.sizeBytes + this.#next.sizeBytes + this.#last.size * KEY_BYTES;
  }

  /** Adds records after all earlier ones, and blocks those that have to wait. They must be in the window. */
  add({ offsets, hashes }: KeyedRecords): void {
    for (let at = 0; at < offsets.length; at++) {
      if (offsets[at]! >= this.#states.start) this.#add(offsets[at]!, hashes[at]!);
    }
  }

  /** The records will not be delivered again. Unblocks records that have waited only for them. */
  finished(first: number, last: number): void {
    for (let offset = first; offset <= last; offset++) {
      const next = this.#next.take(offset);
      if (next === undefined) continue;
      const previous = this.#previous.take(offset);
      if (previous !== undefined) {
        this.#next.set(previous, next);
        if (next < 0) this.#last.set(-next, previous);
        else this.#previous.set(next, previous);
      } else if (next < 0) this.#last.delete(-next);
      else {
        this.#previous.take(next);
        if (this.#states.stateAt(next) === BLOCKED) this.#change(next, AVAILABLE);
      }
    }
  }

  /** The records have become available. Blocks the records that have to wait. */
  returned(first: number, last: number): void {
    for (let offset = first; offset <= last; offset++) {
      if (this.#previous.get(offset) !== undefined) this.#change(offset, BLOCKED);
    }
  }

  /** Unblocks all records. This object cannot be used afterwards. */
  clear(): void {
    const states = this.#states;
    for (let at = states.start; states.total(BLOCKED) > 0;) {
      const run = states.runAt(at, states.end - 1);
      if (run.state === BLOCKED) states.change(run, AVAILABLE, run.count);
      at = run.last + 1;
    }
  }

  #add(offset: number, hash: number): void {
    const state = this.#states.stateAt(offset);
    if (isTerminal(state)) return;
    const previous = this.#last.get(hash);
    if (previous !== undefined) {
      const run = this.#states.runAt(offset, offset);
      if (state === AVAILABLE) this.#states.change(run, BLOCKED, run.count);
      this.#previous.set(offset, previous);
      this.#next.set(previous, offset);
    }
    this.#last.set(hash, offset);
    this.#next.set(offset, -hash);
  }

  #change(offset: number, state: typeof AVAILABLE | typeof BLOCKED): void {
    const run = this.#states.runAt(offset, offset);
    this.#states.change(run, state, run.count);
    this.#onChanged(run, state);
  }
}
