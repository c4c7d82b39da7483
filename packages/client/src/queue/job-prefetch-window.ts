// Decides how many jobs a worker prefetches beyond its free slots, and how long these jobs may wait for a
// slot.
//
// The worker prefetches only enough to keep its slots busy until the next fetch returns. So long jobs are
// left for idle workers, and prefetched jobs delay an urgent job by only about the time of a fetch.

import { MAX_PREFETCHED_MS } from '@tidemark/core';

/** How much work, in ms per slot, a worker with low latency to its brokers prefetches. */
const NEAR_AHEAD_MS = 5;
/**
 * A worker with low latency to its brokers releases a prefetched job that has not started within this time.
 */
export const NEAR_PREFETCH_WAIT_MS = 50;
/**
 * A worker counts as distant from its brokers, and prefetches more, if all its recent fetches took at least
 * this long.
 */
const DISTANT_FETCH_MS = 15;
const FETCH_SAMPLES = 8;
/**
 * The number of fetches needed before a worker can count as distant. The first fetches are slow on any
 * network, because they wait for connections and for the group's state to load.
 */
const MIN_FETCH_SAMPLES = 3;
/**
 * A distant worker prefetches enough work for this many fetch round trips. The jobs of one fetch run while
 * the next fetch is in flight, and the extra half is a margin for slow fetches.
 */
const AHEAD_FETCHES = 2.5;
const MAX_AHEAD_MS = 0.6 * MAX_PREFETCHED_MS;
/**
 * The maximum number of prefetched jobs. It is a quarter of the default
 * `group.share.partition.max.record.locks`.
 */
const MAX_RECORDS = 500;
/** The weight of the latest job in the moving average of job durations. */
const WEIGHT = 1 / 16;

/**
 * Limits the fetched bytes that a prefetching worker buffers. The limit is divided among the brokers, and
 * each can exceed its share by one batch.
 */
export const MAX_PREFETCH_BYTES = 8 * 1024 * 1024;

export interface JobPrefetchOptions {
  /** The number of jobs that the worker can run at the same time. */
  readonly slots: () => number;
  /**
   * Whether this consumer runs inside a broker on behalf of a gRPC worker. It then prefetches only if the
   * other brokers are distant.
   */
  readonly isRemote: boolean;
}

export class JobPrefetchWindow {
  readonly #options: JobPrefetchOptions;
  readonly #latestFetchesMs: number[] = [];
  /** The median duration of recent fetches if the worker is distant from its brokers, and otherwise 0. */
  #fetchMs = 0;
  #jobMs = 0;
  #jobCount = 0;
  #size = 0;

  constructor(options: JobPrefetchOptions) {
    this.#options = options;
  }

  /** The number of jobs to prefetch, from 0 to 500. It grows by at most two with each finished job. */
  get size(): number {
    return this.#size === 0 ? 0 : Math.min(this.#size, this.#neededSize);
  }

  get isDistant(): boolean {
    return this.#fetchMs > 0;
  }

  /**
   * If no slot becomes free for this long, the running jobs have become slow, and the prefetched jobs are
   * released to other workers.
   */
  get stallMs(): number {
    return this.isDistant ? Math.max(NEAR_PREFETCH_WAIT_MS, this.#fetchMs) + 2 * this.#jobMs : Infinity;
  }

  /**
   * Returns how long newly fetched jobs may wait for a slot before they are released. `lockedMs` is how long
   * they may have been locked already.
   */
  maxWaitMs(lockedMs: number): number {
    if (this.#aheadMs === 0) return Infinity;
    return Math.max(NEAR_PREFETCH_WAIT_MS, Math.min(2 * this.#aheadMs, MAX_PREFETCHED_MS - lockedMs));
  }

  /**
   * Records the latency of a fetch that returned jobs. `durationMs` excludes the time that the broker waited
   * for jobs.
   *
   * If the broker restricts prefetching (`isLimited`), the worker never counts as distant, because a job that
   * waits here could expire, or keep another worker from running a job.
   */
  fetched(durationMs: number, isLimited: boolean): void {
    const latest = this.#latestFetchesMs;
    if (latest.push(durationMs) > FETCH_SAMPLES) latest.shift();
    const isDistant =
      !isLimited && latest.length >= MIN_FETCH_SAMPLES && Math.min(...latest) >= DISTANT_FETCH_MS;
    this.#fetchMs = isDistant ? latest.toSorted((one, other) => one - other)[latest.length >> 1]! : 0;
  }

  jobFinished(durationMs: number): void {
    this.#jobMs += (durationMs - this.#jobMs) * Math.max(WEIGHT, 1 / ++this.#jobCount);
    const isLong = durationMs > this.maxWaitMs(0);
    this.#size = isLong ? 0 : Math.min(this.#size + (this.isDistant ? 2 : 1), this.#neededSize);
  }

  /**
   * Shrinks the window to 0 after prefetched jobs had to be released, usually because the running jobs took
   * longer than expected.
   */
  reset(): void {
    this.#size = 0;
  }

  get #aheadMs(): number {
    if (this.isDistant) return Math.min(AHEAD_FETCHES * this.#fetchMs, MAX_AHEAD_MS);
    return this.#options.isRemote ? 0 : NEAR_AHEAD_MS;
  }

  get #neededSize(): number {
    const workMs = this.#options.slots() * this.#aheadMs;
    return workMs === 0 ? 0 : Math.min(Math.floor(workMs / this.#jobMs), MAX_RECORDS);
  }
}
