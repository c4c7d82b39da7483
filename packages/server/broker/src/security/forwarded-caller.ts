// The identity of a client in the calls that a node makes for it. Only other nodes can connect to the PEER
// listener, which receives them.

import type { Caller } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import type { CallHeaders } from '@tidemark/grpc';
import type { AuthInterceptor } from './auth-interceptor.ts';
import { rememberCaller } from './callers.ts';

const HEADER = 'tidemark-caller';

export const callerHeaders = ({ principal, host, clientId }: Caller): CallHeaders => ({
  // gRPC metadata may only contain printable ASCII.
  [HEADER]: [principal, host, clientId].map((each) => Buffer.from(each).toString('base64url')).join('.'),
});

/** Accepts the identity that the calling node has sent. */
export const forwardedCallInterceptor: AuthInterceptor = (_path, call) => {
  const [text] = call.metadata.get(HEADER);
  const parts = typeof text === 'string' ? text.split('.') : [];
  const [principal, host, clientId] = parts.map((each) => Buffer.from(each, 'base64url').toString());
  if (principal === undefined || host === undefined || clientId === undefined) {
    return new TidemarkError('INVALID_REQUEST', 'PEER only accepts calls of other nodes');
  }
  rememberCaller(call, { principal, host, clientId });
  return undefined;
};
