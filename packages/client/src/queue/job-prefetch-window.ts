// Decides how many jobs a worker fetches in addition to its concurrency: as many as it finishes in a few milliseconds. Short jobs then need no
// round trip each, while long jobs are left for idle workers, and urgent ones do not wait behind a buffer.

/** The work that is fetched ahead, in ms. */
const AHEAD_MS = 5;
/** A quarter of the default of `group.share.partition.max.record.locks`. */
const MAX_RECORDS = 500;
/** The weight of the latest job in the mean. */
const WEIGHT = 1 / 16;

/** A prefetched job that has not started after this time is released, in ms. */
export const MAX_PREFETCH_WAIT_MS = 50;

export class JobPrefetchWindow {
  readonly #concurrency: number;
  #meanMs = 0;
  #size = 0;

  constructor(concurrency: number) {
    this.#concurrency = concurrency;
  }

  /** Number of records, from 0 to 500. It grows by at most one with each job. */
  get size(): number {
    return this.#size;
  }

  jobFinished(durationMs: number): void {
    this.#meanMs += (durationMs - this.#meanMs) * WEIGHT;
    const finishing = Math.floor((this.#concurrency * AHEAD_MS) / this.#meanMs);
    this.#size = durationMs > MAX_PREFETCH_WAIT_MS ? 0 : Math.min(this.#size + 1, finishing, MAX_RECORDS);
  }

  /** Prefetched jobs had to be released, because the running ones take longer than their predecessors. */
  reset(): void {
    this.#size = 0;
  }
}
