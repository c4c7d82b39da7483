// Remembers for how long each broker accepts no results and reports, because the worker has exceeded its
// quota.
import { TidemarkError, type Clock } from '@tidemark/core';

/**
 * Results are sent this long before a throttle ends. A broker queues a throttled request for up to a second,
 * so the result then waits in line with the quota's other users, who would otherwise always get ahead.
 */
const EARLY_MS = 500;

export interface Throttle {
  /** When the worker may send results again, on the monotonic clock. */
  readonly untilMs: number;
  readonly error: TidemarkError;
}

export class ResultThrottle {
  readonly #clock: Clock;
  readonly #byBroker = new Map<number, Throttle>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the broker's active throttle, or undefined if the broker accepts results. */
  current(brokerId: number): Throttle | undefined {
    const throttle = this.#byBroker.get(brokerId);
    return throttle !== undefined && throttle.untilMs > this.#clock.monotonicMs() ? throttle : undefined;
  }

  /**
   * Applies the throttle time of a response. If the request carried no results or reports (`hadContent` is
   * false), the response can only shorten the wait, as after a quota increase. Otherwise, other users of the
   * quota could extend the wait forever.
   */
  update(brokerId: number, throttleMs: number, hadContent: boolean): void {
    if (throttleMs > EARLY_MS) {
      const untilMs = this.#clock.monotonicMs() + throttleMs - EARLY_MS;
      if (!hadContent && untilMs >= (this.#byBroker.get(brokerId)?.untilMs ?? -Infinity)) return;
      const text = `the worker has exceeded its quota producer_byte_rate on broker ${brokerId}. Return smaller results, or raise the quota`;
      this.#byBroker.set(brokerId, { untilMs, error: new TidemarkError('THROTTLING_QUOTA_EXCEEDED', text) });
    } else this.#byBroker.delete(brokerId);
  }
}
