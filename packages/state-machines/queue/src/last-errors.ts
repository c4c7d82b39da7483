// Why the last attempts of unfinished records have failed, for operators.
//
// Contract: only in memory, and limited in bytes. At the limit, the errors of finished records are removed first, then the oldest ones. Records that
// succeed cost nothing.

import { isTerminal, type RecordStates, type StateRun } from './record-states.ts';

export interface LastError {
  /** The member that had the record. */
  readonly member: string | undefined;
  readonly message: string;
}

const MAX_BYTES = 4 * 1024 * 1024;
const ENTRY_BYTES = 100;

const sizeOf = ({ member = '', message }: LastError): number =>
  ENTRY_BYTES + 2 * (member.length + message.length);

export class LastErrors {
  readonly #states: RecordStates;
  /** By offset, the oldest error first. */
  readonly #errors = new Map<number, LastError>();
  #sizeBytes = 0;

  constructor(states: RecordStates) {
    this.#states = states;
  }

  get(offset: number): LastError | undefined {
    return this.#errors.get(offset);
  }

  /** Without a message, the earlier errors of the records are only removed. */
  set({ first, last }: StateRun, member: string | undefined, message: string | undefined): void {
    if (message === undefined && this.#errors.size === 0) return;
    for (let offset = first; offset <= last; offset++) {
      this.#delete(offset);
      if (message === undefined) continue;
      const error = { member, message };
      this.#errors.set(offset, error);
      this.#sizeBytes += sizeOf(error);
      if (this.#sizeBytes > MAX_BYTES) this.#shrink();
    }
  }

  /** Frees at least a quarter, so that this happens rarely. */
  #shrink(): void {
    const states = this.#states;
    for (const offset of this.#errors.keys()) {
      if (offset < states.start || isTerminal(states.stateAt(offset))) this.#delete(offset);
    }
    for (const offset of this.#errors.keys()) {
      if (4 * this.#sizeBytes <= 3 * MAX_BYTES) return;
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
