// The identity of a client in the calls that a node makes for it. Only other nodes can connect to the PEER
// listener, which receives them.

import type { IncomingHttpHeaders } from 'node:http2';
import { ANONYMOUS_CALLER, flowOf, type Caller } from '@tidemark/api';
import type { Flow } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import type { CallHeaders } from '@tidemark/grpc';
import type { AuthInterceptor } from './auth-interceptor.ts';
import { rememberCaller } from './callers.ts';

const HEADER = 'tidemark-caller';

export const callerHeaders = ({ principal, host, clientId }: Caller): CallHeaders => ({
  // gRPC metadata may only contain printable ASCII.
  [HEADER]: [principal, host, clientId].map((each) => Buffer.from(each).toString('base64url')).join('.'),
});

function decodeCaller(text: unknown): Caller | undefined {
  const parts = typeof text === 'string' ? text.split('.') : [];
  const [principal, host, clientId] = parts.map((each) => Buffer.from(each, 'base64url').toString());
  if (principal === undefined || host === undefined || clientId === undefined) return undefined;
  return { principal, host, clientId };
}

/** A forwarded call waits in the queue of the client for which it is made. */
export const forwardedFlow = (headers: IncomingHttpHeaders): Flow =>
  flowOf(decodeCaller(headers[HEADER]) ?? ANONYMOUS_CALLER);

/** Accepts the identity that the calling node has sent. */
export const forwardedCallInterceptor: AuthInterceptor = (_path, call) => {
  const caller = decodeCaller(call.metadata.get(HEADER)[0]);
  if (caller === undefined)
    return new TidemarkError('INVALID_REQUEST', 'PEER only accepts calls of other nodes');
  rememberCaller(call, caller);
  return undefined;
};
