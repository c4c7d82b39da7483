// Lets Node parse HTTP/1 on connections that a gRPC listener has accepted, within that listener's limits.

import {
  createServer,
  STATUS_CODES,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { MAX_TIMER_MS } from '@tidemark/core';
import type { SharedServing } from '@tidemark/grpc';
import type { PeerConnection } from '@tidemark/net';
import { errorReply, HttpError } from '../errors.ts';
import type { Exchange } from './exchange.ts';
import { Http1Connection, MAX_HEADER_BYTES, MAX_HEADER_COUNT } from './http1-connection.ts';

export class Http1Server {
  readonly #shared: SharedServing;
  readonly #server: Server;
  readonly #connections = new Map<Duplex, Http1Connection>();
  #isDraining = false;

  constructor(shared: SharedServing, serve: (exchange: Exchange) => void) {
    const { beginTimeoutMs, maxIdleMs } = shared.limits;
    this.#shared = shared;
    const open = (expectsContinue: boolean) => (request: IncomingMessage, response: ServerResponse) => {
      const exchange = this.#connections.get(request.socket)?.open(request, response, expectsContinue);
      if (exchange !== undefined) serve(exchange);
    };
    // A body has a limit for its progress instead of one for its whole time, and `timeout` covers idleness.
    this.#server = createServer({
      connectionsCheckingInterval: Math.ceil(beginTimeoutMs / 4),
      headersTimeout: beginTimeoutMs,
      keepAliveTimeout: 0,
      maxHeaderSize: MAX_HEADER_BYTES,
      requestTimeout: 0,
      requireHostHeader: false,
    });
    // Node keeps no more headers than this, and one must be left to show that there are too many.
    this.#server.maxHeadersCount = MAX_HEADER_COUNT + 1;
    this.#server
      .on('request', open(false))
      .on('checkContinue', open(true))
      // Node would refuse an unknown expectation itself, outside the accounts and the limit on pipelining.
      .on('checkExpectation', open(false))
      .on('clientError', (error, socket) => this.#reject(error, socket))
      .setTimeout(maxIdleMs >= MAX_TIMER_MS ? 0 : maxIdleMs, (socket: Socket) => {
        if (this.#connections.get(socket)?.waitsForClient !== false) socket.destroy();
      });
    // Node enforces `headersTimeout` only after this event, and this server never listens.
    this.#server.emit('listening');
  }

  accept(socket: Socket, peer: PeerConnection): void {
    const { memory, limits } = this.#shared;
    const connection = new Http1Connection(memory, socket, peer, limits.beginTimeoutMs);
    if (this.#isDraining) socket.destroy();
    if (socket.destroyed) return;
    this.#connections.set(socket, connection);
    socket.once('close', () => this.#connections.delete(socket));
    this.#server.emit('connection', socket);
    socket.resume();
  }

  drain(): void {
    this.#isDraining = true;
    for (const connection of this.#connections.values()) connection.drain();
  }

  close(): void {
    this.#server.close();
  }

  /** Ends a connection on which Node could not read a request. */
  #reject(error: NodeJS.ErrnoException, socket: Duplex): void {
    const failed = unreadableRequest(error, this.#shared.limits.beginTimeoutMs);
    if (failed === undefined || this.#connections.get(socket)?.mayReject !== true) {
      socket.destroy();
      return;
    }
    const { status, body } = errorReply(failed, 'read');
    const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n`;
    socket.end(Buffer.concat([Buffer.from(head), body]), () => socket.destroy());
  }
}

/** Returns undefined if the connection has broken. */
function unreadableRequest({ code = '', message }: NodeJS.ErrnoException, timeoutMs: number) {
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') {
    const text = `the headers did not arrive within ${timeoutMs} ms; check the network`;
    return new HttpError(408, 'REQUEST_TIMED_OUT', text);
  }
  if (code === 'HPE_HEADER_OVERFLOW') {
    const text = `the URL and the headers have more than ${MAX_HEADER_BYTES} bytes; send less, or use the body`;
    return new HttpError(431, 'INVALID_REQUEST', text);
  }
  if (!code.startsWith('HPE_')) return undefined;
  const advice =
    code === 'HPE_INVALID_URL' ? 'percent-encode the URL, as curl --url-query does' : 'correct it';
  return new HttpError(400, 'INVALID_REQUEST', `the request is not valid HTTP/1.1 (${message}); ${advice}`);
}
