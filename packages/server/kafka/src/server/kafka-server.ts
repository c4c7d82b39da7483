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
import { SequenceGaps } from './sequence-gaps.ts';
import { ShareSessionCache } from './share-session-cache.ts';
import { TransactionLimits } from './transaction-limits.ts';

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
/**
 * Clients count as gone after this time without a request. It is twice the time for which librdkafka 2.0
 * keeps a leader that has refused its records (`topic.metadata.refresh.fast.interval.ms`).
 */
const QUIET_MS = 500;
/** The part of a departure in which clients keep their connections, while they look for the new leaders. */
const REDIRECT_PART = 2 / 3;

export class KafkaServer {
  readonly #service: KafkaService;
  readonly #options: KafkaServerOptions;
  readonly #connections = new Set<Connection>();
  readonly #shareSessions = new ShareSessionCache();
  readonly #transactionLimits: TransactionLimits;
  readonly #sequenceGaps: SequenceGaps;
  #idleTimer: Timer | undefined;

  constructor(service: KafkaService, options: KafkaServerOptions) {
    this.#service = service;
    this.#options = options;
    this.#transactionLimits = new TransactionLimits(service.context.clock);
    this.#sequenceGaps = new SequenceGaps(service.context.clock);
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
      transactionLimits: this.#transactionLimits,
      filterProduce: this.#sequenceGaps.open(),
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

  /**
   * Lets clients leave a broker that has handed over its partitions, for up to `maxMs`. A client that still
   * wants something from the broker when it exits keeps reconnecting, and by then the address may drop
   * packets, as that of a deleted pod does. librdkafka keeps such an attempt open for 30 s, even if the
   * broker leads again meanwhile.
   */
  async departed(maxMs: number): Promise<void> {
    const { clock } = this.#service.context;
    const startMs = clock.monotonicMs();
    await this.#quiet(-Infinity, startMs + maxMs * REDIRECT_PART);
    if (this.#connections.size === 0) return;
    // A client that loses a connection asks for metadata, possibly on its second connection to this broker,
    // and reconnects for that request. So connections are first closed while new ones are still served.
    this.drain();
    await this.#quiet(clock.monotonicMs(), startMs + maxMs);
  }

  /** Stops the server's timer. Connections stay open. */
  stop(): void {
    this.#idleTimer?.cancel();
  }

  /** Closes each connection when its pending requests have their responses. */
  drain(): void {
    for (const connection of this.#connections) void connection.drain();
  }

  /** Resolves `QUIET_MS` after both `sinceMs` and the last use of any connection, or at `endMs`. */
  async #quiet(sinceMs: number, endMs: number): Promise<void> {
    const { clock } = this.#service.context;
    for (;;) {
      const nowMs = clock.monotonicMs();
      let idleMs = nowMs - sinceMs;
      for (const connection of this.#connections) idleMs = Math.min(idleMs, connection.idleMs(nowMs));
      const waitMs = Math.min(QUIET_MS - idleMs, endMs - nowMs);
      if (waitMs <= 0) return;
      await new Promise<void>((resolve) => void clock.setTimer(Math.ceil(waitMs), resolve));
    }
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
