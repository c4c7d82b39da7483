// Decides how many jobs a worker fetches in addition to its free slots, and how long they may wait for a slot.
//
// Contract: the window has only the work that keeps the slots busy until the next fetch returns. Long jobs are left
// for idle workers, and an urgent job waits behind the window for about as long as its own fetch takes.

import { MAX_PREFETCHED_MS } from '@tidemark/core';

/** The work that a worker near its brokers fetches ahead. */
const NEAR_AHEAD_MS = 5;
/** Such a worker releases a job that has not started after this time. */
export const NEAR_PREFETCH_WAIT_MS = 50;
/** A worker is distant if none of its latest fetches was faster than this. */
const DISTANT_FETCH_MS = 15;
const FETCH_SAMPLES = 8;
/** The first fetches are slow on any network, because they wait for connections and for the state of the group. */
const MIN_FETCH_SAMPLES = 3;
/** The jobs of one fetch run while the next fetch is on its way. The rest is a margin for slower fetches. */
const AHEAD_FETCHES = 2.5;
const MAX_AHEAD_MS = 0.6 * MAX_PREFETCHED_MS;
/** A quarter of the default of `group.share.partition.max.record.locks`. */
const MAX_RECORDS = 500;
/** The weight of the latest job in the mean. */
const WEIGHT = 1 / 16;

/** Limits the batches of a worker that fetches ahead. Each broker can exceed its part by one batch. */
export const MAX_PREFETCH_BYTES = 8 * 1024 * 1024;

export interface JobPrefetchOptions {
  /** The number of jobs that the worker can run at the same time. */
  readonly slots: () => number;
  /** A broker fetches for the worker. It does so ahead only if the other brokers are distant. */
  readonly isRemote: boolean;
}

export class JobPrefetchWindow {
  readonly #options: JobPrefetchOptions;
  readonly #latestFetchesMs: number[] = [];
  /** The median of the latest fetches, or 0 unless the worker is distant. */
  #fetchMs = 0;
  #jobMs = 0;
  #jobCount = 0;
  #size = 0;

  constructor(options: JobPrefetchOptions) {
    this.#options = options;
  }

  /** Number of records, from 0 to 500. It grows by at most two with each job. */
  get size(): number {
    return this.#size === 0 ? 0 : Math.min(this.#size, this.#neededSize);
  }

  get isDistant(): boolean {
    return this.#fetchMs > 0;
  }

  /** If no slot becomes free for this long, the jobs have become slow, and other workers should get the waiting ones. */
  get stallMs(): number {
    return this.isDistant ? Math.max(NEAR_PREFETCH_WAIT_MS, this.#fetchMs) + 2 * this.#jobMs : Infinity;
  }

  /** Returns how long jobs may wait that arrive now, and that may have been locked for `lockedMs` already. */
  maxWaitMs(lockedMs: number): number {
    if (this.#aheadMs === 0) return Infinity;
    return Math.max(NEAR_PREFETCH_WAIT_MS, Math.min(2 * this.#aheadMs, MAX_PREFETCHED_MS - lockedMs));
  }

  /**
   * A fetch has returned jobs. `durationMs` excludes its wait for them. If the broker limits fetching ahead, the
   * distance is ignored, because a job that waits here could expire, or keep another worker from running one.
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

  /** Prefetched jobs had to be released, because the running ones take longer than their predecessors. */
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
