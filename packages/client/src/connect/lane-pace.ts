// Estimates how much time a transaction needs when it reaches the front of its lane. Under overload or after
// an outage, each transaction gets there just before its deadline. If the client tried them all, every commit
// would time out for as long as new transactions arrive.

/** A transaction needs this multiple of the recent commit time, because commit times vary. */
const MARGIN = 2;
/** A transaction is always tried if it has `ms` left, or the fraction `share` of the newest one's time. */
const ENOUGH = { ms: 5_000, share: 1 / 2 };

export class LanePace {
  #lastMs = 0;
  /** The shorter of the last two commit times. One slow commit indicates an outage that is over. */
  #commitMs = 0;

  ended(tookMs: number): void {
    this.#commitMs = Math.min(this.#lastMs, tookMs);
    this.#lastMs = tookMs;
  }

  /** After a timeout, it is unknown how long a commit takes. */
  timedOut(): void {
    this.#commitMs = this.#lastMs = Infinity;
  }

  /**
   * A transaction with at most this much time left should fail without an attempt.
   * @param newestMs The time that the newest waiting transaction has left, or 0 if none waits.
   */
  tooLateMs(newestMs: number): number {
    return Math.min(MARGIN * this.#commitMs, ENOUGH.ms, ENOUGH.share * newestMs);
  }
}
