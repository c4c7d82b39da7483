// Gauges for the event loop delay since the last scrape. Measurement starts with the node, so that the first
// scrape has data.

import { monitorEventLoopDelay, type IntervalHistogram } from 'node:perf_hooks';
import type { AddGauge } from './gauge.ts';

const RESOLUTION_MS = 20;
/** The label is not named `quantile`, because Prometheus reserves that name for summaries. */
const PERCENTILES = { p50: 50, p90: 90, p99: 99, max: 100 } as const;

export class EventLoopDelay {
  readonly #histogram: IntervalHistogram = monitorEventLoopDelay({ resolution: RESOLUTION_MS });

  constructor() {
    this.#histogram.enable();
  }

  add(add: AddGauge): void {
    add(
      'tidemark_event_loop_delay_seconds',
      'Event loop delay since the last scrape.',
      ['percentile'],
      () => {
        const readings = Object.entries(PERCENTILES).map(([percentile, percent]) => ({
          labels: { percentile },
          value: this.#seconds(percent),
        }));
        this.#histogram.reset();
        return readings;
      },
    );
  }

  close(): void {
    this.#histogram.disable();
  }

  /** Node measures the interval between two runs of its timer, so the timer's own interval is subtracted. */
  #seconds(percent: number): number {
    if (this.#histogram.count === 0) return 0;
    return Math.max(0, this.#histogram.percentile(percent) / 1e9 - RESOLUTION_MS / 1e3);
  }
}
