// A listener that hands each accepted socket to a callback. It is used for PEER and CONSOLE. See
// `ConnectionAcceptor` for its limits and TLS.

import type { Socket } from 'node:net';
import {
  ConnectionAcceptor,
  type ConnectionAcceptorOptions,
  type PeerConnection,
  type TlsMaterial,
} from '@tidemark/net';

export class SocketListener {
  readonly #acceptor: ConnectionAcceptor;

  constructor(options: ConnectionAcceptorOptions) {
    this.#acceptor = new ConnectionAcceptor(options);
  }

  get connectionCount(): number {
    return this.#acceptor.connectionCount;
  }

  /** Uses these certificates and trusted authorities for new connections. */
  replaceTls(material: TlsMaterial): void {
    this.#acceptor.replaceTls(material);
  }

  /**
   * Binds the port and returns it. Port 0 selects a free one. Rejects with Node's error (`code` is
   * EADDRINUSE, EACCES etc.).
   */
  listen(host: string, port: number): Promise<number> {
    return this.#acceptor.listen(host, port);
  }

  /** Passes on all connections from now on, including connections that have been waiting. */
  serve(onConnection: (socket: Socket, peer: PeerConnection) => void): void {
    this.#acceptor.serve(onConnection);
  }

  /** Stops accepting connections and destroys the open connections. */
  async close(): Promise<void> {
    if (!this.#acceptor.isListening) return;
    const closed = this.#acceptor.close();
    this.#acceptor.destroyConnections();
    await closed;
  }
}
