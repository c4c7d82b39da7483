// Totals over the groups that this broker coordinates. `consumer-group-metrics.ts` has the metrics for each
// group.

import { isBrokerContext, type NodeContext } from '@tidemark/api';
import { singleSample, type AddGauge } from './gauge.ts';

export function addGroupGauges(add: AddGauge, context: NodeContext): void {
  if (!isBrokerContext(context)) return;
  const { groups } = context;
  add(
    'tidemark_group_partitions',
    'Number of __consumer_offsets partitions that this broker leads, by state. The log of the broker has the cause of a failed state.',
    ['state'],
    function* () {
      const { loading, unloaded, active, failed } = groups.status.partitions;
      for (const [state, value] of Object.entries({ loading, unloaded, active, failed })) {
        yield { labels: { state }, value };
      }
    },
  );
  add(
    'tidemark_group_waiting_requests',
    'Number of group requests that wait for a rebalance or a commit.',
    [],
    () => singleSample(groups.status.waitingRequests),
  );
  add(
    'tidemark_group_uncommitted_bytes',
    'Size of group records that are written but not committed.',
    [],
    () => singleSample(groups.status.uncommittedBytes),
  );
}
