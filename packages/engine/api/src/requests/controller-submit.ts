// Submits a command to the active controller, then waits until this node's metadata includes the change. The
// next request to this node must not see older metadata.

import type { ControllerCommand, ResponseTo } from '@tidemark/controller';
import { type Failure, isFailure, type TopicId } from '@tidemark/core';
import type { NodeContext } from '../node-context.ts';
import type { ApiCall } from '../request.ts';
import type { QuorumContext } from './quorum/quorum-context.ts';
import { requestTimeoutOf } from './request-timeout.ts';

/** The command is not sent after the deadline of `call`, and is not repeated once the client has left. */
export async function submitToController<C extends ControllerCommand>(
  context: Pick<QuorumContext, 'clock' | 'metadata'>,
  call: Pick<ApiCall, 'deadlineMs' | 'isClosed'>,
  command: C,
  timeoutMs: number,
): Promise<ResponseTo<C> | Failure> {
  const { metadata, clock } = context;
  const limitMs = requestTimeoutOf({ timeoutMs });
  const startedMs = clock.monotonicMs();
  const response = await metadata.submit(command, limitMs, call);
  if (isFailure(response) || metadata.isActive === true) return response;
  // The change is committed. The response is therefore a success even if this node's metadata is late.
  await metadata.readBarrier(Math.max(1, limitMs - (clock.monotonicMs() - startedMs)));
  return response;
}

/** Completes a change whose first step is stored. The command gets one attempt even after the deadline. */
export function submitFollowUp<C extends ControllerCommand>(
  context: Pick<QuorumContext, 'clock' | 'metadata'>,
  call: ApiCall,
  command: C,
): Promise<ResponseTo<C> | Failure> {
  const withoutDeadline = {
    get isClosed() {
      return call.isClosed;
    },
  };
  return submitToController(context, withoutDeadline, command, 0);
}

/** Resolves when this broker has opened its replicas of the topics. */
export async function waitForLocalReplicas(context: NodeContext, topics: readonly TopicId[]): Promise<void> {
  const { replicas } = context;
  if (replicas !== undefined) await Promise.all(Array.from(new Set(topics), (id) => replicas.whenHosted(id)));
}
