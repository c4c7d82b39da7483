// Clock: the only source of time for PORTS packages. It combines a wall clock for timestamps and a monotonic
// clock for timeouts.

import { MAX_INT32 } from '../ids.ts';

/**
 * The longest delay of a Node.js timer in milliseconds, just under 25 days. Clocks chain timers for longer
 * delays.
 */
export const MAX_TIMER_MS = MAX_INT32;

export interface Timer {
  /** Prevents the callback from running. Idempotent, and has no effect after the callback has run. */
  cancel(): void;
}

export interface Clock {
  /**
   * Milliseconds since the Unix epoch. May jump in either direction. For timestamps in data, never for
   * timeouts.
   */
  wallMs(): number;
  /**
   * `wallMs` less `skippedSince(sinceMs)`, or 0 while the nodes do not agree on the time. Without `sinceMs`,
   * all skipped time is left out. Only the clock of a server node has this method, because its wall time is
   * the one on which the cluster agrees.
   */
  confirmedWallMs?(sinceMs?: number): number;
  /**
   * The part of the time since `wallMs` that may not have passed, because the clock has jumped ahead and is
   * still in doubt, in ms. Only the clock of a server node has this method.
   */
  skippedSince?(wallMs: number): number;
  /** The wall time of the host. Only a clock whose `wallMs` can differ from it has this method. */
  hostWallMs?(): number;
  /** Milliseconds since an arbitrary fixed time. Never goes back. For timeouts, sessions and intervals. */
  monotonicMs(): number;
  /**
   * Runs `callback` once, at least `delayMs` from now on the monotonic clock, and never during this call. The
   * delay must be 0 or more. With Infinity (`NO_LIMIT`) the callback never runs. Timers due at the same time
   * run in the order in which they were set.
   */
  setTimer(delayMs: number, callback: () => void): Timer;
}

/**
 * Limits a wall time to the time that has certainly passed. Every deletion by age must use the result, which
 * lacks the time that a recent jump has skipped, and is 0 while the nodes do not agree on the time. Pass
 * `sinceMs` if the age counts from that wall time, so that jumps before it delay nothing.
 */
export const confirmedTime = (clock: Clock, wallMs = clock.wallMs(), sinceMs?: number): number =>
  Math.min(wallMs, clock.confirmedWallMs?.(sinceMs) ?? Infinity);

/** See `Clock.skippedSince`. A lifetime that began at `wallMs` ends this much later. */
export const skippedSince = (clock: Clock, wallMs: number): number => clock.skippedSince?.(wallMs) ?? 0;

/** The wall time of `durationMs` ago. A jump that is in doubt does not count as time that has passed. */
export function wallTimeAgo(clock: Clock, durationMs: number): number {
  const wallMs = clock.wallMs() - durationMs;
  // Going back across one jump can reach an earlier one.
  let skippedMs = 0;
  for (;;) {
    const totalMs = skippedSince(clock, wallMs - skippedMs);
    if (totalMs <= skippedMs) return wallMs - skippedMs;
    skippedMs = totalMs;
  }
}
