// Latency of fdatasync calls, the most common cause of slow produce requests.

import { LatencyHistogram } from './latency-histogram.ts';
import type { PrometheusWriter } from './prometheus-writer.ts';

export class StorageMetrics {
  readonly fsync = new LatencyHistogram();

  write(page: PrometheusWriter): void {
    const fsync = 'tidemark_log_fsync_latency_seconds';
    page.family(
      fsync,
      'histogram',
      'Duration of an fdatasync call for a log file, index or checkpoint.',
      this.fsync.rows(fsync, ''),
    );
  }
}
