// What the calls of the public AdminService have in common. Each one translates to internal requests, which
// apply the caller's ACLs and quotas, and contain all rules.

import { withTimeout } from '@tidemark/async';
import { TidemarkError, type Clock, type ErrorName, type Failure } from '@tidemark/core';
import type { ErrorDetail } from '@tidemark/messages';
import { checkedByHandler } from '../access/access-rule.ts';
import { perEntry, type Cost } from '../cost.ts';
import type { ApiCall, RequestDefinition } from '../request.ts';
import { timeLeftMs } from './call-deadline.ts';

/** Timeout of an admin call, unless the caller has set an earlier deadline. */
const MAX_CALL_MS = 30_000;

/**
 * Declares a call of the public AdminService. `handle` receives the timeout for its internal requests. If it
 * does not finish before the call's deadline, the call fails with REQUEST_TIMED_OUT. The internal requests
 * pay for their own responses while they run.
 */
export function defineAdminCall<Context extends { readonly clock: Clock }, Request, Response extends object>(
  name: string,
  handle: (context: Context, request: Request, call: ApiCall, timeoutMs: number) => Promise<Response>,
  cost: Cost<Request> = perEntry,
): RequestDefinition<Context, Request, Response> {
  return {
    name,
    allow: checkedByHandler,
    cost,
    async handle(context, request, call) {
      const timeoutMs = timeLeftMs(context.clock, call, MAX_CALL_MS);
      // The internal requests get a shorter timeout than the call, so that the client receives their specific
      // error instead of the generic timeout below.
      const work = () => handle(context, request, call, Math.ceil(0.9 * timeoutMs));
      const response = call.isClosed
        ? undefined
        : await withTimeout(context.clock, timeoutMs, work, () => undefined);
      if (response !== undefined) return response;
      const text = `${name} has not ended within ${timeoutMs} ms, and a change may still take effect; check "tidemark cluster health", and try again`;
      throw new TidemarkError('REQUEST_TIMED_OUT', text);
    },
  };
}

/** Returns an internal response or one of its results, or throws its error. */
export function orThrow<Result extends { readonly error?: ErrorDetail | null }>(result: Result): Result {
  const { error } = result;
  if (error != null) throw new TidemarkError(error.name as ErrorName, error.message);
  return result;
}

export function throwIfFailed(failed: Failure | undefined): void {
  if (failed !== undefined) throw TidemarkError.from(failed);
}

/**
 * Throws INVALID_REQUEST if `name` is empty, because internal requests can interpret an empty name as all
 * resources.
 */
export function requireName(field: string, name: string): void {
  if (name === '') throw new TidemarkError('INVALID_REQUEST', `${field} is empty; set it to a name`);
}
