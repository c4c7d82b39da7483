// The relay's HTTP endpoints: `/healthz` shows that the process runs, and `/status` and `/metrics` show the
// state of the outbox. They contain no keys, values or headers of rows.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hostAndPort } from '@tidemark/config';
import { Counter, Gauge, Registry } from 'prom-client';
import { toCommandFailure, usageFailure } from '../../exit.ts';
import type { Database } from './database.ts';
import { MAX_COUNT, readOutboxStatus, type DestinationStatus, type OutboxStatus } from './outbox-status.ts';

/** Requests share a status for this long, so that they cannot load the database. */
const CACHE_MS = 1_000;
const MAX_CONNECTIONS = 100;

const GAUGES: readonly (readonly [
  name: string,
  help: string,
  value: (status: DestinationStatus) => number,
])[] = [
  ['waiting_rows', `Rows that wait to be sent, counted up to ${MAX_COUNT}.`, ({ waiting }) => waiting],
  [
    'oldest_row_age_seconds',
    'Time since the first waiting row was added.',
    ({ oldestAgeMs }) => oldestAgeMs / 1_000,
  ],
  ['set_aside_rows', 'Rows that the cluster has refused.', ({ setAside }) => setAside],
  [
    'repeat_age_seconds',
    'Time since a relay last reported that it may have stored rows twice, or +Inf.',
    ({ repeatAgeMs }) => (repeatAgeMs ?? Infinity) / 1_000,
  ],
];

export class RelayMonitor {
  readonly #database: Database;
  readonly #server = createServer((request, response) => {
    void this.#respond(request.url ?? '').then(([code, type, body]) =>
      response.writeHead(code, { 'content-type': type }).end(body),
    );
  });
  #sentRows = 0;
  #cached: { readonly status: Promise<OutboxStatus | Error>; untilMs: number } | undefined;

  constructor(database: Database) {
    this.#database = database;
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  /** Returns the address with the actual port, which matters if the given one is 0. */
  async listen(address: string): Promise<string> {
    const [, host, port] = /^\[?(.+?)\]?:(\d{1,5})$/.exec(address) ?? [];
    if (host === undefined)
      throw usageFailure(`--listen is "${address}"; use HOST:PORT, such as 0.0.0.0:9294`);
    await once(this.#server.listen(Number(port), host), 'listening');
    return hostAndPort(host, (this.#server.address() as AddressInfo).port);
  }

  countSent(rows: number): void {
    this.#sentRows += rows;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #respond(url: string): Promise<readonly [code: number, type: string, body: string]> {
    switch (url.split('?')[0]!) {
      case '/healthz':
        return [200, 'text/plain', 'ok\n'];
      case '/status': {
        const status = await this.#status();
        const document = status instanceof Error ? { healthy: false, reasons: [status.message] } : status;
        return [document.healthy ? 200 : 503, 'application/json', `${JSON.stringify(document)}\n`];
      }
      case '/metrics':
        return [200, Registry.PROMETHEUS_CONTENT_TYPE, await this.#metrics()];
      default:
        return [404, 'text/plain', 'the paths are /healthz, /status and /metrics\n'];
    }
  }

  #status(): Promise<OutboxStatus | Error> {
    if (this.#cached === undefined || performance.now() > this.#cached.untilMs) {
      const cached = { status: readOutboxStatus(this.#database).catch(toCommandFailure), untilMs: Infinity };
      void cached.status.then(() => (cached.untilMs = performance.now() + CACHE_MS));
      this.#cached = cached;
    }
    return this.#cached.status;
  }

  async #metrics(): Promise<string> {
    const status = await this.#status();
    const registry = new Registry();
    const named = (name: string, help: string) => ({
      name: `tidemark_outbox_${name}`,
      help,
      registers: [registry],
    });
    new Gauge(named('database_up', '1 if the relay can read the outbox.')).set(
      status instanceof Error ? 0 : 1,
    );
    new Counter(named('sent_rows_total', 'Rows that this relay has sent.')).inc(this.#sentRows);
    for (const [name, help, valueOf] of GAUGES) {
      const gauge = new Gauge({ ...named(name, help), labelNames: ['kind', 'destination'] });
      for (const each of status instanceof Error ? [] : status.destinations)
        gauge.set({ kind: each.kind, destination: each.destination }, valueOf(each));
    }
    return registry.metrics();
  }
}
