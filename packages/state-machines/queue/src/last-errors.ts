// Remembers the latest error of each unfinished record, so that operators can see why a job is retrying.
//
// The errors exist only in memory, up to `MAX_BYTES` or less. At that limit, the errors of finished records
// are evicted first, and then the oldest errors. Nothing is removed when a record succeeds, so successes cost
// nothing here.

import { isTerminal, type RecordStates, type StateRun } from './record-states.ts';

export interface LastError {
  /** The member whose attempt failed. */
  readonly member: string | undefined;
  readonly message: string;
}

const MAX_BYTES = 4 * 1024 * 1024;
const ENTRY_BYTES = 100;

const sizeOf = ({ member = '', message }: LastError): number =>
  ENTRY_BYTES + 2 * (member.length + message.length);

export class LastErrors {
  readonly #states: RecordStates;
  readonly #maxBytes: () => number;
  /** Map from offset to the record's latest error, ordered from the oldest error to the newest. */
  readonly #errors = new Map<number, LastError>();
  #sizeBytes = 0;

  constructor(states: RecordStates, maxBytes = (): number => MAX_BYTES) {
    this.#states = states;
    this.#maxBytes = maxBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get(offset: number): LastError | undefined {
    return this.#errors.get(offset);
  }

  /** Replaces the latest error of each record in the run. An undefined `message` clears the error. */
  set({ first, last }: StateRun, member: string | undefined, message: string | undefined): void {
    if (message === undefined && this.#errors.size === 0) return;
    const maxBytes = Math.min(MAX_BYTES, this.#maxBytes());
    for (let offset = first; offset <= last; offset++) {
      this.#delete(offset);
      if (message === undefined) continue;
      const error = { member, message };
      this.#errors.set(offset, error);
      this.#sizeBytes += sizeOf(error);
      if (this.#sizeBytes > maxBytes) this.#shrink(maxBytes);
    }
  }

  /** Evicts errors until a quarter of `maxBytes` is free, so that this full scan is rarely needed. */
  #shrink(maxBytes: number): void {
    const states = this.#states;
    for (const offset of this.#errors.keys()) {
      if (offset < states.start || isTerminal(states.stateAt(offset))) this.#delete(offset);
    }
    for (const offset of this.#errors.keys()) {
      if (4 * this.#sizeBytes <= 3 * maxBytes) return;
      this.#delete(offset);
    }
  }

  #delete(offset: number): void {
    const error = this.#errors.get(offset);
    if (error === undefined) return;
    this.#errors.delete(offset);
    this.#sizeBytes -= sizeOf(error);
  }
}
