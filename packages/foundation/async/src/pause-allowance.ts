// Keeps an owner from paying for a pause of the process. The scheduler measures work with the clock, so a
// garbage collection or a wait for the CPU counts as part of whatever was running. A light owner would need
// seconds to pay such a debt, because it pays only a little in each round.
//
// Contract: the time by which an owner's work exceeds `USUAL_WORK_MS` is free, up to `MAX_FREE_MS` at once
// and `FREE_PART` of all time. An owner whose work really is long has soon used that up, and pays in full.

/** Nearly all pieces of work are shorter. */
const USUAL_WORK_MS = 5;
/** This covers a full garbage collection on a slow machine. */
export const MAX_FREE_MS = 300;
export const FREE_PART = 1 / 20;

export class PauseAllowance {
  /** When each owner has its whole allowance again. The owner that used it last is at the end. */
  readonly #fullAtMs = new Map<string, number>();

  /** Returns the part of `usedMs` that the owner must pay. `nowMs` is on the monotonic clock. */
  owedMs(owner: string, usedMs: number, nowMs: number): number {
    if (usedMs <= USUAL_WORK_MS) return usedMs;
    const fullAtMs = Math.max(nowMs, this.#fullAtMs.get(owner) ?? nowMs);
    const freeMs = Math.min(usedMs - USUAL_WORK_MS, MAX_FREE_MS - (fullAtMs - nowMs) * FREE_PART);
    this.#fullAtMs.delete(owner);
    this.#forgetFull(nowMs);
    this.#fullAtMs.set(owner, fullAtMs + freeMs / FREE_PART);
    return usedMs - freeMs;
  }

  #forgetFull(nowMs: number): void {
    for (const [owner, fullAtMs] of this.#fullAtMs) {
      if (fullAtMs > nowMs) return;
      this.#fullAtMs.delete(owner);
    }
  }
}
