// ClusterService.DescribeClusterHealth. Only the active controller has the complete view. If no controller is
// known, any node responds with what it knows.

import type { BrokerId } from '@tidemark/core';
import type { DescribeClusterHealthRequestOutput, DescribeClusterHealthResponse } from '@tidemark/messages';
import { collectTieringProblems, type TieringReport } from '@tidemark/tiering';
import { onCluster } from '../../access/access-rule.ts';
import { perClusterPartition } from '../../cost.ts';
import { clusterHealth } from '../../health/cluster-health.ts';
import { MAX_SURVEY_MS } from '../../health/cluster-survey.ts';
import { forwardToController, defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { notControllerError } from '../quorum/controller-hint.ts';
import { isQuorumLeader } from '../quorum/describe-quorum.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { requestTimeoutOf } from '../request-timeout.ts';

export const describeClusterHealth = defineRequest({
  name: 'DescribeClusterHealth',
  cost: perClusterPartition(),
  allow: onCluster('describe'),
  forwarded: { ...forwardToController, attemptMs: MAX_SURVEY_MS + 1_000 },
  async handle(
    context: QuorumContext,
    request: DescribeClusterHealthRequestOutput,
  ): Promise<DescribeClusterHealthResponse> {
    if (!mayRespond(context, request)) return forwardingError(context);
    const [tiering, survey, error] = await Promise.all([
      tieringReports(context),
      context.surveyCluster?.(requestTimeoutOf(request)),
      // The read barrier detects a leader that has lost its majority without noticing. It then has either
      // stepped down or returns the error.
      isQuorumLeader(context) ? waitForReadBarrier(context, request) : undefined,
    ]);
    if (error !== undefined) return { error };
    if (!mayRespond(context, request)) return forwardingError(context);
    const { metadata, config } = context;
    const { self, image, quorum } = metadata;
    const unopened = isQuorumLeader(context) ? metadata.sessions?.offlineReplicas(image) : undefined;
    const damaged = isQuorumLeader(context) ? metadata.sessions?.damagedReplicas(image) : undefined;
    const hanging = context.disk?.hangingNodes;
    const { reasons, notes, reachableBrokerIds, summary } = clusterHealth({
      self,
      image,
      quorum,
      config,
      clocks: metadata.isActive === true ? metadata.sessions?.clocks : undefined,
      unopened,
      damaged,
      repair: metadata.repairStatus,
      hanging,
      tiering,
      ...survey,
    });
    return {
      healthy: reasons.length === 0,
      reasons: reasons.map(({ severity, ...rest }) => ({
        severity: severity === 'critical' ? 'HEALTH_SEVERITY_CRITICAL' : 'HEALTH_SEVERITY_WARNING',
        ...rest,
      })),
      notes: [...notes],
      reachableBrokerIds: [...reachableBrokerIds],
      summary,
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
  return collectTieringProblems({ self, requests, image: () => metadata.image }, storeProblems?.());
}

function mayRespond(context: QuorumContext, { allowStale }: { readonly allowStale: boolean }): boolean {
  return allowStale || isQuorumLeader(context) || context.metadata.quorum.leader === undefined;
}

/**
 * Returns NOT_CONTROLLER without the controller's address, which makes this node forward the request instead
 * of redirecting the client. A redirect would fail if that address is itself the problem, or if the client is
 * behind a proxy.
 */
function forwardingError(context: QuorumContext): DescribeClusterHealthResponse {
  const leaderId = context.metadata.quorum.leader?.nodeId ?? -1;
  return { error: { ...notControllerError(context), controller: { leaderId, host: '', port: 0 } } };
}
