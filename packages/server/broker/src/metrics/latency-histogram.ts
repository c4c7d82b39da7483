// A latency histogram in plain arrays, because every request updates it. It is formatted as text only during
// a scrape.

/** Upper bounds in seconds: 0.5 ms to 30 s, which is the default timeout of a produce request. */
export const LATENCY_BOUNDS_SECONDS = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30,
] as const;

export class LatencyHistogram {
  /** One bucket for each bound, and a last one for larger values. */
  readonly #buckets = new Float64Array(LATENCY_BOUNDS_SECONDS.length + 1);
  #sumSeconds = 0;
  #count = 0;

  observe(durationMs: number): void {
    const seconds = durationMs / 1000;
    let bucket = 0;
    while (bucket < LATENCY_BOUNDS_SECONDS.length && seconds > LATENCY_BOUNDS_SECONDS[bucket]!) bucket += 1;
    this.#buckets[bucket] = this.#buckets[bucket]! + 1;
    this.#sumSeconds += seconds;
    this.#count += 1;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * The number of observations in each bucket. Unlike Prometheus buckets, these counts are not cumulative.
   */
  get buckets(): readonly number[] {
    return [...this.#buckets];
  }

  /**
   * Returns the samples of the metric family `name`. `label` is empty or a single pair such as `rpc="Fetch"`.
   */
  rows(name: string, label: string): readonly string[] {
    const labels = label === '' ? '' : `{${label}}`;
    const before = label === '' ? '' : `${label},`;
    let cumulative = 0;
    const rows = LATENCY_BOUNDS_SECONDS.map((bound, at) => {
      cumulative += this.#buckets[at]!;
      return `${name}_bucket{${before}le="${bound}"} ${cumulative}`;
    });
    rows.push(`${name}_bucket{${before}le="+Inf"} ${this.#count}`);
    rows.push(`${name}_sum${labels} ${this.#sumSeconds}`, `${name}_count${labels} ${this.#count}`);
    return rows;
  }
}
