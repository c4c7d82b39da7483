// Notices a consumer that has records and acknowledges none. The time counts from its last acknowledgement, so
// records that wait behind others never expel a consumer that makes progress.

import { DeadlineTimer, TidemarkError, type Clock } from '@tidemark/core';
import type { OpenDeliveries } from './open-deliveries.ts';
import { partitionKey } from './start-position.ts';

export interface ProgressWatchOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly deliveries: OpenDeliveries;
  /** Looks for acknowledgements that went through other brokers. It never rejects. */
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
  #refreshedMs = -Infinity;
  #isRefreshing = false;
  #hasWarned = false;
  #isClosed = false;

  constructor(options: ProgressWatchOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => void this.#check());
  }

  /** Must be called after records were sent. */
  update(): void {
    if (!this.#isClosed && !this.#isRefreshing) this.#timer.setAt(this.#dueMs());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
  }

  /** The intervals double while the stall lasts. */
  #dueMs(): number {
    const { stalledSinceMs } = this.#options.deliveries.window;
    const intervalMs = Math.min(MAX_REFRESH_MS, Math.max(MIN_REFRESH_MS, this.#refreshedMs - stalledSinceMs));
    return Math.min(
      stalledSinceMs + this.#options.timeoutMs,
      Math.max(stalledSinceMs, this.#refreshedMs) + intervalMs,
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
   * A client that waits for more records than the first window has would hang in silence until its timeout. The
   * window cannot just grow, because a client that is slow with its first record looks the same.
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
    const text = `the consumer has acknowledged none of its first ${deliveries.size} records, and gets no more until it does; set join.min_unacknowledged if it waits for more`;
    onWarning(new TidemarkError('REQUEST_TIMED_OUT', text));
  }

  #timeoutError(): TidemarkError {
    const { deliveries, timeoutMs } = this.#options;
    const { position, oldestUnacknowledged } = deliveries.ledgers.find((each) => each.oldestUnacknowledged)!;
    return new TidemarkError(
      'REQUEST_TIMED_OUT',
      `the consumer has acknowledged nothing for ${timeoutMs} ms while it had offset ${oldestUnacknowledged!.offset} of ${partitionKey(position)}, so it has left the group; ` +
        'raise join.processing_timeout_ms if a record takes longer, or join.min_unacknowledged if it waits for more records',
    );
  }
}
