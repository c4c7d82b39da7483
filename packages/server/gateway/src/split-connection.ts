// A connection to another node that redirects the methods in `localPaths` to this node. All nodes replay the
// same metadata, so the in-process clients can get metadata without crossing the network.

import type { CallStream, Connection } from '@tidemark/client/internal';
import type { CallDefinition, CallOptions } from '@tidemark/grpc';

export class SplitConnection implements Connection {
  readonly address: string;
  readonly isMonitored = true;
  readonly #peer: Connection;
  readonly #local: Connection;
  readonly #localPaths: ReadonlySet<string>;

  constructor(peer: Connection, local: Connection, localPaths: ReadonlySet<string>) {
    this.address = peer.address;
    this.#peer = peer;
    this.#local = local;
    this.#localPaths = localPaths;
  }

  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): Promise<Response> {
    return this.#route(method.path).unary(method, request, options);
  }

  stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    return this.#route(method.path).stream(method);
  }

  close(): void {
    this.#peer.close();
    this.#local.close();
  }

  #route(path: string): Connection {
    return this.#localPaths.has(path) ? this.#local : this.#peer;
  }
}
