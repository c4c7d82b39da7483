// AdminService.DescribeQueues.

import { groupConfigOf, queueOptionValues } from '@tidemark/config';
import { originalReplicas, type QueueImage } from '@tidemark/controller';
import {
  failureDetail,
  type DescribedQueue,
  type DescribeQueuesRequestOutput,
  type DescribeQueuesResponse,
} from '@tidemark/messages';
import { allOf, allowAuthenticated } from '../../access/access-rule.ts';
import { perClusterPartition } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { catchUp } from '../linearizable-reads.ts';
import { onQueue } from './queue-requests.ts';

export const describeQueues = defineRequest({
  name: 'DescribeQueues',
  cost: perClusterPartition(),
  allow: allOf(
    { ...onQueue('describe'), ifUnnamed: allowAuthenticated },
    {
      kind: 'filter',
      type: 'topic',
      response: 'results',
      name: 'queue',
    },
  ),
  async handle(
    context: NodeContext,
    { queue: name, allowStale }: DescribeQueuesRequestOutput,
  ): Promise<DescribeQueuesResponse> {
    const { metadata } = context;
    const isKnown = allowStale && (name === '' || metadata.image.queue(name) !== undefined);
    const behind = isKnown ? undefined : await catchUp(context);
    if (behind !== undefined) return { error: failureDetail(behind) };
    const queues = name === '' ? [...metadata.image.queues()] : [metadata.image.queue(name) ?? []].flat();
    queues.sort((one, other) => (one.name < other.name ? -1 : 1));
    return { results: queues.map((queue) => described(context, queue)) };
  },
});

function described({ config, metadata: { image } }: NodeContext, { name, id }: QueueImage): DescribedQueue {
  const { partitions } = image.topicByName(name)!;
  const options = queueOptionValues(groupConfigOf(config, image.groupConfigs(name)));
  return {
    queue: name,
    queueId: id,
    partitionCount: partitions.length,
    replicationFactor: originalReplicas(partitions[0]!).length,
    options: { ...options, backoff: { ...options.backoff, delaysMs: [...options.backoff.delaysMs] } },
  };
}
