// The streams from this node to the others, for all clients in this process. Their unary calls share three
// streams to each node, so that urgent calls wait neither behind large responses nor behind records.
//
// Contract: everything that leads to a broker fails as soon as the controller has fenced it, or has found a
// cut link at it. A remote client has to watch other brokers for that, whereas this node has the metadata.

import { ANONYMOUS_CALLER, clientEndpoint, flowOf, type Caller } from '@tidemark/api';
import type { Priority, WorkScheduler } from '@tidemark/async';
import { fencedAddresses, type CallStream, type Connection } from '@tidemark/client/internal';
import { hostAndPort } from '@tidemark/config';
import { hasCutLink, type MetadataImage } from '@tidemark/controller';
import { TidemarkError, type BrokerId, type Clock } from '@tidemark/core';
import { peerService, type CallDefinition } from '@tidemark/grpc';
import type { MetadataNode } from '@tidemark/quorum';
import { CallLink, outgoingBytes, type OutgoingCall } from './call-link.ts';
import { MESSAGE_BYTES } from './call-outbox.ts';
import { PeerStream } from './peer-stream.ts';

/** The unary calls whose responses hold records. */
const BULK_PATHS: ReadonlySet<string> = new Set(['/tidemark.internal.v1.LogService/ForwardFetch']);

/** Opens streams on the PEER listener of one node, with the identity of one caller. */
export type PeerConnection = Pick<Connection, 'stream' | 'close'>;

export interface PeerLinksOptions {
  readonly clock: Clock;
  readonly scheduler: WorkScheduler;
  readonly metadata: Pick<MetadataNode, 'image' | 'onImage' | 'reachability'>;
  /** `socket.request.max.bytes` */
  readonly maxRequestBytes: number;
  readonly connect: (caller: Caller, address: string) => PeerConnection;
  /** Replaces the HTTP/2 connections to an address. */
  readonly reconnect: (address: string) => void;
}

interface Peer {
  readonly streams: Set<Pick<PeerStream<unknown, unknown>, 'abort'>>;
  readonly links: Partial<Record<Priority | 'bulk', CallLink>>;
}

const fencedPeers = (image: MetadataImage): ReadonlySet<string> =>
  fencedAddresses(
    image.brokers().map((broker) => ({ ...clientEndpoint(broker, 'PEER')!, fenced: broker.fenced })),
  );

/** The unfenced brokers that have a cut link, by address. */
function cutPeers(image: MetadataImage): ReadonlyMap<string, BrokerId> {
  const brokers = image.brokers().filter(({ id, fenced }) => !fenced && hasCutLink(image, id));
  return new Map(
    brokers.map((broker) => {
      const { host, port } = clientEndpoint(broker, 'PEER')!;
      return [hostAndPort(host, port), broker.id];
    }),
  );
}

const cutError = (address: string): TidemarkError =>
  new TidemarkError('NETWORK_EXCEPTION', `a link to the broker at ${address} is cut`);

const fencedError = (address: string): TidemarkError =>
  new TidemarkError(
    'NETWORK_EXCEPTION',
    `the broker at ${address} has not responded, and the controller has fenced it`,
  );

export class PeerLinks {
  readonly clock: Clock;
  readonly scheduler: WorkScheduler;
  readonly #options: PeerLinksOptions;
  readonly #messageBytes: number;
  /** By address. A peer is forgotten with its last stream. */
  readonly #peers = new Map<string, Peer>();
  #fenced: ReadonlySet<string>;
  #cut: ReadonlyMap<string, BrokerId>;

  constructor(options: PeerLinksOptions) {
    this.clock = options.clock;
    this.scheduler = options.scheduler;
    this.#options = options;
    this.#messageBytes = Math.min(MESSAGE_BYTES, options.maxRequestBytes);
    this.#fenced = fencedPeers(options.metadata.image);
    this.#cut = cutPeers(options.metadata.image);
    options.metadata.onImage((image, previous) => {
      if (image.parts.brokers !== previous.parts.brokers) this.#brokersChanged(image);
    });
  }

  /** Returns the link on which `call` must be sent. */
  linkFor(address: string, call: OutgoingCall, priority: Priority): CallLink {
    // A large request has a stream of its own. It then delays no other call, its client pays for the upload,
    // and the other node can reject it for its size.
    if (outgoingBytes(call) > this.#messageBytes) return this.#openLink(address, call.caller, true, false);
    const lane = BULK_PATHS.has(call.path) ? 'bulk' : priority;
    const known = this.#peers.get(address)?.links[lane];
    if (known?.isClosed === false) return known;
    // The stream is opened anonymously, because each call carries the identity of its own caller.
    const link = this.#openLink(address, ANONYMOUS_CALLER, lane === 'bulk', true);
    this.#peers.get(address)!.links[lane] = link;
    return link;
  }

  /** `onClosed` is called when the stream has ended or was cancelled. */
  openStream<Request, Response>(
    address: string,
    caller: Caller,
    method: CallDefinition<Request, Response>,
    onClosed?: () => void,
  ): CallStream<Request, Response> {
    const peer = this.#peers.get(address) ?? { streams: new Set(), links: {} };
    this.#peers.set(address, peer);
    const error = this.#connectError(address);
    const connection = error === undefined ? this.#options.connect(caller, address) : undefined;
    const stream = new PeerStream({
      stream: connection?.stream(method),
      defer: (work) => this.scheduler.enqueue(flowOf(caller), 'begun', work),
      onClosed: () => {
        connection?.close();
        peer.streams.delete(stream);
        if (peer.streams.size === 0) this.#peers.delete(address);
        onClosed?.();
      },
    });
    peer.streams.add(stream);
    if (error !== undefined) stream.abort(error);
    return stream;
  }

  #connectError(address: string): TidemarkError | undefined {
    if (this.#fenced.has(address)) return fencedError(address);
    const id = this.#cut.get(address);
    return id !== undefined && this.#options.metadata.reachability.isLinkCut(id)
      ? cutError(address)
      : undefined;
  }

  #openLink(address: string, caller: Caller, isBulk: boolean, isShared: boolean): CallLink {
    const method = isBulk ? peerService.ForwardBulkCalls : peerService.ForwardCalls;
    const stream = this.openStream(address, caller, method);
    return new CallLink({ clock: this.clock, address, stream, messageBytes: this.#messageBytes, isShared });
  }

  /**
   * The clients learn of the failures in later turns, so the rest of the node applies the new metadata image
   * before they look for new leaders.
   */
  #brokersChanged(image: MetadataImage): void {
    const [fenced, cut] = [this.#fenced, this.#cut];
    this.#fenced = fencedPeers(image);
    this.#cut = cutPeers(image);
    for (const address of this.#fenced) if (!fenced.has(address)) this.#abort(address, fencedError(address));
    for (const address of this.#cut.keys()) if (!cut.has(address)) this.#abort(address, cutError(address));
  }

  #abort(address: string, error: TidemarkError): void {
    for (const stream of this.#peers.get(address)?.streams ?? []) stream.abort(error);
    // The connections may stay stuck after the host returns.
    this.#options.reconnect(address);
  }
}
