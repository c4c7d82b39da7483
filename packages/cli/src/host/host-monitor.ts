// The health checks and the metrics page of a host, collected from the HTTP listeners of its brokers.
import type { HealthCheck, HealthReasons } from '@tidemark/broker';
import { mergeMetrics } from './merged-metrics.ts';

export interface MonitoredBroker {
  readonly nodeId: number;
  /** `host:port` of its HTTP listener. Undefined while the process does not listen. */
  readonly http: string | undefined;
  readonly restarts: number;
}

/**
 * Timeout for one broker's health check. It is shorter than the 3 s that the Docker image's health check
 * allows.
 */
const CHECK_TIMEOUT_MS = 2_000;
/** Below Prometheus' default scrape timeout, so that one frozen broker does not hide the others. */
const METRICS_TIMEOUT_MS = 4_000;

export class HostMonitor {
  brokers: readonly MonitoredBroker[] = [];
  isStopping = false;
  /** Concurrent requests share one check, so that clients cannot multiply the load on the brokers. */
  readonly #running = new Map<HealthCheck, Promise<HealthReasons>>();

  /**
   * Runs the check on all brokers, and returns the reasons for failure, each prefixed with the node ID. A
   * broker that is being restarted fails only `/readyz`.
   */
  check(path: HealthCheck): Promise<HealthReasons> {
    const running = this.#running.get(path) ?? this.#check(path).finally(() => this.#running.delete(path));
    this.#running.set(path, running);
    return running;
  }

  async metrics(): Promise<{ readonly contentType: string; readonly text: string }> {
    const pages = this.brokers.map(async ({ nodeId, http, restarts }) => {
      const page = http === undefined ? undefined : await get(`http://${http}/metrics`, METRICS_TIMEOUT_MS);
      const isUp = page?.status === 200;
      const own = `# HELP tidemark_host_broker_up 1 if this broker of the host returned its metrics, otherwise 0.
# TYPE tidemark_host_broker_up gauge
tidemark_host_broker_up ${isUp ? 1 : 0}
# HELP tidemark_host_broker_restarts_total How often the process of this broker has exited unexpectedly.
# TYPE tidemark_host_broker_restarts_total counter
tidemark_host_broker_restarts_total ${restarts}
`;
      return [nodeId, isUp ? own + page.text : own] as const;
    });
    const text = mergeMetrics(new Map(await Promise.all(pages)));
    return { contentType: 'text/plain; version=0.0.4; charset=utf-8', text };
  }

  async #check(path: HealthCheck): Promise<HealthReasons> {
    if (path === '/readyz' && this.isStopping) return { draining: 'the host is shutting down' };
    if (path === '/readyz' && this.brokers.length === 0) return { starting: 'the host is starting' };
    const found = this.brokers.map(async (broker) =>
      Object.entries(await reasonsOf(broker, path)).map(
        ([name, text]) => [`${broker.nodeId}/${name}`, text] as const,
      ),
    );
    return Object.fromEntries((await Promise.all(found)).flat());
  }
}

async function reasonsOf(broker: MonitoredBroker, path: HealthCheck): Promise<HealthReasons> {
  const { http } = broker;
  const response = http === undefined ? undefined : await get(`http://${http}${path}`, CHECK_TIMEOUT_MS);
  if (response?.status === 200) return {};
  if (response?.status === 503) return (JSON.parse(response.text) as { reasons: HealthReasons }).reasons;
  if (broker.http !== undefined) return { process: 'the process does not respond' };
  return path === '/readyz' ? { process: 'the process is not running' } : {};
}

/** Returns undefined if the broker does not respond. */
async function get(url: string, timeoutMs: number): Promise<{ status: number; text: string } | undefined> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) });
    return { status: response.status, text: await response.text() };
  } catch {
    return undefined;
  }
}
