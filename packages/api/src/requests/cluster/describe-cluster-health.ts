// ClusterService.DescribeClusterHealth. Only the active controller has the complete view. If no controller is known, any node responds with
// what it knows.

import type { DescribeClusterHealthRequestOutput, DescribeClusterHealthResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { toActiveController, defineRequest } from '../../request.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { healthReasons } from './cluster-health.ts';
import { notController } from '../quorum/controller-hint.ts';
import { leads } from '../quorum/describe-quorum.ts';
import { whenCurrent } from '../linearizable.ts';

export const describeClusterHealth = defineRequest({
  name: 'DescribeClusterHealth',
  allow: onCluster('describe'),
  forwarded: toActiveController,
  async handle(
    context: QuorumContext,
    request: DescribeClusterHealthRequestOutput,
  ): Promise<DescribeClusterHealthResponse> {
    if (!mayAnswer(context, request)) return { error: notController(context) };
    // The read barrier detects a leader that has lost its majority without noticing. It then has either stepped down or returns the error.
    if (leads(context)) {
      const error = await whenCurrent(context, request);
      if (error !== undefined) return { error };
      if (!mayAnswer(context, request)) return { error: notController(context) };
    }
    const { metadata, config } = context;
    const { self, image, quorum } = metadata;
    const unopened = leads(context) ? metadata.sessions?.offlineReplicas(image) : undefined;
    const damaged = leads(context) ? metadata.sessions?.damagedReplicas(image) : undefined;
    const hanging = context.disk?.hangingNodes;
    const reasons = healthReasons({ self, image, quorum, config, unopened, damaged, hanging });
    return {
      healthy: reasons.length === 0,
      reasons: reasons.map(({ severity, ...rest }) => ({
        severity: severity === 'critical' ? 'HEALTH_SEVERITY_CRITICAL' : 'HEALTH_SEVERITY_WARNING',
        ...rest,
      })),
      complete: leads(context),
      nodeId: self.nodeId,
      controllerId: quorum.leader?.nodeId ?? -1,
      metadataOffset: image.offset,
    };
  },
});

function mayAnswer(context: QuorumContext, { allowStale }: { readonly allowStale: boolean }): boolean {
  return allowStale || leads(context) || context.metadata.quorum.leader === undefined;
}
