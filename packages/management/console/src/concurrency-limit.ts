// Limits the work that runs at a time, so that the console cannot slow down its broker, and one caller cannot
// occupy the console.

import { HttpError } from './errors.ts';

interface Limits {
  readonly total: number;
  readonly perCaller: number;
  /** Words for the work and the caller in the error message, such as "requests" and "user". */
  readonly workName: string;
  readonly callerName: string;
}

export class ConcurrencyLimit {
  readonly #limits: Limits;
  /** The caller of each running piece of work. */
  readonly #running: string[] = [];

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Rejects with status 429 at a limit. */
  async run<Result>(caller: string, work: () => Promise<Result>): Promise<Result> {
    const { total, perCaller, workName, callerName } = this.#limits;
    if (this.#running.length >= total || this.#running.filter((each) => each === caller).length >= perCaller)
      throw new HttpError(
        429,
        'THROTTLING_QUOTA_EXCEEDED',
        `The console runs at most ${total} ${workName} at a time, and ${perCaller} per ${callerName}. Try again.`,
      );
    this.#running.push(caller);
    try {
      return await work();
    } finally {
      this.#running.splice(this.#running.indexOf(caller), 1);
    }
  }
}
