// Metrics for each RPC: requests, bytes, errors and latencies. The set of RPC names is small and fixed, which
// limits the number of labels.

import { LatencyHistogram } from './latency-histogram.ts';
import type { PrometheusWriter, MetricType } from './prometheus-writer.ts';
import { SecurityMetrics } from './security-metrics.ts';

export class RpcMetrics {
  readonly latency = new LatencyHistogram();
  failures = 0;
  requestBytes = 0;
  responseBytes = 0;
  /** Currently open streams. */
  streams = 0;

  observe(latencyMs: number, failed: boolean): void {
    this.latency.observe(latencyMs);
    if (failed) this.failures += 1;
  }
}

export class RequestMetrics {
  readonly #rpcs = new Map<string, RpcMetrics>();
  readonly security = new SecurityMetrics();

  rpc(name: string): RpcMetrics {
    const known = this.#rpcs.get(name);
    if (known !== undefined) return known;
    const made = new RpcMetrics();
    this.#rpcs.set(name, made);
    return made;
  }

  write(page: PrometheusWriter): void {
    const rpcs = [...this.#rpcs];
    const latency = 'tidemark_request_latency_seconds';
    page.family(
      latency,
      'histogram',
      'Time from receiving a request to sending the response.',
      rpcs.flatMap(([rpc, of]) => of.latency.rows(latency, `rpc="${rpc}"`)),
    );
    const single = (name: string, type: MetricType, help: string, value: (of: RpcMetrics) => number): void =>
      page.family(
        name,
        type,
        help,
        rpcs.map(([rpc, of]) => `${name}{rpc="${rpc}"} ${value(of)}`),
      );
    single(
      'tidemark_request_errors_total',
      'counter',
      'Number of requests that failed.',
      (of) => of.failures,
    );
    single(
      'tidemark_request_bytes_total',
      'counter',
      'Size of the records received.',
      (of) => of.requestBytes,
    );
    single('tidemark_response_bytes_total', 'counter', 'Size of the records sent.', (of) => of.responseBytes);
    single('tidemark_open_streams', 'gauge', 'Number of open streams.', (of) => of.streams);
    this.security.write(page);
  }
}
