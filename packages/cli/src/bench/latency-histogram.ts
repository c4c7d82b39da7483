// Records latencies in constant memory with Node's HDR histogram (perf_hooks.createHistogram), in
// microseconds. There is one histogram for the current second and one for the whole run.
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';

export interface LatencySummary {
  readonly count: number;
  readonly meanMs: number;
  readonly p50Ms: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
}

const HIGHEST_US = 3_600_000_000;
const round = (us: number): number => Math.round(us) / 1_000;

/** The histogram returns the upper bound of a bucket, so the exact maximum is tracked separately. */
function summarize(histogram: RecordableHistogram, maxUs: number): LatencySummary {
  if (histogram.count === 0) {
    return { count: 0, meanMs: 0, p50Ms: 0, p95Ms: 0, p99Ms: 0, p999Ms: 0, maxMs: 0 };
  }
  const percentile = (p: number): number => round(Math.min(histogram.percentile(p), maxUs));
  return {
    count: histogram.count,
    meanMs: round(histogram.mean),
    p50Ms: percentile(50),
    p95Ms: percentile(95),
    p99Ms: percentile(99),
    p999Ms: percentile(99.9),
    maxMs: round(maxUs),
  };
}

export class LatencyHistogram {
  readonly #total = createHistogram({ highest: HIGHEST_US, figures: 3 });
  readonly #interval = createHistogram({ highest: HIGHEST_US, figures: 3 });
  #totalMaxUs = 0;
  #intervalMaxUs = 0;

  /** `latencyMs` is limited to the range from 1 µs to 1 hour. */
  record(latencyMs: number): void {
    const us = Math.min(Math.max(Math.round(latencyMs * 1_000), 1), HIGHEST_US);
    if (us > this.#intervalMaxUs) this.#intervalMaxUs = us;
    this.#interval.record(us);
  }

  /** Returns the samples since the last call and adds them to the total. */
  takeInterval(): LatencySummary {
    const summary = summarize(this.#interval, this.#intervalMaxUs);
    this.#total.add(this.#interval);
    this.#totalMaxUs = Math.max(this.#totalMaxUs, this.#intervalMaxUs);
    this.#interval.reset();
    this.#intervalMaxUs = 0;
    return summary;
  }

  /** Returns all samples so far. */
  total(): LatencySummary {
    this.takeInterval();
    return summarize(this.#total, this.#totalMaxUs);
  }
}
