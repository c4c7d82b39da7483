// Registers each connection of a gRPC listener in the node's `ClientConnections` when the connection's first
// call arrives.

import type { ClientConnection, ClientConnections } from '@tidemark/api';
import type { CallMetadata } from '@tidemark/grpc';
import { normalizeIpAddress, type PeerConnection } from '@tidemark/net';

/** The first product of a user-agent header (RFC 9110), such as `grpc-go/1.64.0`. */
const PRODUCT = /^([^\s/]*)\/?(\S*)/;

export class GrpcConnections {
  readonly #connections: ClientConnections;
  readonly #listenerName: string;
  readonly #known = new WeakMap<PeerConnection, ClientConnection>();

  constructor(connections: ClientConnections, listenerName: string) {
    this.#connections = connections;
    this.#listenerName = listenerName;
  }

  /**
   * Returns the `ClientConnection` for `peer` and registers it on first use, with the user agent from the
   * call's `metadata`. Returns undefined if the connection is not registered and has no open socket.
   */
  of(peer: PeerConnection, metadata: CallMetadata): ClientConnection | undefined {
    const { socket, remoteAddress } = peer;
    const known = this.#known.get(peer);
    if (known !== undefined || socket === undefined || socket.destroyed) return known;
    const connection = this.#connections.add({
      protocol: peer.isHttp === true ? 'http' : 'grpc',
      listenerName: this.#listenerName,
      host: normalizeIpAddress(remoteAddress),
      port: socket.remotePort ?? 0,
      destroy: () => void socket.destroy(),
    });
    const [, name = '', version = ''] = PRODUCT.exec(String(metadata.get('user-agent')[0] ?? ''))!;
    connection.setSoftware(name, version);
    this.#known.set(peer, connection);
    socket.once('close', () => this.#connections.remove(connection));
    return connection;
  }
}
