// GroupService.DeleteShareGroupOffsets: removes topics from a share group without members.

import { failure } from '@tidemark/core';
import {
  failureDetail,
  type DeleteShareGroupOffsetsRequestOutput,
  type DeleteShareGroupOffsetsResponse,
} from '@tidemark/messages';
import { allOf, onGroup, onTopics } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { groupIdOf } from './group-requests.ts';

export const deleteShareGroupOffsets = defineRequest({
  name: 'DeleteShareGroupOffsets',
  allow: allOf(onGroup('delete'), onTopics('topics', 'read')),
  async handle(
    { groups, metadata: { image } }: BrokerContext,
    { groupId, topics }: DeleteShareGroupOffsetsRequestOutput,
  ): Promise<DeleteShareGroupOffsetsResponse> {
    const ids = topics.map(({ topic }) => image.topicByName(topic)?.id);
    const deleted = await groups.deleteShares(groupIdOf(groupId), new Set(ids.flatMap((id) => id ?? [])));
    if (!deleted.ok) return { error: failureDetail(deleted) };
    return {
      results: topics.map(({ topic }, at) => ({
        topic,
        error:
          ids[at] === undefined
            ? failureDetail(failure('UNKNOWN_TOPIC_OR_PARTITION', `topic ${topic} does not exist`))
            : null,
      })),
    };
  },
});
