// GroupService.DeleteShareGroupOffsets: removes topics from a share group without members.

import type { MetadataImage } from '@tidemark/controller';
import { failure, type Failure, type TopicId } from '@tidemark/core';
import {
  failureDetail,
  type DeleteShareGroupOffsetsRequestOutput,
  type DeleteShareGroupOffsetsResponse,
} from '@tidemark/messages';
import { allOf, onGroup, onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { groupIdOf } from './group-requests.ts';

export const deleteShareGroupOffsets = defineRequest({
  name: 'DeleteShareGroupOffsets',
  cost: perEntry,
  allow: allOf(onGroup('delete'), onTopics('topics', 'read')),
  async handle(
    { groups, metadata: { image } }: BrokerContext,
    { groupId, topics }: DeleteShareGroupOffsetsRequestOutput,
  ): Promise<DeleteShareGroupOffsetsResponse> {
    const ids = topics.map(({ topic }) => removableTopicId(image, groupId, topic));
    const removable = new Set(ids.flatMap((id) => (typeof id === 'string' ? [id] : [])));
    const deleted = await groups.deleteShares(groupIdOf(groupId), removable);
    if (!deleted.ok) return { error: failureDetail(deleted) };
    return {
      results: ids.map((id, at) => ({
        topic: topics[at]!.topic,
        error: typeof id === 'string' ? null : failureDetail(id),
      })),
    };
  },
});

function removableTopicId(image: MetadataImage, groupId: string, name: string): TopicId | Failure {
  const id = image.topicByName(name)?.id;
  if (id === undefined) return failure('UNKNOWN_TOPIC_OR_PARTITION', `topic ${name} does not exist`);
  const isRead = name === groupId || image.bindings(id)?.get(groupId) !== undefined;
  if (!isRead || image.queue(groupId) === undefined) return id;
  const message = `group ${groupId} belongs to a queue, whose finished jobs in ${name} would run again. To repeat or skip jobs, change the offsets instead`;
  return failure('POLICY_VIOLATION', message);
}
