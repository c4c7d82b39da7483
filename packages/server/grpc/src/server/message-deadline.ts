// A deadline for receiving the complete request of a call with a single request message. grpc-js waits for the message and its end without
// a limit. A client that sends one byte at a time, or never ends the stream, could hold a stream and its memory indefinitely. Client
// streams are not affected.

import { ServerInterceptingCall, ServerListenerBuilder, status, type ServerInterceptor } from '@grpc/grpc-js';
import { withoutWrapper } from '../grpc-internals/server-call.ts';

export function messageDeadlineInterceptor(timeoutMs: number): ServerInterceptor {
  return (method, call) => {
    if (method.requestStream) return withoutWrapper(call);
    let deadline: NodeJS.Timeout | undefined;
    const came = (): void => clearTimeout(deadline);
    const listener = new ServerListenerBuilder()
      .withOnReceiveHalfClose((next) => {
        came();
        next();
      })
      .withOnCancel(came)
      .build();
    return new ServerInterceptingCall(call, {
      start: (next) => {
        deadline = setTimeout(() => {
          call.sendStatus({
            code: status.DEADLINE_EXCEEDED,
            details: `the request did not arrive within ${timeoutMs} ms`,
          });
        }, timeoutMs);
        next(listener);
      },
    });
  };
}
