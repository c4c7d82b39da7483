// Linearizable reads on any node: they see every change that was acknowledged before the request (read index,
// Raft thesis 6.4). Requests with `allow_stale` skip this.

import { type Failure, isFailure, TidemarkError } from '@tidemark/core';
import type { ResponseError } from '@tidemark/messages';
import type { NodeContext } from '../node-context.ts';
import { quorumError } from './quorum/controller-hint.ts';
import type { QuorumContext } from './quorum/quorum-context.ts';
import { requestTimeoutOf } from './request-timeout.ts';

/**
 * Waits until this node's metadata is as recent as the quorum's, unless the request allows stale data.
 * Returns an error if that fails.
 */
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

type SyncContext = Pick<NodeContext, 'config' | 'metadata'>;

/** Waits until the metadata of this node has every change that was acknowledged before. */
export async function catchUp(
  { config, metadata }: SyncContext,
  timeoutMs = config.get('controller.quorum.request.timeout.ms'),
): Promise<Failure | undefined> {
  const barrier = await metadata.readBarrier(timeoutMs);
  return isFailure(barrier) ? barrier : undefined;
}

/**
 * Timeout of `syncMetadata`. It lets a public call outlast a controller election, which the client library
 * achieves with retries.
 */
const PUBLIC_CALL_TIMEOUT_MS = 5_000;

/** Like `catchUp`, for public calls. It throws the error, which is retriable. */
export async function syncMetadata(context: SyncContext): Promise<void> {
  const behind = await catchUp(context, PUBLIC_CALL_TIMEOUT_MS);
  if (behind !== undefined) throw TidemarkError.from(behind);
}
