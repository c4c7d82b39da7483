// Runs an authentication check (the security gate) before every RPC of a listener. The check wraps the
// services when they are registered, so that no handler can bypass it.

import type { ServerDuplexStream, StatusObject, UntypedHandleCall } from '@grpc/grpc-js';
import type { TidemarkError } from '@tidemark/core';
import { directCallOf, errorStatus, type ServiceRegistration, type UnaryServerCall } from '@tidemark/grpc';

/** The common properties of all four gRPC call types. */
export type AnyServerCall = Pick<UnaryServerCall, 'metadata'> & object;

/** Returns undefined if the call may proceed. `path` is `/package.Service/Method`. */
export type AuthInterceptor = (
  path: string,
  call: AnyServerCall,
  isStream: boolean,
) => TidemarkError | undefined | Promise<TidemarkError | undefined>;

type Callback = (status: StatusObject) => void;
type Proceed = (error: TidemarkError | undefined) => void;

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
    const proceed: Proceed = (error) => {
      if (error === undefined) inner(call, callback);
      else if (callback !== undefined) callback(errorStatus(error));
      else (call as ServerDuplexStream<unknown, unknown>).emit('error', errorStatus(error));
    };
    const decision = interceptor(path, call, callback === undefined);
    if (decision instanceof Promise) proceedLater(call, decision, proceed);
    else proceed(decision);
  };
  return outer as UntypedHandleCall;
}

/**
 * Holds a call until its authentication has been decided. Because the client is not authenticated yet, the
 * request stays encoded, and is dropped as soon as the call is
 * cancelled.
 */
function proceedLater(
  call: AnyServerCall,
  decision: Promise<TidemarkError | undefined>,
  proceed: Proceed,
): void {
  const waiting = call as UnaryServerCall;
  const { requests } = directCallOf(call);
  const dropRequest = (): void => {
    waiting.request = undefined;
  };
  waiting.once('cancelled', dropRequest);
  // Thousands of calls can wait for the same password, and must not start together.
  void decision.then((error) =>
    requests.takeTurn(() => {
      waiting.off('cancelled', dropRequest);
      if (!waiting.cancelled) proceed(error);
    }),
  );
}
