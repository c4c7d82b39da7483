// gRPC streams from one node to another on behalf of clients, over the PEER listener. Unlike CLIENT
// listeners, it is reachable for every node, and both sides know that the other one is a node. So the
// receiving node trusts the identity of the client that the calling node has determined, and checks its
// permissions and quotas as if the client had called directly.
//
// All streams to a node share two HTTP/2 connections, whatever the number of clients. One carries the streams
// of records, so that heartbeats and commits on the other one do not wait behind them.

import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { IN_PROCESS_ENDPOINT, isUrgent, type Caller } from '@tidemark/api';
import type { WorkScheduler } from '@tidemark/async';
import type { CallStream } from '@tidemark/client/internal';
import { hostAndPort, type BrokerConfig } from '@tidemark/config';
import { TidemarkError, type Clock, type NodeId } from '@tidemark/core';
import type { ClusterAccess } from '@tidemark/gateway';
import {
  CallServer,
  Channel,
  defaultGrpcLimits,
  tlsCredentials,
  type CallDefinition,
  type ServiceRegistration,
} from '@tidemark/grpc';
import type { MetadataNode } from '@tidemark/quorum';
import type { Listeners } from '../listeners/listeners.ts';
import { callerHeaders, forwardedFlow } from '../security/forwarded-caller.ts';
import type { PeerConnection } from './peer-links.ts';
import { peerTlsOf } from './peer-network.ts';

/**
 * Maximum number of concurrent calls on a connection between nodes. The limit is high because many clients
 * share the connection. The node that the clients are connected to enforces the limits on their number.
 */
const MAX_CALLS = 100_000;
const MAX_SESSION_MB = 512;
/** The streams that use the `bulk` connection. */
const BULK_STREAM =
  /\/(ProduceStream|ForwardProduce|ForwardBulkCalls|FetchStream|ShareStream|JobEventStream)$/;

/** Each channel connects at its first call. */
interface PeerChannels {
  readonly calls: Channel;
  readonly bulk: Channel;
}

export interface PeerCallsOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly scheduler: WorkScheduler;
  readonly listeners: Listeners;
  /**
   * Returns the node's metadata. `PeerCalls` is created before the node, and calls this function only after
   * the node has opened.
   */
  readonly metadata: () => Pick<MetadataNode, 'addressOf' | 'image'>;
}

/** Unary calls are not part of this, because `PeerLinks` carries them in streams. */
export interface PeerAccess extends Omit<ClusterAccess, 'transport'> {
  readonly transport: (address: string) => PeerConnection;
}

export class PeerCalls {
  /**
   * Connects a client that runs in this node to the others, with the identity and the permissions of
   * `caller`.
   */
  readonly access: (caller: Caller) => PeerAccess;
  readonly #options: PeerCallsOptions;
  readonly #channels = new Map<string, PeerChannels>();
  #server: CallServer | undefined;

  constructor(options: PeerCallsOptions) {
    this.#options = options;
    const own = options.listeners.advertised.find(({ kind }) => kind === 'PEER') ?? IN_PROCESS_ENDPOINT;
    const brokers = [hostAndPort(own.host, own.port)];
    this.access = (caller) => ({ brokers, transport: (address) => this.#connect(caller, address) });
  }

  /** Starts to respond to calls of other nodes. */
  serve(services: readonly ServiceRegistration[]): void {
    const { config, listeners, scheduler } = this.#options;
    const limits = {
      ...defaultGrpcLimits,
      maxRequestBytes: config.get('socket.request.max.bytes'),
      maxStreamsPerConnection: MAX_CALLS,
      maxSessionMemoryMb: MAX_SESSION_MB,
      scheduling: { scheduler, isUrgent, forwardedFlow },
    };
    this.#server = new CallServer(limits, listeners.received.CLIENT, services);
  }

  /** Responds to the calls on a connection from another node. */
  accept(socket: Socket): void {
    const { remoteAddress } = socket;
    if (this.#server === undefined || remoteAddress === undefined) socket.destroy();
    else this.#server.accept(socket, { remoteAddress, certificate: undefined });
  }

  /** Fails all calls to the broker that advertises this address. Later calls use new connections. */
  reconnect(address: string): void {
    const channels = this.#channels.get(this.#route(address));
    channels?.calls.reconnect();
    channels?.bulk.reconnect();
  }

  close(): void {
    for (const { calls, bulk } of this.#channels.values()) {
      calls.close();
      bulk.close();
    }
    this.#server?.close();
  }

  /** The channels are shared, so there is nothing to close. */
  #connect(caller: Caller, address: string): PeerConnection {
    const { calls, bulk } = this.#channelsTo(this.#route(address));
    return {
      stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
        const channel = BULK_STREAM.test(method.path) ? bulk : calls;
        // The node is shutting down, but the client is still open.
        return channel.closed ? brokenStream(address) : channel.stream(method, callerHeaders(caller));
      },
      close: () => undefined,
    };
  }

  /**
   * Translates the address that a broker advertises into the address that this node uses for all other
   * traffic to that broker. The two can differ if the broker is listed in `controller.quorum.voters`. With
   * the same address, calls need no second network route, and they fail whenever the other traffic fails.
   */
  #route(advertised: string): string {
    const metadata = this.#options.metadata();
    const broker = metadata.image
      .brokers()
      .find(({ endpoints }) => endpoints.some(({ host, port }) => hostAndPort(host, port) === advertised));
    const endpoint = broker && metadata.addressOf(broker.id as number as NodeId);
    return endpoint === undefined ? advertised : hostAndPort(endpoint.host, endpoint.port);
  }

  #channelsTo(address: string): PeerChannels {
    let channels = this.#channels.get(address);
    if (channels === undefined) {
      const tls = peerTlsOf(this.#options);
      const options = { clock: this.#options.clock, ...(tls && { credentials: tlsCredentials(tls) }) };
      channels = { calls: new Channel(address, options), bulk: new Channel(address, options) };
      this.#channels.set(address, channels);
    }
    return channels;
  }
}

function brokenStream<Request, Response>(address: string): CallStream<Request, Response> {
  const stream = new PassThrough({ objectMode: true });
  stream.destroy(new TidemarkError('NETWORK_EXCEPTION', `the connection to ${address} is closed`));
  return Object.assign(stream, { cancel: () => undefined });
}
