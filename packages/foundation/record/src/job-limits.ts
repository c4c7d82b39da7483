// Limits what one attempt of a job writes to the event log before it ends. Sizes are in bytes of UTF-8.

import { encodeUtf8 } from '@tidemark/core';

export const JOB_LIMITS = {
  resultBytes: 1024 * 1024,
  stackBytes: 16 * 1024,
  progressBytes: 4 * 1024,
  logLineBytes: 4 * 1024,
  /** Maximum number of log lines per attempt. */
  logLines: 1_000,
  logBytes: 128 * 1024,
  /**
   * An attempt gets one more progress event after each of these intervals, in ms, and can save up
   * `progressBurst`.
   */
  progressIntervalMs: 100,
  progressBurst: 10,
} as const;

const LOG_LIMIT_LINE = `Further lines are dropped: an attempt can log ${JOB_LIMITS.logLines} lines and ${JOB_LIMITS.logBytes / 1024} KiB.`;

export class ReportLimits {
  #lineCount = 0;
  #logBytes = 0;
  #isLogFull = false;
  /**
   * Monotonic time at which the admitted progress events would have ended if each took one
   * `progressIntervalMs`.
   */
  #progressDueMs = -Infinity;

  /**
   * Returns true, and counts the event, if the rate limit allows a progress event at the monotonic time
   * `nowMs`.
   */
  admitsProgress(nowMs: number): boolean {
    const { progressIntervalMs, progressBurst } = JOB_LIMITS;
    const dueMs = Math.max(this.#progressDueMs, nowMs) + progressIntervalMs;
    if (dueMs > nowMs + progressBurst * progressIntervalMs) return false;
    this.#progressDueMs = dueMs;
    return true;
  }

  /** Returns the lines to store. The first one above a limit is replaced by `LOG_LIMIT_LINE`. */
  admitLines(lines: readonly string[]): readonly string[] {
    if (this.#isLogFull) return [];
    for (const [at, line] of lines.entries()) {
      this.#lineCount += 1;
      this.#logBytes += encodeUtf8(line).length;
      this.#isLogFull = this.#lineCount > JOB_LIMITS.logLines || this.#logBytes > JOB_LIMITS.logBytes;
      if (this.#isLogFull) return [...lines.slice(0, at), LOG_LIMIT_LINE];
    }
    return lines;
  }
}
