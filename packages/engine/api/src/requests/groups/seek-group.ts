// GroupService.SeekGroup: sets the offsets of a consumer group that may have members.

import { isFailure, type PartitionIndex } from '@tidemark/core';
import { NO_GENERATION, NO_MEMBER_ID } from '@tidemark/group';
import { failureDetail, type SeekGroupRequestOutput, type SeekGroupResponse } from '@tidemark/messages';
import { allOf, onGroup, onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkSeek } from '../seek-validation.ts';
import {
  callGroupCoordinator,
  checkDistinctPartitions,
  groupIdOf,
  partitionResult,
  topicIdOf,
} from './group-requests.ts';
import { checkNoStandaloneConsumers } from './standalone-consumers.ts';

export const seekGroup = defineRequest({
  name: 'SeekGroup',
  cost: perEntry,
  allow: allOf(onGroup('read'), onTopics('partitions', 'read')),
  async handle(
    context: BrokerContext,
    { groupId, partitions }: SeekGroupRequestOutput,
    call: ApiCall,
  ): Promise<SeekGroupResponse> {
    const error =
      checkDistinctPartitions(partitions) ??
      partitions.map(checkSeek).find(isFailure) ??
      checkNoStandaloneConsumers(context, groupId);
    if (error !== undefined) return { error: failureDetail(error) };
    const response = await callGroupCoordinator<'commitOffsets'>(context, call, {
      type: 'commitOffsets',
      isSeek: true,
      groupId: groupIdOf(groupId),
      memberId: NO_MEMBER_ID,
      instanceId: undefined,
      generation: NO_GENERATION,
      offsets: partitions.map(({ topic, topicId, partition, offset, skipFrom }) => ({
        topic,
        topicId: topicIdOf(topicId),
        partition: partition as PartitionIndex,
        offset,
        skipFrom,
        leaderEpoch: -1,
        metadata: '',
      })),
    });
    if (!response.ok) return { error: failureDetail(response) };
    return { results: partitions.map((each, at) => partitionResult(each, response.partitions[at]!.outcome)) };
  },
});
