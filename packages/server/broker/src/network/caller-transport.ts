// How a client in this process reaches the cluster with the identity of a caller: this node directly, and the
// others through their PEER listeners.

import type { Caller } from '@tidemark/api';
import type { CallStream, Connection, Transport } from '@tidemark/client/internal';
import { clusterService, type CallDefinition, type CallOptions } from '@tidemark/grpc';
import { LocalConnection, type LocalNode } from './local-connection.ts';

export function callerTransport(
  node: LocalNode,
  { principal, host, clientId }: Caller,
  peers: Transport,
): Transport {
  // The handler of the public call counts the traffic of the caller's connection, which the client may outlive.
  const caller = { principal, host, clientId };
  return (address) => {
    const local = new LocalConnection(node, caller);
    return address === node.address ? local : new LocallyWatchingConnection(peers(address), local);
  };
}

/**
 * A connection to another node whose metadata watches stay in this process. This node replays the same metadata,
 * so a change need not cross the network once more for each of its clients.
 */
class LocallyWatchingConnection implements Connection {
  readonly address: string;
  readonly isMonitored = true;
  readonly #peer: Connection;
  readonly #local: Connection;

  constructor(peer: Connection, local: Connection) {
    this.address = peer.address;
    this.#peer = peer;
    this.#local = local;
  }

  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): Promise<Response> {
    return this.#peer.unary(method, request, options);
  }

  stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    return (method.path === clusterService.WatchMetadata.path ? this.#local : this.#peer).stream(method);
  }

  close(): void {
    this.#peer.close();
    this.#local.close();
  }
}
