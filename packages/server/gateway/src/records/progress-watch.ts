// Detects a stalled consumer, which holds records but acknowledges none of them. The timeout restarts with
// every acknowledgement, so a consumer that makes progress is not expelled just because some records wait
// long in its backlog.

import { DeadlineTimer, TidemarkError, type Clock } from '@tidemark/core';
import type { OpenDeliveries } from './open-deliveries.ts';
import { partitionKey } from './start-position.ts';

export interface ProgressWatchOptions {
  /** The listening clock, which `deliveries` uses too. A delay of this broker is not the consumer's fault. */
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly deliveries: OpenDeliveries;
  /**
   * Reloads the committed offsets, to find records that the client acknowledged in a transaction on another
   * broker. The promise never rejects.
   */
  readonly refresh: () => Promise<void>;
  readonly onWarning: (error: TidemarkError) => void;
  readonly onTimeout: (error: TidemarkError) => void;
}

const MIN_REFRESH_MS = 1_000;
const MAX_REFRESH_MS = 10_000;
const WARNING_MS = 15_000;

export class ProgressWatch {
  readonly #options: ProgressWatchOptions;
  readonly #timer: DeadlineTimer;
  #refreshedMs = 0;
  #isRefreshing = false;
  #hasWarned = false;
  #isClosed = false;

  constructor(options: ProgressWatchOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => void this.#check());
  }

  /** Schedules the next check for a stall. Call this method after sending records. */
  update(): void {
    if (!this.#isClosed && !this.#isRefreshing) this.#timer.setAt(this.#dueMs());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
  }

  /**
   * Returns the time of the next check. While the consumer is stalled, the interval between checks doubles up
   * to `MAX_REFRESH_MS`, and the last check happens at the timeout. Overtaken records are checked too,
   * because a transaction may have acknowledged them.
   */
  #dueMs(): number {
    const { stalledSinceMs, overtakenCount } = this.#options.deliveries.window;
    const intervalMs = Math.min(MAX_REFRESH_MS, Math.max(MIN_REFRESH_MS, this.#refreshedMs - stalledSinceMs));
    return Math.min(
      stalledSinceMs + this.#options.timeoutMs,
      Math.max(stalledSinceMs, this.#refreshedMs) + intervalMs,
      overtakenCount > 0 ? this.#refreshedMs + MAX_REFRESH_MS : Infinity,
    );
  }

  async #check(): Promise<void> {
    const { clock, timeoutMs, deliveries, refresh, onTimeout } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#dueMs()) {
      this.#refreshedMs = nowMs;
      this.#isRefreshing = true;
      await refresh();
      this.#isRefreshing = false;
      this.#warnOfFullWindow(nowMs);
    }
    if (nowMs < deliveries.window.stalledSinceMs + timeoutMs) this.update();
    else if (!this.#isClosed) onTimeout(this.#timeoutError());
  }

  /**
   * Warns once if the client has received its whole initial window of records and acknowledged none. A client
   * that collects a larger batch before acknowledging would otherwise hang silently until its timeout.
   * Growing the window is not an option, because the broker cannot tell this client from one that is slow
   * with its first record.
   */
  #warnOfFullWindow(nowMs: number): void {
    const { deliveries, onWarning } = this.#options;
    const { window } = deliveries;
    const isStuck =
      window.acknowledgedCount === 0 &&
      window.isBelowLimitAndFull &&
      nowMs >= window.stalledSinceMs + WARNING_MS;
    if (!isStuck || this.#hasWarned) return;
    this.#hasWarned = true;
    const text = `the consumer has acknowledged none of its first ${deliveries.totals.count} records, and gets no more until it does; set join.min_unacknowledged if it waits for more`;
    onWarning(new TidemarkError('REQUEST_TIMED_OUT', text));
  }

  #timeoutError(): TidemarkError {
    const { deliveries, timeoutMs } = this.#options;
    const { position, oldestUnacknowledgedOffset: offset } = deliveries.ledgers.find(
      (each) => each.openCount > 0 && !each.isPaused,
    )!;
    return new TidemarkError(
      'REQUEST_TIMED_OUT',
      `the consumer has acknowledged nothing for ${timeoutMs} ms while it had offset ${offset!} of ${partitionKey(position)}, so it has left the group; ` +
        'raise join.processing_timeout_ms if a record takes longer, or join.min_unacknowledged if it waits for more records',
    );
  }
}
