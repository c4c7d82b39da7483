// Limits a rate, such as a client's quota or the bandwidth of throttled replicas. Requests are not split, so
// the bucket can be overdrawn, and callers wait until the debt is paid. Contract: over any period, they use
// at most the rate, plus one burst, plus the request that overdrew it.

import { MAX_TIMER_MS } from '@tidemark/core';

export class TokenBucket {
  readonly #burstMs: number;
  #perSecond = Infinity;
  /** Negative while the bucket is overdrawn. */
  #tokens = 0;
  #filledAtMs = -Infinity;

  /**
   * Creates a bucket that has no limit until `setRate` is called. Unused tokens accumulate for at most
   * `burstMs`.
   */
  constructor(burstMs = 100) {
    this.#burstMs = burstMs;
  }

  /** Creates a bucket that allows a whole burst at once. */
  static full(perSecond: number, burstMs: number, nowMs: number): TokenBucket {
    const bucket = new TokenBucket(burstMs);
    bucket.setRate(perSecond, nowMs);
    bucket.#tokens = bucket.#capacity;
    return bucket;
  }

  /**
   * Sets the tokens per second; Infinity disables the limit. A new rate starts with an empty bucket and
   * without debt.
   */
  setRate(perSecond: number, nowMs: number): void {
    if (perSecond === this.#perSecond) return;
    this.#perSecond = perSecond;
    this.#tokens = 0;
    this.#filledAtMs = nowMs;
  }

  get isLimited(): boolean {
    return this.#perSecond !== Infinity;
  }

  charge(tokens: number, nowMs: number): void {
    if (!this.isLimited) return;
    this.#fill(nowMs);
    this.#tokens -= tokens;
  }

  /** Takes up to `tokens` without overdrawing the bucket, and returns how many it took. */
  take(tokens: number, nowMs: number): number {
    if (!this.isLimited) return tokens;
    this.#fill(nowMs);
    const taken = Math.min(tokens, Math.max(0, this.#tokens));
    this.#tokens -= taken;
    return taken;
  }

  /** The number of tokens by which the bucket is overdrawn. */
  debt(nowMs: number): number {
    if (!this.isLimited) return 0;
    this.#fill(nowMs);
    return Math.max(0, -this.#tokens);
  }

  /**
   * Time until the debt is paid, in ms, but not more than a timer or a response can hold. 0 if the next
   * request may start now.
   */
  waitMs(nowMs: number): number {
    if (!this.isLimited) return 0;
    this.#fill(nowMs);
    return this.#tokens >= 0
      ? 0
      : Math.min(MAX_TIMER_MS, Math.ceil((-this.#tokens * 1000) / this.#perSecond));
  }

  /** True if the bucket can be replaced by a full one without losing any usage. */
  isFull(nowMs: number): boolean {
    if (!this.isLimited) return true;
    this.#fill(nowMs);
    return this.#tokens >= this.#capacity;
  }

  get #capacity(): number {
    return (this.#perSecond * this.#burstMs) / 1000;
  }

  #fill(nowMs: number): void {
    const added = ((nowMs - this.#filledAtMs) * this.#perSecond) / 1000;
    this.#tokens = Math.min(this.#capacity, this.#tokens + added);
    this.#filledAtMs = nowMs;
  }
}
