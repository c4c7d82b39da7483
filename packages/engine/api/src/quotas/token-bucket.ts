// A token bucket that can be overdrawn. While its level is negative, no request may pass. Over any period, usage is therefore limited to
// the rate, plus the capacity, plus the one request that overdrew the bucket.

import { MAX_TIMER_MS } from '@tidemark/core';

export class TokenBucket {
  #tokens: number;
  #atMs: number;
  readonly #perMs: number;
  readonly #capacity: number;

  /** `rate` is in units per second. The capacity is `rate * burstSeconds`. */
  constructor(rate: number, burstSeconds: number, nowMs: number) {
    this.#perMs = rate / 1000;
    this.#capacity = rate * burstSeconds;
    this.#tokens = this.#capacity;
    this.#atMs = nowMs;
  }

  use(amount: number, nowMs: number): void {
    this.#fill(nowMs);
    this.#tokens -= amount;
  }

  /** Time until the next request may pass, in ms, but not more than a timer or a response can hold. 0 if it may pass now. */
  waitMs(nowMs: number): number {
    this.#fill(nowMs);
    return this.#tokens >= 0 ? 0 : Math.min(MAX_TIMER_MS, Math.ceil(-this.#tokens / this.#perMs));
  }

  /** True if the bucket is full and can be removed without losing any usage. */
  isFull(nowMs: number): boolean {
    this.#fill(nowMs);
    return this.#tokens >= this.#capacity;
  }

  #fill(nowMs: number): void {
    this.#tokens = Math.min(this.#capacity, this.#tokens + (nowMs - this.#atMs) * this.#perMs);
    this.#atMs = nowMs;
  }
}
