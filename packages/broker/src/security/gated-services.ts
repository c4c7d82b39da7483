// Runs a gate before every RPC of a listener. The gate wraps the services when they are registered, so that no handler can bypass it.

import type { ServerDuplexStream, ServerUnaryCall, status, UntypedHandleCall } from '@grpc/grpc-js';
import type { ServiceRegistration } from '@tidemark/grpc';

/** The common properties of all four gRPC call types. */
export type AnyCall = Pick<ServerUnaryCall<unknown, unknown>, 'getPeer' | 'metadata'> & object;

export interface Refusal {
  readonly code: status;
  readonly details: string;
}

/** Returns undefined if the call may proceed. `path` is `/package.Service/Method`. */
export type Gate = (
  path: string,
  call: AnyCall,
  isStream: boolean,
) => Refusal | undefined | Promise<Refusal | undefined>;

type Callback = (error: Refusal) => void;

export function gatedServices(
  services: readonly ServiceRegistration[],
  gate: Gate,
): readonly ServiceRegistration[] {
  return services.map(([definition, implementation]) => {
    const gated = Object.fromEntries(
      Object.entries(definition).map(([name, method]) => {
        const handler = implementation[name] ?? implementation[method.originalName ?? ''];
        if (handler === undefined) throw new RangeError(`${method.path} has no handler`);
        return [name, gatedHandler(method.path, handler, gate)];
      }),
    );
    return [definition, gated];
  });
}

function gatedHandler(path: string, handler: UntypedHandleCall, gate: Gate): UntypedHandleCall {
  const inner = handler as (call: AnyCall, callback?: Callback) => void;
  const outer = (call: AnyCall, callback?: Callback): void => {
    const proceed = (refusal: Refusal | undefined): void => {
      if (refusal === undefined) inner(call, callback);
      else if (callback !== undefined) callback(refusal);
      else (call as ServerDuplexStream<unknown, unknown>).emit('error', refusal);
    };
    const decision = gate(path, call, callback === undefined);
    if (decision instanceof Promise) void decision.then(proceed);
    else proceed(decision);
  };
  return outer as UntypedHandleCall;
}
