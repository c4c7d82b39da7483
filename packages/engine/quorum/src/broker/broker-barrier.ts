// Waits until all brokers have applied the metadata that is committed now, for changes that must be in force
// when their request returns.
//
// Contract: fenced brokers are not waited for. They lead no partition, and apply the change before they can
// be elected again.

import { fixedBackoff, retry, Sleeper } from '@tidemark/async';
import {
  failure,
  isFailure,
  TidemarkError,
  type BrokerId,
  type Clock,
  type Failure,
  type NodeId,
} from '@tidemark/core';
import type { MetadataNode } from '../metadata-node.ts';
import { requestKinds } from '../peer/leader-requests.ts';

/**
 * How long to wait for all brokers. It is longer than it takes to fence a crashed broker, and shorter than
 * clients wait for a response.
 */
const TIMEOUT_MS = 20_000;
const ATTEMPT_MS = 2_000;
const RETRY_MS = 100;
const EMPTY = new Uint8Array(0);

export function serveBrokerBarriers(metadata: MetadataNode): void {
  metadata.peerRequests.serve(requestKinds.brokerBarrier, async () => {
    const current = await metadata.readBarrier(ATTEMPT_MS);
    if (isFailure(current)) throw TidemarkError.from(current);
    return EMPTY;
  });
}

/**
 * Waits until every unfenced broker has applied the currently committed metadata. Returns REQUEST_TIMED_OUT
 * if a broker has not confirmed that before the timeout, or before the client's `call` is closed.
 */
export async function waitForBrokersToApply(
  {
    self,
    clock,
    metadata,
  }: { readonly self: BrokerId; readonly clock: Clock; readonly metadata: MetadataNode },
  call: { readonly isClosed: boolean },
): Promise<Failure | undefined> {
  const endMs = clock.monotonicMs() + TIMEOUT_MS;
  const confirm = async (id: BrokerId): Promise<{ readonly ok: true } | Failure> => {
    if (id === self) return metadata.readBarrier(ATTEMPT_MS);
    if (metadata.image.broker(id)?.fenced !== false) return { ok: true };
    return metadata.peerRequests.call(id as number as NodeId, requestKinds.brokerBarrier, EMPTY, ATTEMPT_MS);
  };
  const awaitNode = async (id: BrokerId): Promise<Failure | undefined> => {
    const policy = {
      ...fixedBackoff(RETRY_MS),
      timeoutMs: endMs - clock.monotonicMs(),
      isRetriable: () => !call.isClosed,
    };
    const result = await retry(new Sleeper(clock), policy, () => confirm(id));
    if (result.ok) return undefined;
    const message = `the change is stored, but node ${id} has not confirmed it (${result.message}): repeat the request`;
    return failure('REQUEST_TIMED_OUT', message);
  };
  // Wait for this node first, so that the list of brokers in its metadata image is up to date.
  const failed = await awaitNode(self);
  if (failed !== undefined) return failed;
  const others = metadata.image.brokers().filter(({ id }) => id !== self);
  return (await Promise.all(others.map(({ id }) => awaitNode(id)))).find(isFailure);
}
