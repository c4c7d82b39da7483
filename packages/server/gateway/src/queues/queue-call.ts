// What all unary calls of QueueService have in common. They check no permissions: the brokers authorize each request of the caller's client.

import type { ApiCall } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import { errorDetailFromThrown, type ResponseError } from '@tidemark/messages';
import { shuttingDownError } from '../caller-connection.ts';
import type { QueueServiceContext } from './queue-gateway.ts';

/** The memory of a pending call, without its jobs. */
export const CALL_BYTES = 4 * 1024;

/** Reserves `bytes` until `respond` has ended and the caller has taken the response. An expected error becomes the response. */
export async function respondWithin<Response>(
  context: QueueServiceContext,
  call: ApiCall,
  bytes: number,
  respond: () => Promise<Response>,
): Promise<Response | { readonly error: ResponseError }> {
  let release: (() => void) | undefined;
  try {
    release = context.streamMemory.admit(call.caller, bytes, 'write');
    return await respond();
  } catch (thrown) {
    return { error: expectedError(context, thrown) };
  } finally {
    if (release !== undefined) call.onEnd(release);
  }
}

/** Throws anything else again, because it is a bug. During a shutdown, the caller must not be told that a client is closed, but to try again. */
export function expectedError({ queueGateway }: QueueServiceContext, thrown: unknown): ResponseError {
  if (!(thrown instanceof TidemarkError)) throw thrown;
  return errorDetailFromThrown(queueGateway.isClosed ? shuttingDownError() : thrown);
}
