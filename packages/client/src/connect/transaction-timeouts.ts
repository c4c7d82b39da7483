// Chooses the timeouts for the attempts of a buffered transaction. Timeouts grow in a few large steps,
// because a producer's timeouts are fixed, so each distinct value needs its own producers.

/** The initial `transaction.timeout.ms`. Kafka Streams uses the same value. */
const FIRST_TIMEOUT_MS = 10_000;
/**
 * The initial time without heartbeats after which the coordinator aborts a transaction. If the client crashes
 * during a commit, readers of the written partitions are blocked for this long.
 */
const FIRST_SESSION_MS = 1_500;
/**
 * A transaction of this size gets three times the initial timeout. The timeout triples again each time the
 * size triples.
 */
const LARGE_TRANSACTION = { bytes: 4 * 1024 * 1024, records: 2_000 };
/** The longest transaction timeout. It is below the brokers' default `transaction.max.timeout.ms`. */
const MAX_TIMEOUT_MS = 270_000;
const GROWTH = 3;

export class TransactionTimeouts {
  /** The `transaction.timeout.ms` of the next attempt. */
  timeoutMs = FIRST_TIMEOUT_MS;
  sessionMs = FIRST_SESSION_MS;
  /** The coordinator has aborted the last attempt before its timeout, because heartbeats were missing. */
  hasLostSession = false;
  #maxMs: number;

  /** @param limitMs How long the caller waits for the commit. The timeout does not grow beyond this time. */
  constructor(limitMs: number, records = 0, bytes = 0) {
    this.#maxMs = Math.max(FIRST_TIMEOUT_MS, Math.min(limitMs, MAX_TIMEOUT_MS));
    const size = Math.max(bytes / LARGE_TRANSACTION.bytes, records / LARGE_TRANSACTION.records);
    while (size * FIRST_TIMEOUT_MS >= this.timeoutMs && this.timeoutMs < this.#maxMs) this.#extend();
  }

  /**
   * Raises the timeouts after the coordinator has aborted an attempt. With unchanged timeouts, a slow link or
   * a busy event loop would fail every retry too.
   */
  aborted(tookMs: number): void {
    this.hasLostSession = tookMs < this.timeoutMs && this.sessionMs < this.timeoutMs;
    if (!this.hasLostSession) this.#extend();
    this.sessionMs = Math.min(GROWTH * this.sessionMs, this.timeoutMs);
  }

  /** Lowers the timeouts after the broker has rejected them for exceeding `transaction.max.timeout.ms`. */
  refused(): void {
    this.#maxMs = this.timeoutMs = Math.ceil(this.timeoutMs / GROWTH);
    this.sessionMs = Math.min(this.sessionMs, this.timeoutMs);
  }

  #extend(): void {
    this.timeoutMs = Math.min(GROWTH * this.timeoutMs, this.#maxMs);
  }
}
