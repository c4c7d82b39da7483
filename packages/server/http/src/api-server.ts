// The HTTP API of one client listener, over HTTP/1.1 and HTTP/2.

import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import type { CallMemory, HttpServer, SharedServing } from '@tidemark/grpc';
import type { PeerConnection } from '@tidemark/net';
import { OriginPolicy, type OriginOptions } from './origin-policy.ts';
import { ServedRequest, type ServingContext } from './served-request.ts';
import { Http1Server } from './transport/http1-server.ts';
import { Http2Exchange } from './transport/http2-exchange.ts';

export interface ApiServerOptions extends OriginOptions {
  /** Reports a bug in this package. The request gets status 500. */
  readonly onBug: (cause: unknown) => void;
}

export class ApiServer implements HttpServer {
  readonly #context: ServingContext;
  readonly #http1: Http1Server;

  constructor(shared: SharedServing, options: ApiServerOptions) {
    this.#context = { ...shared, origins: new OriginPolicy(options), onBug: options.onBug };
    this.#http1 = new Http1Server(shared, (exchange) => ServedRequest.serve(this.#context, exchange));
  }

  accept(socket: Socket, connection: PeerConnection): void {
    this.#http1.accept(socket, connection);
  }

  serveStream(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    connection: PeerConnection,
    memory: CallMemory,
  ): void {
    const lingerMs = this.#context.limits.beginTimeoutMs;
    ServedRequest.serve(this.#context, new Http2Exchange(stream, headers, connection, memory, lingerMs));
  }

  drain(): void {
    this.#http1.drain();
  }

  close(): void {
    this.#http1.close();
  }
}
