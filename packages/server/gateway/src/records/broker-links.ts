// Manages the connections from one record stream to the brokers. Metadata requests are always answered by the
// local broker. The connections also detect when this broker cannot reach a peer that the controller still
// considers alive.

import type { CallStream, Connection } from '@tidemark/client/internal';
import { TidemarkError, type Clock } from '@tidemark/core';
import {
  clusterService,
  groupService,
  logService,
  type CallDefinition,
  type CallOptions,
} from '@tidemark/grpc';
import type { ClusterAccess } from '../context.ts';
import { SplitConnection } from '../split-connection.ts';
import type { SharingFetchStream } from './sharing-fetch-stream.ts';

const LOCAL_PATHS: ReadonlySet<string> = new Set([
  clusterService.GetMetadata.path,
  clusterService.WatchMetadata.path,
  groupService.FindCoordinator.path,
]);

/**
 * How long requests to a broker must keep failing before it is reported as unreachable. The controller fences
 * a crashed broker well within this time, so longer failures point to the network between the two brokers.
 */
const UNREACHABLE_MS = 10_000;
/**
 * Failures that are further apart than this count as separate outages. A time limit is needed because an idle
 * fetch stream receives no response that would show a recovery.
 */
const SAME_OUTAGE_MS = 30_000;
const MIN_FAILURES = 3;

export class BrokerLinks {
  readonly access: ClusterAccess & {
    /** Measures how long a broker is unreachable. */
    readonly clock: Clock;
    readonly openFetchStream: (connection: Connection) => SharingFetchStream;
  };
  /**
   * Called when requests to a broker keep failing although the broker is not fenced. The client should then
   * resume on another broker, which may be able to reach it.
   */
  readonly onUnreachable: (error: TidemarkError) => void;
  readonly #links = new Map<string, BrokerLink>();

  constructor(access: BrokerLinks['access'], onUnreachable: BrokerLinks['onUnreachable']) {
    this.access = access;
    this.onUnreachable = onUnreachable;
  }

  connect(address: string): Connection {
    const link = this.#links.get(address) ?? new BrokerLink(this, address);
    this.#links.set(address, link);
    const own = this.access.brokers[0]!;
    return address === own ? link : new SplitConnection(link, this.connect(own), LOCAL_PATHS);
  }

  /**
   * Forgets the failed requests to a broker that the controller has fenced. That broker was down, so the
   * failures do not indicate a network problem of the local broker.
   */
  onFenced(address: string): void {
    this.#links.get(address)?.forgetFailures();
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
  }
}

class BrokerLink implements Connection {
  readonly address: string;
  readonly isMonitored = true;
  readonly #links: BrokerLinks;
  readonly #connection: Connection;
  /**
   * The latest fetch stream, kept so that `close` can cancel it. One field is enough, because the fetcher
   * opens at most one stream to a broker at a time.
   */
  #fetchStream: SharingFetchStream | undefined;
  #outage: { readonly sinceMs: number; lastMs: number; failures: number } | undefined;

  constructor(links: BrokerLinks, address: string) {
    this.#links = links;
    this.address = address;
    this.#connection = links.access.transport(address);
  }

  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): Promise<Response> {
    return this.#connection.unary(method, request, options).then(
      (response) => {
        this.#outage = undefined;
        return response;
      },
      (thrown: unknown) => {
        if (thrown instanceof TidemarkError) this.#onFailure();
        throw thrown;
      },
    );
  }

  stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    const stream = this.#open(method);
    let isCancelled = false;
    stream.on('data', () => (this.#outage = undefined));
    stream.on('error', () => isCancelled || this.#onFailure());
    return {
      on: stream.on.bind(stream),
      write: (message, taken) => stream.write(message, taken),
      end: () => stream.end(),
      cancel: () => {
        isCancelled = true;
        stream.cancel();
      },
    };
  }

  forgetFailures(): void {
    this.#outage = undefined;
  }

  close(): void {
    this.#fetchStream?.cancel();
    this.#connection.close();
  }

  #open<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    if (method.path !== logService.FetchStream.path) return this.#connection.stream(method);
    this.#fetchStream = this.#links.access.openFetchStream(this.#connection);
    return this.#fetchStream as CallStream<Request, Response>;
  }

  #onFailure(): void {
    const nowMs = this.#links.access.clock.monotonicMs();
    if (this.#outage === undefined || nowMs > this.#outage.lastMs + SAME_OUTAGE_MS)
      this.#outage = { sinceMs: nowMs, lastMs: nowMs, failures: 0 };
    this.#outage.lastMs = nowMs;
    if (++this.#outage.failures < MIN_FAILURES || nowMs < this.#outage.sinceMs + UNREACHABLE_MS) return;
    const text = `this broker has not reached the broker at ${this.address} for ${UNREACHABLE_MS} ms; resume on another one`;
    this.#links.onUnreachable(new TidemarkError('NETWORK_EXCEPTION', text));
  }
}
