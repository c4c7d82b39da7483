// AdminService.DescribeActivity: returns what this broker holds, and its recent throughput, latency and
// backlog.

import type { DescribeActivityRequestOutput, DescribeActivityResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { withResponseOf } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

export const describeActivity = defineRequest({
  name: 'DescribeActivity',
  cost: withResponseOf(512 * 1024),
  allow: onCluster('describe'),
  handle(
    { activity, metadata, replicas, self }: NodeContext,
    { limit, includeSize }: DescribeActivityRequestOutput,
  ): DescribeActivityResponse {
    if (activity === undefined || replicas === undefined) return {};
    const counts = metadata.image.replicaCounts(self);
    return {
      leaderCount: counts.leads,
      replicaCount: counts.replicas,
      sizeBytes: includeSize ? replicas.sizeBytes : -1,
      intervalMs: activity.intervalMs,
      latencyBoundsMs: [...activity.latencyBoundsMs],
      samples: activity.samples.slice(limit > 0 ? -limit : 0),
    };
  },
});
