// Tracks locked jobs that have succeeded, but whose results cannot be stored yet because a limit of the
// cluster is reached.
//
// The reasons exist only in memory and are removed when the lock ends. Workers report them again to a new
// leader.

import type { StateRun } from './record-states.ts';

export class BlockedResults {
  /** Map from a job's offset to the error that blocks its result. */
  readonly #reasons = new Map<number, string>();

  get count(): number {
    return this.#reasons.size;
  }

  reason(offset: number): string | undefined {
    return this.#reasons.get(offset);
  }

  /** Returns true if the job was not blocked before. */
  block(offset: number, reason: string): boolean {
    const isNew = !this.#reasons.has(offset);
    this.#reasons.set(offset, reason);
    return isNew;
  }

  unlocked({ first, last }: StateRun): void {
    for (let offset = first; offset <= last && this.#reasons.size > 0; offset++) this.#reasons.delete(offset);
  }
}
