// Runs a gate before every RPC of a listener. The gate wraps the services when they are registered, so that no handler can bypass it.

import type { ServerDuplexStream, ServerUnaryCall, status, UntypedHandleCall } from '@grpc/grpc-js';
import type { ServiceRegistration } from '@tidemark/grpc';

/** The common properties of all four gRPC call types. */
export type AnyServerCall = Pick<ServerUnaryCall<unknown, unknown>, 'getPeer' | 'metadata'> & object;

export interface CallRejection {
  readonly code: status;
  readonly details: string;
}

/** Returns undefined if the call may proceed. `path` is `/package.Service/Method`. */
export type AuthInterceptor = (
  path: string,
  call: AnyServerCall,
  isStream: boolean,
) => CallRejection | undefined | Promise<CallRejection | undefined>;

type Callback = (error: CallRejection) => void;

export function withAuthInterceptor(
  services: readonly ServiceRegistration[],
  interceptor: AuthInterceptor,
): readonly ServiceRegistration[] {
  return services.map(([definition, implementation]) => {
    const intercepted = Object.fromEntries(
      Object.entries(definition).map(([name, method]) => {
        const handler = implementation[name] ?? implementation[method.originalName ?? ''];
        if (handler === undefined) throw new RangeError(`${method.path} has no handler`);
        return [name, interceptHandler(method.path, handler, interceptor)];
      }),
    );
    return [definition, intercepted];
  });
}

function interceptHandler(
  path: string,
  handler: UntypedHandleCall,
  interceptor: AuthInterceptor,
): UntypedHandleCall {
  const inner = handler as (call: AnyServerCall, callback?: Callback) => void;
  const outer = (call: AnyServerCall, callback?: Callback): void => {
    const proceed = (error: CallRejection | undefined): void => {
      if (error === undefined) inner(call, callback);
      else if (callback !== undefined) callback(error);
      else (call as ServerDuplexStream<unknown, unknown>).emit('error', error);
    };
    const decision = interceptor(path, call, callback === undefined);
    if (decision instanceof Promise) void decision.then(proceed);
    else proceed(decision);
  };
  return outer as UntypedHandleCall;
}
