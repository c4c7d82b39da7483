// Keeps an owner from paying for a pause of the process. To the scheduler, a garbage collection is part of
// whatever was running. A light owner would need seconds to pay such a debt, because it pays only a little in
// each round.
//
// Contract: the time by which an owner's work exceeds `USUAL_WORK_MS` is free, up to `MAX_FREE_MS` at once
// and `FREE_PART` of all time. An owner whose work really is long has soon used that up, and pays in full.

import { TokenBucket } from './token-bucket.ts';

/** Nearly all pieces of work are shorter. */
const USUAL_WORK_MS = 5;
/** This covers a full garbage collection on a slow machine. */
export const MAX_FREE_MS = 300;
export const FREE_PART = 1 / 20;

export class PauseAllowance {
  /** The free milliseconds of each owner that has used some. The owner that used them last is at the end. */
  readonly #buckets = new Map<string, TokenBucket>();

  /** Returns the part of `usedMs` that the owner must pay. `nowMs` is on the monotonic clock. */
  owedMs(owner: string, usedMs: number, nowMs: number): number {
    if (usedMs <= USUAL_WORK_MS) return usedMs;
    const bucket =
      this.#buckets.get(owner) ?? TokenBucket.full(1000 * FREE_PART, MAX_FREE_MS / FREE_PART, nowMs);
    this.#buckets.delete(owner);
    this.#forgetFull(nowMs);
    this.#buckets.set(owner, bucket);
    return usedMs - bucket.take(usedMs - USUAL_WORK_MS, nowMs);
  }

  #forgetFull(nowMs: number): void {
    for (const [owner, bucket] of this.#buckets) {
      if (!bucket.isFull(nowMs)) return;
      this.#buckets.delete(owner);
    }
  }
}
