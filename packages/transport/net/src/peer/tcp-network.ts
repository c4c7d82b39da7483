// Implements core's Network with TCP connections, one for each peer and lane, opened on the first send. A
// connection carries messages in one direction: a pair of nodes that talk to each other has up to eight.
//
// Messages are lost when a connection breaks, and are never resent. The protocols above tolerate this. Each
// queue has its own limit in bytes, so that a stuck peer or lane does not delay others. All messages to a
// peer from one turn of the event loop are written together.
//
// A silent peer (stopped process, lost host, half-open connection) is detected within 4 s. The node then
// starts an attempt at least once a second while it has messages to send. A peer whose host refuses
// connections is reported immediately.

import type { Socket } from 'node:net';
import type {
  BulkLane,
  Clock,
  NetworkLane,
  Network,
  NetworkMessage,
  NodeId,
  PeerEndpoint,
} from '@tidemark/core';
import type { ReceiveMemory } from '../receive-memory.ts';
import { HostResolver, type ResolveHost } from './host-resolver.ts';
import { IncomingConnection } from './incoming-connection.ts';
import { PeerLink } from './peer-link.ts';

export interface TcpNetworkOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  /** Returns the address of a peer's PEER listener, or undefined for an unknown node. */
  readonly addressOf: (node: NodeId) => PeerEndpoint | undefined;
  /** Maximum size of the queue for one peer and lane, in bytes. */
  readonly maxQueuedBytes: number;
  /** Connections with longer messages are closed before the message is read. */
  readonly maxMessageBytes: number;
  /** Memory for incomplete messages of all peers. */
  readonly received: ReceiveMemory;
  /** A peer without a sign of life for this time is lost, in ms. Default: 4,000. */
  readonly silenceMs?: number;
  /**
   * Performs the TLS handshake on a connection to a peer. `host` is the peer's name or address. Default:
   * plaintext.
   */
  readonly secure?: ((socket: Socket, host: string) => Promise<Socket>) | undefined;
  /** Default: the system's resolver. */
  readonly resolveHost?: ResolveHost;
  /**
   * Reports why a connection to a peer is slow or has failed, unless its process has just ended or does not
   * run.
   */
  readonly onProblem?: (address: string, cause: string) => void;
  /** Reports that a connection to this node was closed because of what the other side sent. */
  readonly onRejected?: (remoteAddress: string, reason: string) => void;
  /** Takes over connections on which other nodes make gRPC calls. By default, they are rejected. */
  readonly onCalls?: ((socket: Socket) => void) | undefined;
}

const DEFAULT_SILENCE_MS = 4000;

/** The state of the queue for one peer and lane, for metrics. */
export interface PeerQueueStats {
  readonly peer: NodeId;
  readonly lane: NetworkLane;
  readonly queuedBytes: number;
  /**
   * Messages dropped because the queue was full or the connection had just failed. Restarts at 0 when the
   * peer's address changes.
   */
  readonly dropped: number;
}

/** A `direct` link leads to the address of the latest `sendAt` for its node. */
type LinkKind = NetworkLane | 'direct';

export class TcpNetwork implements Network {
  readonly self: NodeId;
  readonly #options: TcpNetworkOptions;
  readonly #silenceMs: number;
  readonly #hosts: HostResolver;
  readonly #links: Readonly<Record<LinkKind, Map<NodeId, PeerLink>>> = {
    control: new Map(),
    bulk: new Map(),
    calls: new Map(),
    'large-calls': new Map(),
    direct: new Map(),
  };
  readonly #incoming = new Set<IncomingConnection>();
  /** Links with messages from this turn of the event loop. */
  #scheduled: PeerLink[] = [];
  #receiver: ((message: NetworkMessage) => void) | undefined;
  #arrivalListener: ((from: NodeId, firstByte: number) => void) | undefined;
  #refusalListener: ((peer: NodeId) => void) | undefined;
  #closed = false;

  constructor(options: TcpNetworkOptions) {
    this.self = options.self;
    this.#options = options;
    this.#silenceMs = options.silenceMs ?? DEFAULT_SILENCE_MS;
    this.#hosts = new HostResolver(options.clock, options.resolveHost);
  }

  send(to: NodeId, payload: Uint8Array): boolean {
    return this.#send(to, [payload], 'control');
  }

  sendBulk(to: NodeId, parts: readonly Uint8Array[], lane: BulkLane = 'bulk'): boolean {
    return this.#send(to, parts, lane);
  }

  sendAt(to: NodeId, endpoint: PeerEndpoint, payload: Uint8Array): boolean {
    if (this.#closed) return false;
    return this.#linkTo(to, 'direct', endpoint)?.send([payload], false) ?? false;
  }

  #send(to: NodeId, parts: readonly Uint8Array[], lane: NetworkLane): boolean {
    if (this.#closed) return false;
    const known = this.#links[lane].get(to);
    // The address is checked once for all messages of a turn.
    const link = known?.isScheduled === true ? known : this.#linkTo(to, lane, this.#options.addressOf(to));
    return link?.send(parts, lane !== 'control') ?? false;
  }

  onMessage(receiver: (message: NetworkMessage) => void): void {
    this.#receiver = receiver;
  }

  onArriving(listener: (from: NodeId, firstByte: number) => void): void {
    this.#arrivalListener = listener;
  }

  onRefused(listener: (peer: NodeId) => void): void {
    this.#refusalListener = listener;
  }

  /** Receives messages on a connection that the PEER listener has accepted. */
  accept(socket: Socket): void {
    if (this.#closed) {
      socket.destroy();
      return;
    }
    const { clock, received, maxMessageBytes, onCalls, onRejected = () => undefined } = this.#options;
    const connection = new IncomingConnection({
      self: this.self,
      socket,
      clock,
      silenceMs: this.#silenceMs,
      received,
      maxMessageBytes,
      onCalls,
      onMessage: (from, payload) => this.#receiver?.({ from, payload }),
      onArriving: (from, firstByte) => this.#arrivalListener?.(from, firstByte),
      onRefused: onRejected,
    });
    this.#incoming.add(connection);
    socket.once('close', () => this.#incoming.delete(connection));
  }

  queues(): readonly PeerQueueStats[] {
    return (['control', 'bulk', 'calls', 'large-calls'] as const).flatMap((lane) =>
      [...this.#links[lane]].map(([peer, { queuedBytes, dropped }]) => ({
        peer,
        lane,
        queuedBytes,
        dropped,
      })),
    );
  }

  close(): Promise<void> {
    this.#closed = true;
    for (const connection of this.#incoming) connection.close();
    for (const links of Object.values(this.#links)) {
      for (const link of links.values()) link.close();
      links.clear();
    }
    return Promise.resolve();
  }

  #linkTo(to: NodeId, lane: LinkKind, endpoint: PeerEndpoint | undefined): PeerLink | undefined {
    if (endpoint === undefined) return undefined;
    const known = this.#links[lane].get(to);
    if (known?.endpoint.host === endpoint.host && known.endpoint.port === endpoint.port) return known;
    known?.close();
    const { self, clock, maxQueuedBytes, secure, onProblem = () => undefined } = this.#options;
    const link = new PeerLink({
      self,
      to,
      endpoint,
      clock,
      maxQueuedBytes,
      secure,
      onProblem,
      silenceMs: this.#silenceMs,
      hosts: this.#hosts,
      // The bulk lane is flushed without waiting for the end of the event loop's turn, because fetch sessions
      // have already batched their messages for that turn.
      schedule: lane === 'bulk' ? (own) => process.nextTick(() => own.flush()) : this.#schedule,
      // Refused connections of direct links are not reported. A direct link may lead to an address other than
      // the node's known one, so ECONNREFUSED does not show that the node is down.
      onRefused: lane === 'direct' ? () => undefined : () => this.#refusalListener?.(to),
    });
    this.#links[lane].set(to, link);
    return link;
  }

  readonly #schedule = (link: PeerLink): void => {
    this.#scheduled.push(link);
    if (this.#scheduled.length === 1) setImmediate(this.#flush);
  };

  readonly #flush = (): void => {
    const links = this.#scheduled;
    this.#scheduled = [];
    for (const link of links) link.flush();
  };
}
