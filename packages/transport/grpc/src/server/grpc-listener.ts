// A gRPC listener: a `ConnectionAcceptor` that passes its connections to a `CallServer`. The separate TCP
// server provides what grpc-js lacks: the error code if the port is in use, a limit on connections, and a
// port that is bound and known before the services are ready.

import { NodeMemory } from '@tidemark/async';
import { MAX_INT32 } from '@tidemark/core';
import {
  type TlsMaterial,
  ConnectionAcceptor,
  type DynamicConnectionLimits,
  type ConnectionThrottle,
  type ConnectionLimits,
  type ListenerTls,
} from '@tidemark/net';
import { nodeClock } from '../client/node-clock.ts';
import { CallServer, type CallLimits, type ServiceRegistration } from './call-server.ts';
import { ListenerMemory } from './listener-memory.ts';

export type GrpcLimits = ConnectionLimits & CallLimits;

export const defaultGrpcLimits: GrpcLimits = {
  maxRequestBytes: 100 * 1024 * 1024,
  maxConnections: 10_000,
  maxConnectionsPerIp: MAX_INT32,
  maxDescriptor: Infinity,
  beginTimeoutMs: 10_000,
  maxStreamsPerConnection: 1_000,
  maxSessionMemoryMb: 64,
  maxIdleMs: 600_000,
  keepaliveMs: 30_000,
  keepaliveTimeoutMs: 10_000,
};

/** The memory of a listener that does not share it with others. */
const OWN_MEMORY = { heapBytes: 256 * 1024 * 1024, bufferBytes: 256 * 1024 * 1024 };

export class GrpcListener {
  readonly #limits: GrpcLimits;
  readonly #memory: ListenerMemory;
  readonly #acceptor: ConnectionAcceptor;
  #server: CallServer | undefined;

  /**
   * Listeners can share their `memory`. `onNotAccepted` is called if
   * the system cannot accept a connection, for example because the process has no file descriptors left. The
   * listener keeps accepting connections.
   */
  constructor(
    limits: GrpcLimits,
    tls?: ListenerTls,
    memory = new ListenerMemory(new NodeMemory(nodeClock, OWN_MEMORY)),
    onNotAccepted: (cause: Error) => void = () => undefined,
  ) {
    this.#limits = limits;
    this.#memory = memory;
    const alpn = limits.http === undefined ? ['h2'] : ['h2', 'http/1.1'];
    this.#acceptor = new ConnectionAcceptor({ limits, tls, alpn, onNotAccepted });
  }

  /** Uses these certificates and trusted authorities for new connections. */
  replaceTls(material: TlsMaterial): void {
    this.#acceptor.replaceTls(material);
  }

  /** Applies to new connections. */
  throttleWith(throttle: ConnectionThrottle): void {
    this.#acceptor.throttleWith(throttle);
  }

  /** Applies to new connections. */
  limitConnections(counts: DynamicConnectionLimits): void {
    this.#acceptor.limitConnections(counts);
  }

  /**
   * Binds the port and returns it. Port 0 selects a free one. Rejects with Node's error (`code` is
   * EADDRINUSE, EACCES etc.).
   */
  listen(host: string, port: number): Promise<number> {
    return this.#acceptor.listen(host, port);
  }

  /** Starts to serve calls, including those on existing connections. */
  serve(services: readonly ServiceRegistration[]): void {
    const server = new CallServer(this.#limits, this.#memory, services);
    this.#server = server;
    this.#acceptor.serve((socket, peer) => server.accept(socket, peer));
  }

  get connectionCount(): number {
    return this.#acceptor.connectionCount;
  }

  /** Closes all connections immediately, and keeps accepting new ones. */
  disconnect(): void {
    this.#acceptor.destroyConnections();
  }

  /**
   * Stops accepting connections, lets pending calls finish for up to `graceMs`, and then closes the remaining
   * connections.
   */
  async close(graceMs: number): Promise<void> {
    if (!this.#acceptor.isListening) return;
    const closed = this.#acceptor.close();
    const end = (): void => this.#acceptor.destroyConnections();
    if (graceMs > 0) this.#server?.drain(graceMs);
    const deadline = setTimeout(end, graceMs);
    if (graceMs <= 0 || this.#server === undefined) end();
    await closed;
    clearTimeout(deadline);
    this.#server?.close();
  }
}
