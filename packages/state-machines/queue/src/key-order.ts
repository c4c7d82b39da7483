// Enforces order per key: only the first unfinished record of each key can be delivered, and later records
// with that key are blocked.
//
// The unfinished records of a key form a chain (a doubly linked list) in offset order. A later record of a
// chain can already be locked if an earlier record is redelivered, or if ordering was just enabled. Keys are
// compared by hash, so two keys with the same hash also wait for each other. Chains take 16 bytes per record
// and about 64 bytes per key.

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
  /**
   * Map from an offset to the previous unfinished offset with the same key. The first record of a key has no
   * entry.
   */
  readonly #previous = new SparseOffsetMap();
  /**
   * Map from an offset to the next unfinished offset with the same key. The last record of a key maps to the
   * negated key hash instead, which leads to its entry in `#last`.
   */
  readonly #next = new SparseOffsetMap();
  /** Map from a key hash to the offset of the last unfinished record with that key. */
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

  /**
   * Adds records, and blocks each one whose key has an earlier unfinished record. The records must be in the
   * window, and follow all records that were added before.
   */
  add({ offsets, hashes }: KeyedRecords): void {
    for (let at = 0; at < offsets.length; at++) {
      if (offsets[at]! >= this.#states.start) this.#add(offsets[at]!, hashes[at]!);
    }
  }

  /**
   * Removes records that will not be delivered again, and unblocks each record that becomes the first of its
   * key.
   */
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

  /**
   * Called when records become available again. Blocks each one whose key has an earlier unfinished record.
   */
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
