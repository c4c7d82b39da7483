// The database of the copy job, which decides about prepared transactions. The first outcome of a token
// counts, as with a primary key.

import { type CopyHistory } from './copy-history.ts';

type Outcome = 'abort' | 'commit';

export class CopyDatabase {
  readonly #history: CopyHistory;
  readonly #outcomes = new Map<string, Outcome>();

  constructor(history: CopyHistory) {
    this.#history = history;
  }

  /** Returns the outcome that counts. `transaction` is its name in the copies, if the caller knows it. */
  decide(token: string, outcome: Outcome, transaction?: string): Outcome {
    const decided = this.#outcomes.get(token) ?? outcome;
    this.#outcomes.set(token, decided);
    if (transaction !== undefined) this.#history[decided](transaction);
    return decided;
  }
}
