// Linearizable reads on any node: they see every change that was acknowledged before the request (read index, Raft thesis 6.4). Requests
// with `allow_stale` skip this.

import { type Failure, isFailure } from '@tidemark/core';
import type { ResponseError } from '@tidemark/messages';
import { quorumError } from './quorum/controller-hint.ts';
import type { QuorumContext } from './quorum/quorum-context.ts';
import { requestTimeoutOf } from './request-timeout.ts';

/** Waits until this node's metadata is as recent as the quorum's, unless the request allows stale data. Returns an error if that fails. */
export async function waitForReadBarrier(
  context: QuorumContext,
  request: { readonly allowStale: boolean; readonly timeoutMs: number },
): Promise<ResponseError | undefined> {
  if (request.allowStale) return undefined;
  const barrier: { readonly ok: true } | Failure = await context.metadata.readBarrier(
    requestTimeoutOf(request),
  );
  return isFailure(barrier) ? quorumError(context, barrier) : undefined;
}
