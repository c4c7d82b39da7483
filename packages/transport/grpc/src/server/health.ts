// Implements grpc.health.v1.Health. The process sets a status for each service name. The empty name stands
// for the whole process. `Watch` sends the current status and every change. As the protocol requires, `Watch`
// returns SERVICE_UNKNOWN for unknown names and stays open, while `Check` fails with NOT_FOUND.

import {
  status,
  type ServerWritableStream,
  type ServiceDefinition,
  type UntypedServiceImplementation,
  type StatusObject,
} from '@grpc/grpc-js';
import { TidemarkError } from '@tidemark/core';
import { healthService } from '../definitions.ts';
import type { HealthCheckRequestOutput } from '../generated/grpc/health/v1/HealthCheckRequest.ts';
import type { HealthCheckResponse } from '../generated/grpc/health/v1/HealthCheckResponse.ts';
import { withDecodeLimits } from './decode-limits.ts';
import { errorStatus } from './grpc-status.ts';
import type { UnaryHandler } from './http2-unary-call.ts';
import { takeRequest } from './single-request.ts';

/** Unknown names are truncated to this length in error messages. Names of real services are shorter. */
const MAX_SHOWN_NAME = 64;

export type HealthStatus = 'SERVING' | 'NOT_SERVING';
type HealthListener = (status: HealthStatus | 'closed') => void;

/** The health status of the process. Several listeners can share one registry. */
export class HealthRegistry {
  readonly #statuses = new Map<string, HealthStatus>();
  readonly #listeners = new Map<string, Set<HealthListener>>();

  set(service: string, value: HealthStatus): void {
    if (this.#statuses.get(service) === value) return;
    this.#statuses.set(service, value);
    for (const listener of this.#listeners.get(service) ?? []) listener(value);
  }

  setAll(value: HealthStatus): void {
    for (const service of [...this.#statuses.keys()]) this.set(service, value);
  }

  get(service: string): HealthStatus | undefined {
    return this.#statuses.get(service);
  }

  /** Ends all watches when the process shuts down. */
  close(): void {
    for (const listeners of [...this.#listeners.values()]) {
      for (const listener of [...listeners]) listener('closed');
    }
  }

  /**
   * Calls `listener` for every later change, and with `closed` at the end. Returns a function that removes
   * the listener.
   */
  listen(service: string, listener: HealthListener): () => void {
    const listeners = this.#listeners.get(service) ?? new Set();
    this.#listeners.set(service, listeners);
    listeners.add(listener);
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0) this.#listeners.delete(service);
    };
  }
}

/** Calls `fail` and returns undefined if the request is malformed. */
function requestedService(
  call: { request: HealthCheckRequestOutput | undefined },
  fail: (failed: StatusObject) => unknown,
): string | undefined {
  try {
    return takeRequest(call).service;
  } catch (thrown) {
    fail(errorStatus(TidemarkError.wrap(thrown)));
    return undefined;
  }
}

export function healthHandlers(
  registry: HealthRegistry,
): readonly [ServiceDefinition, UntypedServiceImplementation] {
  const check: UnaryHandler<HealthCheckRequestOutput, HealthCheckResponse> = (call, callback) => {
    const service = requestedService(call, callback);
    if (service === undefined) return;
    const found = registry.get(service);
    if (found === undefined) {
      // The status message is sent as a header, and a long header would end the connection.
      const shown = JSON.stringify(service.slice(0, MAX_SHOWN_NAME));
      callback({ code: status.NOT_FOUND, details: `unknown service ${shown}` });
    } else callback(null, { status: found });
  };
  const watch = (call: ServerWritableStream<HealthCheckRequestOutput, HealthCheckResponse>): void => {
    const service = requestedService(call, (failed) => call.emit('error', failed));
    if (service === undefined) return;
    // At most one write is in flight. A slow client therefore skips intermediate statuses and receives the
    // latest one.
    let writing = false;
    let latest: HealthStatus | undefined = registry.get(service);
    let shown: HealthStatus | 'SERVICE_UNKNOWN' | undefined;
    const show = (): void => {
      const wanted = latest ?? 'SERVICE_UNKNOWN';
      if (writing || shown === wanted) return;
      writing = true;
      shown = wanted;
      call.write({ status: wanted }, () => {
        writing = false;
        show();
      });
    };
    const stop = registry.listen(service, (value) => {
      if (value === 'closed') call.end();
      else {
        latest = value;
        show();
      }
    });
    call.once('cancelled', () => {
      stop();
      call.end();
    });
    call.once('close', stop);
    show();
  };
  return [withDecodeLimits(healthService), { check, watch }];
}
