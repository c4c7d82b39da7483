// Applies `consumer_byte_rate` to one Fetch without making the broker seem dead. As in Kafka, a response has
// at most ten seconds of the quota, and a fetch over the quota gets no records and a throttle time (KIP-219).
//
// Contract: a connection that has waited for its throttle time gets records, even if others have overdrawn
// the quota again. So consumers that share a quota take turns, and each has at most one unpaid response.

import type { Clock } from '@tidemark/core';
import type { ApiCall } from '../request.ts';
import { MAX_THROTTLE_MS, MIN_THROTTLED_WAIT_MS, type ReadQuota } from './read-quota.ts';

export class FetchQuota {
  readonly #quota: ReadQuota;
  readonly #clock: Clock;
  readonly #call: ApiCall;
  /** See `ClientConnection.fetchTurnMs`. */
  readonly #turnMs: number | undefined;
  #hasTurn = false;

  constructor(quota: ReadQuota, clock: Clock, call: ApiCall) {
    this.#quota = quota;
    this.#clock = clock;
    this.#call = call;
    this.#turnMs = call.caller.connection?.fetchTurnMs;
  }

  /**
   * Holds a fetch that has come before the end of its connection's throttle time, for about as long as it
   * would wait for records. Kafka stops reading the connection instead, which also delays heartbeats. Returns
   * undefined if the fetch need not wait.
   */
  hold(maxWaitMs: number): Promise<void> | undefined {
    if (this.#turnMs === undefined || this.#quota.waitMs === 0) return undefined;
    const holdMs = Math.min(Math.max(maxWaitMs, MIN_THROTTLED_WAIT_MS), MAX_THROTTLE_MS);
    const untilMs = Math.min(this.#turnMs, this.#clock.monotonicMs() + holdMs);
    return this.#quota.ready(() => this.#call.isClosed, untilMs);
  }

  /**
   * Returns the limit for the response, in bytes. 0 means no records, and any other limit can be exceeded by
   * the first batch. A connection that is being throttled gets less, so that the turns of others come soon.
   */
  admit(): number {
    this.#hasTurn = this.#clock.monotonicMs() >= (this.#turnMs ?? Infinity);
    if (this.#quota.waitMs > 0 && !this.#hasTurn) return 0;
    return this.#turnMs === undefined ? this.#quota.bytesIn(MAX_THROTTLE_MS) : this.#quota.sliceBytes;
  }

  /** False if other fetches have used the quota while this one was reading, so that `bytes` no longer fit. */
  maySend(bytes: number): boolean {
    const { waitMs } = this.#quota;
    return waitMs === 0 || this.#hasTurn || bytes <= this.#quota.bytesIn(MAX_THROTTLE_MS - waitMs);
  }

  /** Charges the response, and returns its throttle time in ms. */
  sent(bytes: number): number {
    const nowMs = this.#clock.monotonicMs();
    const debtMs = this.#quota.sent(bytes);
    const keptTurnMs = bytes === 0 && !this.#hasTurn ? this.#turnMs : undefined;
    const turnMs = Math.min(keptTurnMs ?? Infinity, nowMs + debtMs);
    const { connection } = this.#call.caller;
    if (connection !== undefined) connection.fetchTurnMs = debtMs === 0 ? undefined : turnMs;
    return Math.min(Math.max(0, Math.round(turnMs - nowMs)), MAX_THROTTLE_MS);
  }
}
