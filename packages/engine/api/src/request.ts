// How a request is declared: one object with its name, the permissions it needs and its handler. `runRequest`
// applies authorization, quotas and metrics in the same way for every protocol.

import type { MemoryAccount } from '@tidemark/async';
import type { AccessRule, PerItemAccessRule } from './access/access-rule.ts';
import type { Caller } from './access/caller.ts';
import type { Cost } from './cost.ts';
import type { ErrorField, FieldOf } from './message-fields.ts';

/** One request as its protocol adapter received it. */
export interface ApiCall {
  readonly caller: Caller;
  /**
   * Pays for all that the node keeps for this call. It is closed when the call has ended and its handler has
   * settled.
   */
  readonly memory: MemoryAccount;
  /** The W3C trace context that the client sent. */
  readonly traceParent: string | undefined;
  /** Identifies the request in the log. */
  readonly requestId: string;
  /** True if the client has disconnected or stopped waiting before the response. */
  readonly isClosed: boolean;
  /** When the client stops waiting, in ms on the monotonic clock. Undefined if it has set no deadline. */
  readonly deadlineMs?: number | undefined;
  /** Calls `listener` once, when the response has been sent or the client has disconnected. */
  onEnd(listener: () => void): void;
  /**
   * Calls `listener` when the client has sent its next request, which waits for this response. Undefined for
   * protocols in which requests do not wait for each other.
   */
  readonly onNextRequest?: (listener: () => void) => void;
  /**
   * Calls `listener` when the client asks to end a long poll early, or at once if the client has already
   * asked. Undefined if the client has no way to ask.
   */
  onEndWait?(listener: () => void): void;
  /** Aborts the call and discards unsent data. Use this when the client does not read its response. */
  reset(): void;
}

/** The fields that a request needs in order to be forwarded. */
export interface ForwardingFields<Request, Response> {
  readonly timeout: FieldOf<Request, number>;
  readonly error: ErrorField<Response>;
  /** The time after which the request counts as lost and is sent again. Default: one second. */
  readonly attemptMs?: number;
}

export const forwardToController = { timeout: 'timeoutMs', error: 'error' } as const;

export interface RequestDefinition<Context, Request, Response> {
  /** The name of the RPC. Also used in metrics and in the log. */
  readonly name: string;
  readonly allow: AccessRule<Request, Response>;
  /** The heap that the handler and its response can take. `cost.ts` has the usual prices. */
  readonly cost: Cost<Request>;
  /**
   * Number of partitions that the request creates or deletes. Counts against the quota
   * `controller_mutation_rate` (KIP-599).
   */
  readonly mutations?: (request: Request, context: Context) => number;
  /**
   * Whether the request only keeps a lock, a membership or a transaction alive. A delay would make the client
   * lose its work, so a limited number of such requests does not wait for `request_percentage`.
   */
  readonly isKeepAlive?: (request: Request) => boolean;
  /**
   * Set this to `forwardToController` if only the active controller can respond. Other nodes then forward the
   * request when the client cannot be redirected to the controller.
   */
  readonly forwarded?: ForwardingFields<Request, Response>;
  /**
   * Throws `MalformedRequest` or `TidemarkError` if the request fails as a whole. Any other error is a bug
   * and ends the process.
   */
  readonly handle: (context: Context, request: Request, call: ApiCall) => Promise<Response> | Response;
}

/**
 * A request that declares `mutations` must have a per-item access rule, because the quota
 * `controller_mutation_rate` uses that rule to return one error per item.
 */
type MutationsHaveItems<Request, Response> =
  | { readonly mutations?: undefined }
  | { readonly allow: PerItemAccessRule<Request, Response> };

/** Declares a request. The types are those of `handle`; everything else is checked against them. */
export const defineRequest = <Context, Request, Response extends object>(
  definition: {
    readonly handle: (context: Context, request: Request, call: ApiCall) => Promise<Response> | Response;
  } & NoInfer<RequestDefinition<Context, Request, Response> & MutationsHaveItems<Request, Response>>,
): RequestDefinition<Context, Request, Response> => definition;
