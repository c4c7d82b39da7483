// GroupService.CommitOffsets.

import type { PartitionIndex } from '@tidemark/core';
import type { Generation } from '@tidemark/group';
import {
  failureDetail,
  type CommitOffsetsRequestOutput,
  type CommitOffsetsResponse,
} from '@tidemark/messages';
import { allOf, onGroup, onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node.ts';
import { defineRequest, type Call } from '../../request.ts';
import { asked, groupIdOf, instanceIdOf, memberIdOf, partitionResult, topicIdOf } from './group-requests.ts';

export const commitOffsets = defineRequest({
  name: 'CommitOffsets',
  allow: allOf(onGroup('read'), onTopics('offsets', 'read')),
  async handle(
    context: BrokerContext,
    request: CommitOffsetsRequestOutput,
    call: Call,
  ): Promise<CommitOffsetsResponse> {
    const response = await asked<'commitOffsets'>(context, call, {
      type: 'commitOffsets',
      groupId: groupIdOf(request.groupId),
      memberId: memberIdOf(request.memberId),
      instanceId: instanceIdOf(request.groupInstanceId),
      generation: request.generationId as Generation,
      retentionMs: request.retentionMs,
      offsets: request.offsets.map(({ topic, topicId, partition, offset, leaderEpoch, metadata }) => ({
        topic,
        topicId: topicIdOf(topicId),
        partition: partition as PartitionIndex,
        offset,
        leaderEpoch: leaderEpoch ?? -1,
        metadata,
      })),
    });
    if (!response.ok) return { error: failureDetail(response) };
    return {
      results: request.offsets.map((offset, at) => partitionResult(offset, response.partitions[at]!.outcome)),
    };
  },
});
