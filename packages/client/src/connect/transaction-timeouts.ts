// Chooses the timeouts for the attempts of a buffered transaction. They take few different values, because a producer
// has the same ones for all its transactions.

/** Kafka Streams uses the same value. */
const FIRST_TIMEOUT_MS = 10_000;
/** After a crash during a commit, the readers of its partitions wait this long. */
const FIRST_SESSION_MS = 1_500;
/** From this size on, the timeout is three times as long, and again from each three times that size. */
const LARGE_TRANSACTION = { bytes: 4 * 1024 * 1024, records: 2_000 };
/** This is below the default of `transaction.max.timeout.ms`. */
const MAX_TIMEOUT_MS = 270_000;
const GROWTH = 3;

export class TransactionTimeouts {
  /** The `transaction.timeout.ms` of the next attempt. */
  timeoutMs = FIRST_TIMEOUT_MS;
  sessionMs = FIRST_SESSION_MS;
  /** The coordinator has aborted the last attempt before its timeout, because heartbeats were missing. */
  hasLostSession = false;
  #maxMs: number;

  /** The caller waits for no longer than `limitMs`. */
  constructor(limitMs: number, records = 0, bytes = 0) {
    this.#maxMs = Math.max(FIRST_TIMEOUT_MS, Math.min(limitMs, MAX_TIMEOUT_MS));
    const size = Math.max(bytes / LARGE_TRANSACTION.bytes, records / LARGE_TRANSACTION.records);
    while (size * FIRST_TIMEOUT_MS >= this.timeoutMs && this.timeoutMs < this.#maxMs) this.#extend();
  }

  /** The coordinator has aborted an attempt. A slow link or a busy event loop would cause that again and again. */
  aborted(tookMs: number): void {
    this.hasLostSession = tookMs < this.timeoutMs && this.sessionMs < this.timeoutMs;
    if (!this.hasLostSession) this.#extend();
    this.sessionMs = Math.min(GROWTH * this.sessionMs, this.timeoutMs);
  }

  /** The timeout exceeds `transaction.max.timeout.ms` of the brokers. */
  refused(): void {
    this.#maxMs = this.timeoutMs = Math.ceil(this.timeoutMs / GROWTH);
    this.sessionMs = Math.min(this.sessionMs, this.timeoutMs);
  }

  #extend(): void {
    this.timeoutMs = Math.min(GROWTH * this.timeoutMs, this.#maxMs);
  }
}
