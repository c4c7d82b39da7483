// GroupService.DescribeShareGroupOffsets: how far a share group is in each partition.

import {
  failureDetail,
  type DescribeShareGroupOffsetsRequestOutput,
  type DescribeShareGroupOffsetsResponse,
} from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { perClusterPartition } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { groupIdOf } from './group-requests.ts';

export const describeShareGroupOffsets = defineRequest({
  name: 'DescribeShareGroupOffsets',
  cost: perClusterPartition(),
  allow: onGroup('describe'),
  async handle(
    { groups, replicas, authorizer }: BrokerContext,
    { groupId }: DescribeShareGroupOffsetsRequestOutput,
    { caller }: ApiCall,
  ): Promise<DescribeShareGroupOffsetsResponse> {
    const described = await groups.shareOffsets(groupIdOf(groupId));
    if (!described.ok) return { error: failureDetail(described) };
    const isFiltered = replicas.groupSelectors.isFiltered(groupId);
    const offsets = described.offsets
      .filter(({ topic }) => authorizer.allows(caller, 'describe', 'topic', topic))
      .map(({ topic, topicId, partition, found }) => ({
        topic,
        topicId,
        partition,
        ...(found.ok
          ? {
              startOffset: found.startOffset,
              leaderEpoch: found.leaderEpoch,
              lag: found.lag,
              lagIsUpperBound: isFiltered && found.lag > 0,
            }
          : { startOffset: -1, leaderEpoch: -1, lag: -1, error: failureDetail(found) }),
      }));
    return { offsets };
  },
});
