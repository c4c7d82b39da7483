// Counts authentications, rejected calls and throttled calls. Each rejection reason is reported from the
// start, even if its count is 0. Also reports when the certificates in use expire.

import type { ReloadingTls } from '../security/reloading-tls.ts';
import type { PrometheusWriter } from './prometheus-writer.ts';

export type CallRejectionReason = 'unauthenticated' | 'denied' | 'not-a-node';

export class SecurityMetrics {
  readonly #rejectedCalls: Record<CallRejectionReason, number> = {
    unauthenticated: 0,
    denied: 0,
    'not-a-node': 0,
  };
  readonly #throttled = new Map<string, number>();
  readonly #tls = new Map<string, ReloadingTls>();
  readonly authentications = { succeeded: 0, failed: 0 };
  /** Connections whose TLS handshake was aborted by either side. */
  rejectedHandshakes = 0;

  rejectedCall(reason: CallRejectionReason): void {
    this.#rejectedCalls[reason] += 1;
  }

  /** Counts a call or stream that a quota has delayed or rejected. */
  throttled(quota: string): void {
    this.#throttled.set(quota, (this.#throttled.get(quota) ?? 0) + 1);
  }

  watchCertificates(listener: string, tls: ReloadingTls): void {
    this.#tls.set(listener, tls);
  }

  write(page: PrometheusWriter): void {
    const family = (name: string, help: string, label: string, rows: Iterable<[string, number]>): void =>
      page.family(
        name,
        'counter',
        help,
        [...rows].map(([value, count]) => `${name}{${label}="${value}"} ${count}`),
      );
    family(
      'tidemark_authentications_total',
      'Number of authentications, by result.',
      'result',
      Object.entries(this.authentications),
    );
    family(
      'tidemark_refused_calls_total',
      'Number of calls, resources and connections to PEER rejected by authentication or authorization, by reason.',
      'reason',
      Object.entries(this.#rejectedCalls),
    );
    family(
      'tidemark_throttled_total',
      'Number of calls and streams delayed or rejected by a quota.',
      'quota',
      this.#throttled,
    );
    const handshakes = 'tidemark_refused_handshakes_total';
    page.family(handshakes, 'counter', 'Number of failed TLS handshakes.', [
      `${handshakes} ${this.rejectedHandshakes}`,
    ]);
    const expiry = (name: string, help: string, role: 'node' | 'authority'): void =>
      page.family(
        name,
        'gauge',
        help,
        [...this.#tls].flatMap(([listener, { certificates }]) => {
          const validTo = certificates[role]?.validTo;
          return validTo === undefined
            ? []
            : [`${name}{listener="${listener}"} ${Date.parse(validTo) / 1_000}`];
        }),
      );
    expiry(
      'tidemark_certificate_expiry_timestamp_seconds',
      'Unix time at which the certificate that a listener uses expires.',
      'node',
    );
    expiry(
      'tidemark_authority_expiry_timestamp_seconds',
      'Unix time at which the first certificate authority that a listener depends on expires.',
      'authority',
    );
  }
}
