// The locked jobs that have succeeded, but whose results a limit of the cluster holds back.
//
// Contract: the reasons are only in memory, and end with the lock. Workers repeat them for the next leader.

import type { StateRun } from './record-states.ts';

export class BlockedResults {
  /** The key is the offset of the job. */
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
