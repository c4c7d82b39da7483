// Serves the connections of one listener, whatever their transport. `KafkaListener` passes sockets to it, and
// the simulator its own streams.

import type { BrokerContext, OnDenied } from '@tidemark/api';
import type { BufferPool, Timer } from '@tidemark/core';
import { type PeerConnection, normalizeIpAddress, TlsMemory } from '@tidemark/net';
import { handlers } from '../requests/index.ts';
import type { ByteStream } from './byte-stream.ts';
import { Connection } from './connection.ts';
import type { FetchSessionCache } from './fetch-session-cache.ts';
import { SaslSession, type SaslMechanisms } from './sasl.ts';
import { ShareSessionCache } from './share-session-cache.ts';

export interface RequestLimits {
  /**
   * Maximum size of a request in bytes (`socket.request.max.bytes`). Connections with larger ones are closed
   * before they are read.
   */
  readonly maxRequestBytes: number;
  /** The limit of V8's old generation in bytes. It decides how many elements a request may have. */
  readonly heapBytes: number;
  /** Connections without requests are closed after this time, in ms (`connections.max.idle.ms`). */
  readonly maxIdleMs: number;
}

export interface KafkaServerOptions {
  readonly limits: RequestLimits;
  /** Shared with other listeners. */
  readonly received: { readonly buffers: BufferPool };
  /** Shared with other listeners, because their clients read the same partitions. */
  readonly fetchSessions: FetchSessionCache;
}

export interface KafkaService {
  readonly context: BrokerContext;
  /** Returns undefined if no principal belongs to the certificate. The connection is then closed. */
  readonly principalOf: (peer: PeerConnection) => string | undefined;
  /** Undefined if the listener has no SASL. */
  readonly sasl: SaslMechanisms | undefined;
  /**
   * Returns a reason if new connections must currently be refused. They are closed at once, because clients
   * retry after a closed connection but not after a rejected login.
   */
  readonly unavailableCause?: () => string | undefined;
  readonly onDenied: OnDenied;
  /** A connection was refused, or closed because of what the client sent. */
  readonly onClosed: (remoteAddress: string, cause: string) => void;
  /** Called with an unexpected error, which indicates a bug. The process must then exit. */
  readonly onFatal: (cause: unknown) => void;
}

/**
 * The server checks for idle connections this many times per idle timeout, and at least every
 * `MAX_IDLE_CHECK_MS`.
 */
const IDLE_CHECKS = 4;
const MAX_IDLE_CHECK_MS = 10_000;

export class KafkaServer {
  readonly #service: KafkaService;
  readonly #options: KafkaServerOptions;
  readonly #connections = new Set<Connection>();
  readonly #shareSessions = new ShareSessionCache();
  #idleTimer: Timer | undefined;

  constructor(service: KafkaService, options: KafkaServerOptions) {
    this.#service = service;
    this.#options = options;
    this.#watchIdle();
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  /** Serves a new connection until its stream closes. */
  accept(stream: ByteStream, peer: PeerConnection): void {
    const service = this.#service;
    const { context, sasl, onDenied, onFatal } = service;
    const { limits, received, fetchSessions } = this.#options;
    const host = normalizeIpAddress(peer.remoteAddress);
    const onMalformed = (cause: string): void => service.onClosed(host, cause);
    const principal = service.principalOf(peer);
    const unavailableCause = service.unavailableCause?.();
    if (principal === undefined || unavailableCause !== undefined) {
      onMalformed(unavailableCause ?? 'no rule in ssl.principal.mapping.rules matches the certificate');
      stream.destroy();
      return;
    }
    const client = context.connections.add({
      protocol: 'kafka',
      listenerName: context.listenerName,
      host,
      port: peer.socket?.remotePort ?? 0,
      destroy: () => connection.destroy(),
    });
    const connection: Connection = new Connection({
      stream,
      context,
      handlers,
      received,
      fetchSessions,
      onDenied,
      onMalformed,
      onFatal,
      maxRequestBytes: limits.maxRequestBytes,
      heapBytes: limits.heapBytes,
      shareSessions: this.#shareSessions,
      sasl: sasl === undefined ? undefined : new SaslSession(sasl, host),
      caller: { principal, host, clientId: '', connection: client },
    });
    this.#connections.add(connection);
    stream.onClose(() => {
      this.#connections.delete(connection);
      context.connections.remove(client);
    });
    connection.payPrice();
    TlsMemory.charge(peer.socket, connection.memory)?.limitWrites(peer.socket!);
  }

  /** Stops the server's timer. Connections stay open. */
  stop(): void {
    this.#idleTimer?.cancel();
  }

  /** Closes each connection when its pending requests have their responses. */
  drain(): void {
    for (const connection of this.#connections) void connection.drain();
  }

  #watchIdle(): void {
    const { clock } = this.#service.context;
    const { maxIdleMs } = this.#options.limits;
    const everyMs = Math.max(1, Math.min(maxIdleMs / IDLE_CHECKS, MAX_IDLE_CHECK_MS));
    this.#idleTimer = clock.setTimer(everyMs, () => {
      const nowMs = clock.monotonicMs();
      for (const connection of this.#connections) {
        if (connection.idleMs(nowMs) >= maxIdleMs) connection.destroy();
      }
      this.#watchIdle();
    });
  }
}
