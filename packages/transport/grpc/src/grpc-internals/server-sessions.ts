// The HTTP/2 sessions and streams of a grpc-js server. See README.md.

import type { Http2Server, IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { requireInternal } from './server-call.ts';

type StreamListener = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void;

/** The server must already have its connection injector. */
function http2ServerOf(server: Server): Http2Server {
  const { http2Servers } = server as unknown as { readonly http2Servers?: Map<Http2Server, unknown> };
  requireInternal(http2Servers?.size === 1, 'Server.http2Servers');
  return http2Servers.keys().next().value!;
}

/**
 * Sets options of Node's HTTP/2 server for which grpc-js has none. Call it before the injector is created.
 */
export function setHttp2Options(server: Server, options: object): void {
  const { commonServerOptions } = server as unknown as { readonly commonServerOptions?: object };
  requireInternal(commonServerOptions !== undefined, 'Server.commonServerOptions');
  Object.assign(commonServerOptions, options);
}

/** Calls the listener for each new session. */
export function onServerSession(server: Server, listener: (session: ServerHttp2Session) => void): void {
  http2ServerOf(server).on('session', listener);
}

/**
 * Keeps grpc-js from seeing new streams. Returns the function that builds the call of a stream, and that runs
 * the server's interceptors before it returns.
 */
export function takeOverStreams(server: Server): StreamListener {
  const http2Server = http2ServerOf(server);
  const listeners = http2Server.listeners('stream') as StreamListener[];
  requireInternal(listeners.length === 1, "one listener for the event 'stream'");
  http2Server.removeAllListeners('stream');
  return listeners[0]!;
}
