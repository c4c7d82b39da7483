// Clock: the only source of time for PORTS packages. It combines a wall clock for timestamps and a monotonic
// clock for timeouts.

/**
 * The longest delay of a Node.js timer in milliseconds, just under 25 days. Clocks chain timers for longer
 * delays.
 */
export const MAX_TIMER_MS = 2 ** 31 - 1;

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
  /** Milliseconds since an arbitrary fixed time. Never goes back. For timeouts, sessions and intervals. */
  monotonicMs(): number;
  /**
   * Runs `callback` once, at least `delayMs` from now on the monotonic clock, and never during this call. The
   * delay must be 0 or more. With Infinity (`NO_LIMIT`) the callback never runs. Timers due at the same time
   * run in the order in which they were set.
   */
  setTimer(delayMs: number, callback: () => void): Timer;
}
