// A listener for the Kafka protocol. The port is bound before the node is ready; see `ConnectionAcceptor`.

import {
  ConnectionAcceptor,
  type ConnectionLimits,
  type DynamicConnectionLimits,
  type ConnectionThrottle,
  type ListenerTls,
  type TlsMaterial,
} from '@tidemark/net';
import {
  KafkaServer,
  type KafkaServerOptions,
  type KafkaService,
  type RequestLimits,
} from './kafka-server.ts';
import { SocketStream } from './socket-stream.ts';

type KafkaLimits = ConnectionLimits & RequestLimits;

export interface KafkaListenerOptions extends KafkaServerOptions {
  readonly limits: KafkaLimits;
  readonly tls: ListenerTls | undefined;
  /** The system cannot accept a connection, for example because the process has no file descriptors left. */
  readonly onNotAccepted: (cause: Error) => void;
}

export class KafkaListener {
  readonly #options: KafkaListenerOptions;
  readonly #acceptor: ConnectionAcceptor;
  #server: KafkaServer | undefined;

  constructor(options: KafkaListenerOptions) {
    this.#options = options;
    this.#acceptor = new ConnectionAcceptor({ ...options, alpn: [] });
  }

  get connectionCount(): number {
    return this.#acceptor.connectionCount;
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

  /** Starts to serve requests, including those on existing connections. */
  serve(service: KafkaService): void {
    const server = new KafkaServer(service, this.#options);
    this.#server = server;
    this.#acceptor.serve((socket, peer) => server.accept(new SocketStream(socket), peer));
  }

  /** Closes all connections immediately, and keeps accepting new ones. */
  disconnect(): void {
    this.#acceptor.destroyConnections();
  }

  /** See `KafkaServer.departed`. */
  async departed(maxMs: number): Promise<void> {
    await this.#server?.departed(maxMs);
  }

  /**
   * Stops accepting connections, responds to pending requests for up to `graceMs`, and then closes the
   * remaining connections.
   */
  async close(graceMs: number): Promise<void> {
    if (!this.#acceptor.isListening) return;
    const server = this.#server;
    server?.stop();
    const closed = this.#acceptor.close();
    const deadline = setTimeout(() => this.#acceptor.destroyConnections(), graceMs);
    if (graceMs <= 0 || server === undefined || server.connectionCount === 0)
      this.#acceptor.destroyConnections();
    else server.drain();
    await closed;
    clearTimeout(deadline);
  }
}
