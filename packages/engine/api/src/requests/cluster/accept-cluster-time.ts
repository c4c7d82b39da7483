// ClusterService.AcceptClusterTime: lets the time that a jump of the clocks has skipped count for deletions.

import { isFailure } from '@tidemark/core';
import type { AcceptClusterTimeRequestOutput, AcceptClusterTimeResponse } from '@tidemark/messages';
import { MAX_CLOCK_WAIT_MS } from '@tidemark/node';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, forwardToController } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { notControllerError, quorumError } from '../quorum/controller-hint.ts';

export const acceptClusterTime = defineRequest({
  name: 'AcceptClusterTime',
  cost: perEntry,
  allow: onCluster('alter'),
  forwarded: { ...forwardToController, attemptMs: MAX_CLOCK_WAIT_MS + 1_000 },
  async handle(
    context: NodeContext,
    { timeoutMs }: AcceptClusterTimeRequestOutput,
  ): Promise<AcceptClusterTimeResponse> {
    const { metadata, clocks, clock } = context;
    // The barrier detects a controller that was replaced without noticing it.
    const error = metadata.isActive
      ? await waitForReadBarrier(context, { allowStale: false, timeoutMs })
      : undefined;
    if (error !== undefined) return { error };
    if (!metadata.isActive) return { error: notControllerError(context) };
    const skippedMs = await clocks.acceptTime();
    if (isFailure(skippedMs)) return { error: quorumError(context, skippedMs) };
    return { skippedMs, clusterTimeMs: Math.floor(clock.wallMs()) };
  },
});
