// The HTTP/2 sessions of a grpc-js server. See README.md.

import type { Http2Server, ServerHttp2Session } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { requireInternal } from './server-call.ts';

/** Calls the listener for each new session. The server must already have its connection injector. */
export function onServerSession(server: Server, listener: (session: ServerHttp2Session) => void): void {
  const { http2Servers } = server as unknown as { readonly http2Servers?: Map<Http2Server, unknown> };
  requireInternal(http2Servers?.size === 1, 'Server.http2Servers');
  for (const each of http2Servers.keys()) each.on('session', listener);
}
