// GroupService.AlterShareGroupOffsets: changes where a share group without members continues.

import {
  failure,
  isFailure,
  type Failure,
  type Offset,
  type PartitionIndex,
  type TopicName,
} from '@tidemark/core';
import {
  failureDetail,
  type AlterShareGroupOffsetsRequestOutput,
  type AlterShareGroupOffsetsResponse,
} from '@tidemark/messages';
import { allOf, onGroup, onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { checkDistinctPartitions, groupIdOf, partitionResult } from './group-requests.ts';

type Start = AlterShareGroupOffsetsRequestOutput['partitions'][number];

export const alterShareGroupOffsets = defineRequest({
  name: 'AlterShareGroupOffsets',
  cost: perEntry,
  allow: allOf(onGroup('read'), onTopics('partitions', 'read')),
  async handle(
    context: BrokerContext,
    { groupId, partitions }: AlterShareGroupOffsetsRequestOutput,
  ): Promise<AlterShareGroupOffsetsResponse> {
    const error =
      groupId === ''
        ? failure('INVALID_GROUP_ID')
        : checkDistinctPartitions(
            partitions.map(({ topic, partition }) => ({ topic, topicId: '', partition })),
          );
    if (error !== undefined) return { error: failureDetail(error) };
    const wanted = partitions.map((start) => resetOf(context, start));
    const resets = wanted.flatMap((each) => (isFailure(each) ? [] : [each]));
    const response = await context.groups.resetShares(groupIdOf(groupId), resets);
    if (!response.ok) return { error: failureDetail(response) };
    const failures = new Map(resets.map((reset, at) => [reset, response.failures[at]]));
    return {
      results: wanted.map((each, at) => {
        const failed = isFailure(each) ? each : failures.get(each);
        return partitionResult(partitions[at]!, failed ?? { ok: true });
      }),
    };
  },
});

function resetOf({ metadata }: BrokerContext, { topic: name, partition, startOffset }: Start) {
  const topic = metadata.image.topicByName(name);
  if (topic?.partitions[partition] === undefined) return unknownPartition(name, partition);
  if (startOffset < 0) return failure('INVALID_REQUEST', `the start offset is ${startOffset}, below 0`);
  return {
    topic: name as TopicName,
    topicId: topic.id,
    partition: partition as PartitionIndex,
    startOffset: startOffset as Offset,
  };
}

const unknownPartition = (topic: string, partition: number): Failure =>
  failure('UNKNOWN_TOPIC_OR_PARTITION', `partition ${partition} of topic ${topic} does not exist`);
