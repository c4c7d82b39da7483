// Finds a follower that is slow without falling behind. Producers limit their requests in flight, so with
// acks=all they slow down to the pace of the slowest in-sync replica. Its lag then stays at a few seconds and
// never reaches `replica.lag.time.max.ms`, while records wait in the producers for much longer.
//
// Times are monotonic. `markedMs` is `FollowerProgress.markedMs`, and `maxMs` is `replica.lag.time.max.ms`.

/** A follower is late if it needs longer than this to reach a mark. */
const LATE_MS = 1_000;
/** A follower is slow once it has been late at every mark for this part of `replica.lag.time.max.ms`. */
const SLOW_PART = 1 / 2;
/** Only followers that are this many times as fast show that the cause is not a load on all brokers. */
const FASTER_FACTOR = 10;

export class FollowerPace {
  /** The lag with which the follower reached its latest mark. */
  #lagMs = 0;
  /** The total time for the marks since the last one that the follower reached in time. */
  #lateForMs = 0;
  #lastLateMs = -Infinity;
  #excludedUntilMs = -Infinity;

  /** Until this time, the follower joins only an ISR that is too small without it. */
  get excludedUntilMs(): number {
    return this.#excludedUntilMs;
  }

  /**
   * Keeps the follower out of the ISR until `untilMs`, or until it reaches a mark in time. Otherwise it would
   * join again in every pause between writes.
   */
  exclude(untilMs: number): void {
    this.#excludedUntilMs = untilMs;
  }

  reachedMark(markedMs: number, lagsSinceMs: number, nowMs: number): void {
    this.#lagMs = nowMs - lagsSinceMs;
    if (this.#lagMs > LATE_MS) {
      this.#lateForMs += nowMs - markedMs;
      this.#lastLateMs = nowMs;
    } else {
      this.#lateForMs = 0;
      this.#excludedUntilMs = -Infinity;
    }
  }

  /** The follower is slow after this time, unless it reaches its mark. A single stall never makes it slow. */
  slowAfterMs(markedMs: number, maxMs: number): number {
    if (this.#lateForMs === 0) return Infinity;
    return markedMs + Math.max(LATE_MS, maxMs * SLOW_PART - this.#lateForMs);
  }

  /** Whether this follower has steadily been in time, and is much faster than one that takes `slowMs`. */
  outpaces(slowMs: number, markedMs: number, maxMs: number, nowMs: number): boolean {
    const lagMs = Math.max(this.#lagMs, nowMs - markedMs);
    const isSteady = lagMs <= LATE_MS && nowMs - this.#lastLateMs > maxMs * SLOW_PART;
    return isSteady && lagMs * FASTER_FACTOR <= slowMs;
  }
}
