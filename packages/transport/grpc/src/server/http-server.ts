// The contract between a gRPC listener and the server of the HTTP API, which shares its port, gate, memory
// and handlers.

import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import type { NodeMemory } from '@tidemark/async';
import type { PeerConnection } from '@tidemark/net';
import type { RegisteredMethod } from './adapted-call.ts';
import type { CallGate } from './call-gate.ts';
import type { CallMemory } from './connection-memory.ts';

export interface HttpServer {
  /** Serves a connection that speaks HTTP/1. The server charges the connection itself. */
  accept(socket: Socket, connection: PeerConnection): void;
  /** Serves an HTTP/2 stream that is not a gRPC call. `memory` has paid for the bare stream. */
  serveStream(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    connection: PeerConnection,
    memory: CallMemory,
  ): void;
  /** Closes each HTTP/1 connection as soon as it has no request. */
  drain(): void;
  /** Ends the server's timers. The listener closes the connections. */
  close(): void;
}

/** What the HTTP server shares with the gRPC calls of its listener. */
export interface SharedServing {
  readonly gate: CallGate;
  readonly memory: NodeMemory;
  /** `CallLimits` describes these. */
  readonly limits: {
    readonly maxRequestBytes: number;
    readonly beginTimeoutMs: number;
    readonly maxIdleMs: number;
  };
  /** The RPCs of `tidemark.v1` that this node serves, by `/package.Service/Method`. */
  readonly methods: ReadonlyMap<string, RegisteredMethod>;
}

const DISABLED = `${JSON.stringify({
  code: 'unimplemented',
  name: 'INVALID_REQUEST',
  message: 'this port serves only gRPC, because client.http.enable is false',
  next: 'Use a gRPC client, or set client.http.enable=true on the brokers.',
})}\n`;

/** Tells HTTP clients how to enable the API. It reads no request, and closes HTTP/1 connections. */
export const disabledHttpServer: HttpServer = {
  accept(socket) {
    const head = `HTTP/1.1 415 Unsupported Media Type\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: ${DISABLED.length}`;
    socket.end(`${head}\r\n\r\n${DISABLED}`, () => socket.destroy());
  },
  serveStream(stream) {
    stream.on('error', () => undefined);
    if (stream.closed || stream.destroyed) return;
    stream.respond({ ':status': 415, 'content-type': 'application/json' });
    // The response to a HEAD request has already ended.
    if (!stream.writableEnded) stream.end(DISABLED);
  },
  drain: () => undefined,
  close: () => undefined,
};
