// Submits a command to the active controller, then waits until this node's metadata includes the change. The
// next request to this node must not see older metadata.

import type { ControllerCommand, ResponseTo } from '@tidemark/controller';
import { type Failure, isFailure, type TopicId } from '@tidemark/core';
import type { NodeContext } from '../node-context.ts';
import type { ApiCall } from '../request.ts';
import type { QuorumContext } from './quorum/quorum-context.ts';
import { requestTimeoutOf } from './request-timeout.ts';

/** This timeout is short, because a late attempt could undo what the client has requested since. */
const FOLLOW_UP_MS = 2_000;

/** The command is not sent after `call` has ended or its deadline has passed. */
export async function submitToController<C extends ControllerCommand>(
  context: Pick<QuorumContext, 'clock' | 'metadata'>,
  call: ApiCall | undefined,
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

/** Completes a change whose first step is stored. The command is sent even if the client has left. */
export function submitFollowUp<C extends ControllerCommand>(
  context: Pick<QuorumContext, 'clock' | 'metadata'>,
  command: C,
): Promise<ResponseTo<C> | Failure> {
  return submitToController(context, undefined, command, FOLLOW_UP_MS);
}

/** Resolves when this broker has opened its replicas of the topics. */
export async function waitForLocalReplicas(context: NodeContext, topics: readonly TopicId[]): Promise<void> {
  const { replicas } = context;
  if (replicas !== undefined) await Promise.all(Array.from(new Set(topics), (id) => replicas.whenHosted(id)));
}
