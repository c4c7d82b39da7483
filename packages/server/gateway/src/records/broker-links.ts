// Manages the connections from one record stream to the brokers. Metadata requests are always answered by the
// local broker. The connections report the outcomes of their calls to `PeerOutages`.

import { isUrgent } from '@tidemark/api';
import { sleep } from '@tidemark/async';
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
import { UNREACHABLE_MS, type Peer, type PeerOutages } from './peer-outages.ts';
import type { SharingFetchStream } from './sharing-fetch-stream.ts';

const LOCAL_PATHS: ReadonlySet<string> = new Set([
  clusterService.GetMetadata.path,
  clusterService.WatchMetadata.path,
  groupService.FindCoordinator.path,
]);

export class BrokerLinks {
  readonly access: ClusterAccess & {
    /** The timers of this clock take turns in the node's scheduler. */
    readonly clock: Clock;
    readonly outages: PeerOutages;
    /** Returns undefined if no broker is registered with this address. */
    readonly peerAt: (address: string) => Peer | undefined;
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

  close(): void {
    for (const link of this.#links.values()) link.close();
  }
}

class BrokerLink implements Connection {
  readonly address: string;
  readonly isMonitored = true;
  readonly #links: BrokerLinks;
  readonly #connection: Connection;
  readonly #isLocal: boolean;
  /**
   * The latest fetch stream, kept so that `close` can cancel it. One field is enough, because the fetcher
   * opens at most one stream to a broker at a time.
   */
  #fetchStream: SharingFetchStream | undefined;
  #isClosed = false;

  constructor(links: BrokerLinks, address: string) {
    this.#links = links;
    this.address = address;
    this.#connection = links.access.transport(address);
    this.#isLocal = address === links.access.brokers[0];
  }

  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): Promise<Response> {
    return this.#connection.unary(method, request, options).then(
      (response) => {
        this.#onResponse();
        // One read from a peer can contain the responses to hundreds of streams, so they take turns. Local
        // responses have had their turn, and urgent ones lead to little work.
        if (this.#isLocal || isUrgent(method.path.slice(method.path.lastIndexOf('/') + 1))) return response;
        return sleep(this.#links.access.clock, 0).then(() => response);
      },
      (thrown: unknown) => {
        if (thrown instanceof TidemarkError && options?.signal?.aborted !== true) this.#onError(thrown);
        throw thrown;
      },
    );
  }

  stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    const stream = this.#open(method);
    let isCancelled = false;
    stream.on('data', () => this.#onResponse());
    stream.on('error', (error) => isCancelled || this.#onError(error));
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

  close(): void {
    this.#isClosed = true;
    this.#fetchStream?.cancel();
    this.#connection.close();
  }

  #open<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    if (method.path !== logService.FetchStream.path) return this.#connection.stream(method);
    this.#fetchStream = this.#links.access.openFetchStream(this.#connection);
    return this.#fetchStream as CallStream<Request, Response>;
  }

  #onResponse(): void {
    this.#links.access.outages.onResponse(this.address);
  }

  #onError(error: unknown): void {
    const { outages, peerAt } = this.#links.access;
    if (this.#isClosed || this.#isLocal) return;
    const name = error instanceof TidemarkError ? error.error : 'NETWORK_EXCEPTION';
    if (!outages.onError(this.address, name, peerAt(this.address))) return;
    const text = `this broker has not reached the broker at ${this.address} for ${UNREACHABLE_MS} ms; resume on another one`;
    this.#links.onUnreachable(new TidemarkError('NETWORK_EXCEPTION', text));
  }
}
