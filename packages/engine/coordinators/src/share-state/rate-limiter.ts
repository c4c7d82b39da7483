// Enforces the rate limit of one share group across its partitions by granting permits to their leaders. Free
// permits go to the partition that has waited longest.
//
// Contract: a grant is stored before it is sent, so the next coordinator continues with the same window.
// Every request gets a response within `MAX_WAIT_MS` plus the time of one write.

import { DeadlineTimer, type Clock, type Failure, type ShardTime } from '@tidemark/core';
import { RateWindow, type RateLimit, type StoredRateWindow } from '@tidemark/queue';

export interface PermitResponse {
  /**
   * Identifies the grant when the leader reports its use. The ID stays unique when the group's coordinator
   * changes.
   */
  readonly grantId: string;
  /** Number of granted permits. It can be less than requested, or 0. */
  readonly count: number;
  /** How long after the arrival of the request the permits were granted, in ms. */
  readonly waitedMs: number;
  /** If no permit was granted, the time that the caller should wait before it retries, in ms. */
  readonly retryMs: number;
}

export interface RateLimiterOptions {
  readonly clock: Clock;
  /** The current limit of the group. */
  readonly limit: () => RateLimit | undefined;
  readonly newGrantId: () => string;
  /**
   * Persists the window of recently started records, and resolves when it is committed. Undefined deletes the
   * window.
   */
  readonly store: (starts: StoredRateWindow | undefined) => Promise<Failure | undefined>;
  /** Called once, when the limiter has nothing to remember or is closed. */
  readonly onEnd: () => void;
}

interface Waiter {
  readonly count: number;
  readonly arrivedMs: number;
  /** Since when the partition has waited, including earlier requests. */
  readonly sinceMs: number;
  readonly respond: (response: PermitResponse | Failure) => void;
}

/**
 * How long a request waits for a permit. The number of concurrent calls between brokers is limited, so a
 * caller that needs to wait longer must send a new request.
 */
const MAX_WAIT_MS = 1_000;
const MAX_WAITERS = 256;

export class RateLimiter {
  readonly #options: RateLimiterOptions;
  readonly #window: RateWindow;
  readonly #timer: DeadlineTimer;
  /** The waiting requests, longest wait (lowest `sinceMs`) first. */
  #waiters: Waiter[] = [];
  #hasEnded = false;

  /** Call `request` or `update` next. */
  constructor(options: RateLimiterOptions, limit: RateLimit, stored: StoredRateWindow | undefined) {
    this.#options = options;
    this.#window = new RateWindow(limit, stored, this.#time);
    this.#timer = new DeadlineTimer(options.clock, () => this.update());
  }

  /** `waitedMs`: how long the partition has waited before this request. */
  request(count: number, waitedMs: number): Promise<PermitResponse | Failure> {
    return new Promise((respond) => {
      const arrivedMs = this.#time.nowMs;
      const sinceMs = arrivedMs - waitedMs;
      const at = this.#waiters.findLastIndex((each) => each.sinceMs <= sinceMs) + 1;
      this.#waiters.splice(at, 0, { count, arrivedMs, sinceMs, respond });
      if (this.#waiters.length > MAX_WAITERS) this.#waiters.pop()!.respond(noPermits(MAX_WAIT_MS));
      this.update();
    });
  }

  report(grantId: string, startedCount: number, returnedCount: number): void {
    this.#window.report(grantId, startedCount, returnedCount, this.#time.nowMs);
    this.update();
  }

  /** Call this when the limit may have changed. */
  update(): void {
    if (this.#hasEnded) return;
    const window = this.#window;
    const limit = this.#options.limit();
    const { nowMs } = this.#time;
    if (limit !== undefined) {
      window.limit = limit;
      this.#grant();
    }
    if (limit === undefined || window.isEmpty) {
      // A failure can be ignored, because the next coordinator then deletes the stored window.
      void this.#options.store(undefined);
      this.close();
      return;
    }
    const idleMs = window.hasGrants ? 0 : window.nextDeadlineMs - nowMs;
    this.#waiters = this.#waiters.filter(({ arrivedMs, respond }) => {
      const waits = idleMs <= MAX_WAIT_MS && nowMs < arrivedMs + MAX_WAIT_MS;
      if (waits) this.#timer.setAt(arrivedMs + MAX_WAIT_MS);
      // Tell the caller to retry shortly before the next permit is free. All callers are then waiting again,
      // so the permit goes to the one that has waited longest.
      else respond(noPermits(idleMs - MAX_WAIT_MS / 2));
      return waits;
    });
    this.#timer.setAt(window.nextDeadlineMs);
  }

  close(): void {
    this.#hasEnded = true;
    this.#timer.cancel();
    for (const { respond } of this.#waiters.splice(0)) respond(noPermits(0));
    this.#options.onEnd();
  }

  get #time(): ShardTime {
    const { clock } = this.#options;
    return { nowMs: clock.monotonicMs(), timestampMs: clock.wallMs() };
  }

  #grant(): void {
    const { newGrantId, store } = this.#options;
    const time = this.#time;
    const grants: (readonly [Waiter, PermitResponse])[] = [];
    for (let free = this.#window.freeCount(time.nowMs); free > 0 && this.#waiters.length > 0;) {
      const waiter = this.#waiters.shift()!;
      const [grantId, count] = [newGrantId(), Math.min(waiter.count, free)];
      this.#window.grant(grantId, count, time.nowMs);
      grants.push([
        waiter,
        { grantId, count, waitedMs: Math.floor(time.nowMs - waiter.arrivedMs), retryMs: 0 },
      ]);
      free -= count;
    }
    if (grants.length === 0) return;
    void store(this.#window.stored(time)).then((failed) => {
      for (const [{ respond }, response] of grants) {
        if (failed !== undefined) this.report(response.grantId, 0, response.count);
        respond(failed ?? response);
      }
    });
  }
}

export const noPermits = (retryMs: number): PermitResponse => ({
  grantId: '',
  count: 0,
  waitedMs: 0,
  retryMs: Math.max(0, Math.ceil(retryMs)),
});
