// The sliding window of a share group's rate limit.
//
// The coordinator grants permits to partition leaders, one for each record. A leader either returns a permit
// unused or reports that its record has started. A used permit becomes free one window after the start. So no
// window contains more starts than the limit, however long records take to reach their members.
//
// Times are monotonic. A permit that is never reported counts as started at the deadline of its grant.

import type { ShardTime } from '@tidemark/core';
import type { StoredRateWindow } from './state/rate-window-record.ts';

export interface RateLimit {
  /** The maximum number of records that may start within one window (`share.rate.limit.max`). */
  readonly max: number;
  /** The length of the sliding window (`share.rate.limit.window.ms`). */
  readonly windowMs: number;
}

/**
 * Counts record starts that are close in time. All count as having started at `lastMs`, so no permit is freed
 * early.
 */
interface Bucket {
  readonly firstMs: number;
  lastMs: number;
  count: number;
}

/**
 * A leader must start a record within this time after its permit was granted. After that, the permit is
 * invalid.
 */
export const PERMIT_TTL_MS = 5_000;
/** The number of buckets per window, in memory and in the stored state. */
const BUCKETS = 1_000;
const STORED_BUCKETS = 50;

export class RateWindow {
  limit: RateLimit;
  /** The recent starts, oldest bucket first. */
  readonly #buckets: Bucket[] = [];
  /** Map from grant ID to the permits that the leader has not reported on yet, in deadline order. */
  readonly #grants = new Map<string, { count: number; readonly deadlineMs: number }>();
  /** Number of permits that are not free: outstanding grants plus the starts within the window. */
  #usedCount = 0;

  /**
   * `stored` is the window that the previous coordinator persisted. Its age is the difference between that
   * coordinator's wall clock and this broker's.
   */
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

  /** Whether grants are outstanding. A leader could then return unused permits before `nextDeadlineMs`. */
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

  /**
   * Applies a leader's report on a grant: `startedCount` permits were used, and `returnedCount` are returned
   * unused. A report on an expired grant is ignored.
   */
  report(id: string, startedCount: number, returnedCount: number, nowMs: number): void {
    this.#endGrants(nowMs);
    const grant = this.#grants.get(id);
    if (grant === undefined || startedCount + returnedCount > grant.count) return;
    grant.count -= startedCount + returnedCount;
    if (grant.count === 0) this.#grants.delete(id);
    this.#usedCount -= returnedCount;
    if (startedCount > 0) addStarts(this.#buckets, nowMs, startedCount, this.limit.windowMs / BUCKETS);
  }

  /**
   * Returns the window in its stored form. The coordinator must persist it before a leader may use a new
   * grant.
   */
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

  /**
   * When the permits of the oldest bucket become free. A window includes both its ends, hence the extra
   * millisecond.
   */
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
