// ClusterService.DescribeClusterHealth. Only the active controller has the complete view. If no controller is known, any node responds with
// what it knows.

import type { BrokerId } from '@tidemark/core';
import type { DescribeClusterHealthRequestOutput, DescribeClusterHealthResponse } from '@tidemark/messages';
import { collectTieringProblems, type TieringReport } from '@tidemark/tiering';
import { onCluster } from '../../access/access-rule.ts';
import { findRefusingBrokers } from '../../memory/refusing-brokers.ts';
import { forwardToController, defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { notControllerError } from '../quorum/controller-hint.ts';
import { isQuorumLeader } from '../quorum/describe-quorum.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { healthReasons } from './cluster-health.ts';

export const describeClusterHealth = defineRequest({
  name: 'DescribeClusterHealth',
  allow: onCluster('describe'),
  forwarded: forwardToController,
  async handle(
    context: QuorumContext,
    request: DescribeClusterHealthRequestOutput,
  ): Promise<DescribeClusterHealthResponse> {
    if (!mayRespond(context, request)) return { error: notControllerError(context) };
    const [tiering, refusing] = await Promise.all([tieringReports(context), findRefusingBrokers(context)]);
    // The read barrier detects a leader that has lost its majority without noticing. It then has either stepped down or returns the error.
    if (isQuorumLeader(context)) {
      const error = await waitForReadBarrier(context, request);
      if (error !== undefined) return { error };
      if (!mayRespond(context, request)) return { error: notControllerError(context) };
    }
    const { metadata, config } = context;
    const { self, image, quorum } = metadata;
    const unopened = isQuorumLeader(context) ? metadata.sessions?.offlineReplicas(image) : undefined;
    const damaged = isQuorumLeader(context) ? metadata.sessions?.damagedReplicas(image) : undefined;
    const hanging = context.disk?.hangingNodes;
    const reasons = healthReasons({
      self,
      image,
      quorum,
      config,
      unopened,
      damaged,
      hanging,
      tiering,
      refusing,
    });
    return {
      healthy: reasons.length === 0,
      reasons: reasons.map(({ severity, ...rest }) => ({
        severity: severity === 'critical' ? 'HEALTH_SEVERITY_CRITICAL' : 'HEALTH_SEVERITY_WARNING',
        ...rest,
      })),
      complete: isQuorumLeader(context),
      nodeId: self.nodeId,
      controllerId: quorum.leader?.nodeId ?? -1,
      metadataOffset: image.offset,
    };
  },
});

async function tieringReports({
  config,
  metadata,
  storeProblems,
}: QuorumContext): Promise<readonly TieringReport[]> {
  const requests = metadata.peerRequests;
  const hasStore = metadata.image.usesObjectStore || config.get('remote.log.storage.url') !== '';
  if (requests === undefined || !hasStore) return [];
  const self = metadata.self.nodeId as number as BrokerId;
  return collectTieringProblems({ self, requests, image: () => metadata.image }, storeProblems?.() ?? []);
}

function mayRespond(context: QuorumContext, { allowStale }: { readonly allowStale: boolean }): boolean {
  return allowStale || isQuorumLeader(context) || context.metadata.quorum.leader === undefined;
}
