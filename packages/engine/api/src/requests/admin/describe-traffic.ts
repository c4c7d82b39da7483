// AdminService.DescribeTraffic: returns the topics, partitions or clients with the most traffic on this
// broker.

import {
  MalformedRequest,
  type DescribeTrafficRequestOutput,
  type DescribeTrafficResponse,
  type TrafficEntry,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perClusterPartition } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import type { PartitionTraffic, TrafficMeter } from '../../traffic/traffic-meter.ts';
import type { TrafficRates } from '../../traffic/traffic-window.ts';

const DEFAULT_LIMIT = 1000;
const MAX_LIMIT = 10_000;

const ORDERS: Readonly<
  Record<DescribeTrafficRequestOutput['order'], ((rates: TrafficRates) => number) | undefined>
> = {
  TRAFFIC_ORDER_UNSPECIFIED: (rates) => rates.bytesInPerSecond + rates.bytesOutPerSecond,
  TRAFFIC_ORDER_BYTES: (rates) => rates.bytesInPerSecond + rates.bytesOutPerSecond,
  TRAFFIC_ORDER_BYTES_IN: (rates) => rates.bytesInPerSecond,
  TRAFFIC_ORDER_BYTES_OUT: (rates) => rates.bytesOutPerSecond,
  TRAFFIC_ORDER_RECORDS_IN: (rates) => rates.recordsInPerSecond,
  TRAFFIC_ORDER_RECORDS_OUT: (rates) => rates.recordsOutPerSecond,
};

export const describeTraffic = defineRequest({
  name: 'DescribeTraffic',
  cost: perClusterPartition(),
  allow: onCluster('describe'),
  handle(
    { traffic }: Pick<NodeContext, 'traffic'>,
    { grouping, order, limit }: DescribeTrafficRequestOutput,
  ): DescribeTrafficResponse {
    if (limit < 0 || limit > MAX_LIMIT) {
      throw new MalformedRequest(`limit is ${limit}; it must be 0 to ${MAX_LIMIT}`);
    }
    // Enum values unknown to this version arrive as numbers.
    const measure = ORDERS[order];
    if (measure === undefined) throw new MalformedRequest(`order ${order} is unknown`);
    const found = grouped(traffic, grouping);
    const entries = found
      .map((entry) => ({ entry, by: measure(entry) }))
      .sort((one, other) => other.by - one.by);
    return { entries: entries.slice(0, limit === 0 ? DEFAULT_LIMIT : limit).map(({ entry }) => entry) };
  },
});

function grouped(
  traffic: TrafficMeter,
  grouping: DescribeTrafficRequestOutput['grouping'],
): readonly (TrafficEntry & TrafficRates)[] {
  switch (grouping) {
    case 'TRAFFIC_GROUPING_UNSPECIFIED':
    case 'TRAFFIC_GROUPING_TOPIC':
      return byTopic(traffic.partitions());
    case 'TRAFFIC_GROUPING_PARTITION':
      return traffic.partitions();
    case 'TRAFFIC_GROUPING_CLIENT':
      return traffic.clients().map((client) => ({ ...client, partition: -1 }));
    default:
      throw new MalformedRequest(`grouping ${grouping as string} is unknown`);
  }
}

function byTopic(partitions: readonly PartitionTraffic[]): readonly PartitionTraffic[] {
  const topics = new Map<string, PartitionTraffic>();
  for (const each of partitions) {
    const known = topics.get(each.topic);
    topics.set(each.topic, {
      topic: each.topic,
      partition: -1,
      bytesInPerSecond: each.bytesInPerSecond + (known?.bytesInPerSecond ?? 0),
      recordsInPerSecond: each.recordsInPerSecond + (known?.recordsInPerSecond ?? 0),
      bytesOutPerSecond: each.bytesOutPerSecond + (known?.bytesOutPerSecond ?? 0),
      recordsOutPerSecond: each.recordsOutPerSecond + (known?.recordsOutPerSecond ?? 0),
    });
  }
  return [...topics.values()];
}
