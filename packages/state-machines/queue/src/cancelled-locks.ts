// Tracks records that were cancelled while locked. The member may still be working, so the record keeps its
// lock. It therefore still counts against the limit on active records, and still blocks later records with
// the same key. When the lock ends for any reason, the record is finished.
//
// This set is not persisted. A new leader calls `SharePartition.cancel` again after loading the state.

import type { AcquisitionLocks } from './acquisition-locks.ts';
import type { RecordStates, StateRun } from './record-states.ts';

export class CancelledLocks {
  readonly #states: RecordStates;
  readonly #locks: AcquisitionLocks;
  readonly #offsets = new Set<number>();

  constructor(states: RecordStates, locks: AcquisitionLocks) {
    this.#states = states;
    this.#locks = locks;
  }

  get isEmpty(): boolean {
    return this.#offsets.size === 0;
  }

  has(offset: number): boolean {
    return this.#offsets.has(offset);
  }

  /** Marks the records of a run as cancelled. They must be locked. */
  add({ first, last }: StateRun): void {
    for (let offset = first; offset <= last; offset++) this.#offsets.add(offset);
  }

  /** Call this when the records of a run are unlocked. */
  delete({ first, last }: StateRun): void {
    for (let offset = first; offset <= last && !this.isEmpty; offset++) this.#offsets.delete(offset);
  }

  /** The offsets of the cancelled records within a range. */
  within(first: number, last: number): readonly number[] {
    return [...this.#offsets].filter((offset) => offset >= first && offset <= last);
  }

  /** The offsets of the cancelled records that a member holds. */
  ofMember(member: string): readonly number[] {
    return [...this.#offsets].filter(
      (offset) => this.#locks.get(this.#states.runAt(offset, offset).lockOrDelay).member === member,
    );
  }
}
