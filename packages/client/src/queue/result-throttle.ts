// Remembers for how long each broker accepts no results and reports, because the worker has exceeded its quota.
import { TidemarkError, type Clock } from '@tidemark/core';

/**
 * A broker lets a request wait for a second. A result that is sent this early waits there together with the other
 * users of the quota, who would otherwise always be first.
 */
const EARLY_MS = 500;

export interface Throttle {
  /** In monotonic time. */
  readonly untilMs: number;
  readonly error: TidemarkError;
}

export class ResultThrottle {
  readonly #clock: Clock;
  readonly #byBroker = new Map<number, Throttle>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns undefined if the broker accepts results. */
  current(brokerId: number): Throttle | undefined {
    const throttle = this.#byBroker.get(brokerId);
    return throttle !== undefined && throttle.untilMs > this.#clock.monotonicMs() ? throttle : undefined;
  }

  /**
   * The response to a request without content can only shorten the wait, as after the quota was raised. Otherwise,
   * other users of the quota could extend it for ever.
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
