// The sliding window of a share group's rate limit. A permit is granted for one record. It is then returned unused, or its record starts, and it is free
// again one window later. So no window has more starts than the limit, however long the records take to reach their members.
//
// Contract: times are monotonic and never decrease. Permits without a report count as started at the deadline of their grant.

import type { ShardTime } from '@tidemark/core';
import type { StoredRateWindow } from './state/rate-window-record.ts';

export interface RateLimit {
  /** `share.rate.limit.max` */
  readonly max: number;
  /** `share.rate.limit.window.ms` */
  readonly windowMs: number;
}

/** Starts that are close together. They all count as late as the last one. */
interface Bucket {
  readonly firstMs: number;
  lastMs: number;
  count: number;
}

/** The records of a grant start within this time, or not at all. */
export const PERMIT_TTL_MS = 5_000;
/** The number of buckets per window, in memory and in the stored state. */
const BUCKETS = 1_000;
const STORED_BUCKETS = 50;

export class RateWindow {
  limit: RateLimit;
  /** The oldest first. */
  readonly #buckets: Bucket[] = [];
  /** In the order of their deadlines. */
  readonly #grants = new Map<string, { count: number; readonly deadlineMs: number }>();
  /** Permits that are granted or in a bucket. */
  #usedCount = 0;

  /** `stored` is the last state of the previous coordinator. Its age is measured with the wall clocks of both. */
  constructor(limit: RateLimit, stored: StoredRateWindow | undefined, time: ShardTime) {
    this.limit = limit;
    if (stored === undefined) return;
    const storedMs = time.nowMs - Math.max(0, time.timestampMs - stored.timestampMs);
    for (const { ageMs, count } of stored.starts) {
      this.#buckets.push({ firstMs: storedMs - ageMs, lastMs: storedMs - ageMs, count });
      this.#usedCount += count;
    }
    if (stored.grantedCount > 0) this.grant('', stored.grantedCount, storedMs);
  }

  get isEmpty(): boolean {
    return this.#usedCount === 0;
  }

  /** Whether a report can free permits at any time. */
  get hasGrants(): boolean {
    return this.#grants.size > 0;
  }

  /** When to call `freeCount` next. */
  get nextDeadlineMs(): number {
    const [grant] = this.#grants.values();
    return Math.min(grant?.deadlineMs ?? Infinity, this.#firstFreeMs);
  }

  /** How many permits can be granted. */
  freeCount(nowMs: number): number {
    this.#endGrants(nowMs);
    while (this.#firstFreeMs <= nowMs) this.#usedCount -= this.#buckets.shift()!.count;
    return Math.max(0, this.limit.max - this.#usedCount);
  }

  grant(id: string, count: number, nowMs: number): void {
    this.#grants.set(id, { count, deadlineMs: nowMs + PERMIT_TTL_MS });
    this.#usedCount += count;
  }

  /** Permits of a grant were used for records that have started by now, or will not be used. Ignores grants that have ended. */
  report(id: string, startedCount: number, returnedCount: number, nowMs: number): void {
    this.#endGrants(nowMs);
    const grant = this.#grants.get(id);
    if (grant === undefined || startedCount + returnedCount > grant.count) return;
    grant.count -= startedCount + returnedCount;
    if (grant.count === 0) this.#grants.delete(id);
    this.#usedCount -= returnedCount;
    if (startedCount > 0) addStarts(this.#buckets, nowMs, startedCount, this.limit.windowMs / BUCKETS);
  }

  /** Must be stored before a grant is used. */
  stored({ nowMs, timestampMs }: ShardTime): StoredRateWindow {
    const buckets: Bucket[] = [];
    let grantedCount = this.#usedCount;
    for (const { lastMs, count } of this.#buckets) {
      addStarts(buckets, lastMs, count, this.limit.windowMs / STORED_BUCKETS);
      grantedCount -= count;
    }
    const starts = buckets.map(({ lastMs, count }) => ({ ageMs: Math.floor(nowMs - lastMs), count }));
    return { timestampMs, starts, grantedCount };
  }

  /** A window includes both of its ends, hence the additional millisecond. */
  get #firstFreeMs(): number {
    return (this.#buckets[0]?.lastMs ?? Infinity) + this.limit.windowMs + 1;
  }

  #endGrants(nowMs: number): void {
    for (const [id, { count, deadlineMs }] of this.#grants) {
      if (deadlineMs > nowMs) return;
      this.#grants.delete(id);
      addStarts(this.#buckets, deadlineMs, count, this.limit.windowMs / BUCKETS);
    }
  }
}

function addStarts(buckets: Bucket[], atMs: number, count: number, bucketMs: number): void {
  const last = buckets.at(-1);
  if (last === undefined || atMs - last.firstMs > bucketMs) {
    buckets.push({ firstMs: atMs, lastMs: atMs, count });
  } else {
    last.lastMs = Math.max(last.lastMs, atMs);
    last.count += count;
  }
}
