// An exchange on a stream of the HTTP/2 session that grpc-js owns.

import type { OutgoingHttpHeaders } from 'node:http';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Readable } from 'node:stream';
import type { CallMemory } from '@tidemark/grpc';
import type { PeerConnection } from '@tidemark/net';
import type { Exchange, ExchangeListener } from './exchange.ts';

const ignore = (): void => undefined;

export class Http2Exchange implements Exchange {
  readonly method;
  readonly target;
  readonly host;
  readonly headers;
  readonly connection;
  readonly session;
  readonly memory;
  /** Unlike a gRPC call, a request is parsed and its body is read before it can be refused. */
  readonly responsePart = 1 / 10;
  readonly #stream: ServerHttp2Stream;
  readonly #callMemory: CallMemory;
  readonly #lingerMs: number;

  /** A client that is still sending `lingerMs` after the response gets a reset. */
  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    connection: PeerConnection,
    memory: CallMemory,
    lingerMs: number,
  ) {
    this.method = headers[':method'] ?? '';
    this.target = headers[':path'] ?? '';
    this.host = headers[':authority'] ?? headers.host;
    this.headers = headers;
    this.connection = connection;
    this.session = stream.session!;
    this.memory = memory.account;
    // A stream that the client resets emits an error, which needs a listener.
    this.#stream = stream.on('error', ignore);
    this.#callMemory = memory;
    this.#lingerMs = lingerMs;
  }

  get isClosed(): boolean {
    return this.#stream.closed || this.#stream.destroyed;
  }

  listen(listener: ExchangeListener): void {
    this.#callMemory.abandon = (error) => listener.onShortage(error);
    this.#stream.on('close', () => listener.onClose());
  }

  openBody(): Readable {
    if (this.headers.expect?.toLowerCase() === '100-continue' && !this.isClosed)
      this.#stream.additionalHeaders({ ':status': 100 });
    return this.#stream;
  }

  discardBody(): void {
    this.#stream.resume();
  }

  whenNext(start: () => void): void {
    start();
  }

  writeHead(status: number, headers: OutgoingHttpHeaders): void {
    this.#stream.respond({ ':status': status, ...headers });
  }

  write(bytes: Buffer, written: () => void): void {
    this.#stream.write(bytes, (error) => error || written());
  }

  end(bytes?: Buffer): void {
    const stream = this.#stream;
    // Node ends a response that can have no body, such as that to HEAD, with its headers.
    if (!stream.writableEnded) stream.end(bytes);
    if (stream.readableEnded) return;
    const linger = setTimeout(() => this.abort(), this.#lingerMs).unref();
    const stop = (): void => clearTimeout(linger);
    stream.on('end', stop).on('close', stop).resume();
  }

  abort(): void {
    // `close` would end the response first, so that it would look complete.
    this.#stream.destroy(new Error('the response was aborted'));
  }
}
