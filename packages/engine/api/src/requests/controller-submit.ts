// Submits a command to the active controller, then waits until this node's metadata includes the change. The
// next request to this node must not see older metadata.

import type { ControllerCommand, ResponseTo } from '@tidemark/controller';
import { type Failure, isFailure, type TopicId } from '@tidemark/core';
import type { NodeContext } from '../node-context.ts';
import type { ApiCall } from '../request.ts';
import { requestTimeoutOf } from './request-timeout.ts';

export async function submitToController<C extends ControllerCommand>(
  context: NodeContext,
  call: ApiCall,
  command: C,
  timeoutMs: number,
): Promise<ResponseTo<C> | Failure> {
  const { metadata, clock } = context;
  const limitMs = requestTimeoutOf({ timeoutMs });
  const startedMs = clock.monotonicMs();
  const response = await metadata.submit(command, limitMs, call);
  if (isFailure(response) || metadata.isActive) return response;
  // The change is committed. The response is therefore a success even if this node's metadata is late.
  await metadata.readBarrier(Math.max(1, limitMs - (clock.monotonicMs() - startedMs)));
  return response;
}

/**
 * Returns one result for each requested item, in request order: the item's own validation failure, the
 * failure of the whole command, or the controller's result.
 */
export function resultsInRequestOrder<R>(
  requested: readonly object[],
  response: { readonly results: readonly R[] } | Failure,
): readonly (R | Failure)[] {
  let next = 0;
  return requested.map((each) =>
    isFailure(each) ? each : isFailure(response) ? response : response.results[next++]!,
  );
}

/** Resolves when this broker has opened its replicas of the topics. */
export async function waitForLocalReplicas(context: NodeContext, topics: readonly TopicId[]): Promise<void> {
  const { replicas } = context;
  if (replicas !== undefined) await Promise.all(topics.map((id) => replicas.whenHosted(id)));
}
