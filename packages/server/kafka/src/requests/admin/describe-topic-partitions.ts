// DescribeTopicPartitions (KIP-966): topics in the order of their names, in pages.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable, TidemarkError } from '@tidemark/core';
import type { TopicMetadata } from '@tidemark/messages';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { authorizedOperations, AUTHORIZED_OPERATIONS_OMITTED } from '../authorized-operations.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';

const { array, boolean, int16, int32, string, struct, uuid } = kafkaTypes;

export const describeTopicPartitions = defineApi({
  key: 75,
  name: 'DescribeTopicPartitions',
  versions: [0, 0],
  flexibleSince: 0,
  request: {
    topics: array(struct({ name: string })),
    responsePartitionLimit: int32,
    cursor: struct({ topicName: string, partitionIndex: int32 }).nullable(),
  },
  response: {
    throttleTimeMs: int32.or(0),
    topics: array(
      struct({
        errorCode: int16,
        name: string.nullable(),
        topicId: uuid,
        isInternal: boolean,
        partitions: array(
          struct({
            errorCode: int16,
            partitionIndex: int32,
            leaderId: int32,
            leaderEpoch: int32.or(-1),
            replicaNodes: array(int32),
            isrNodes: array(int32),
            eligibleLeaderReplicas: array(int32).nullable().or(null),
            lastKnownElr: array(int32).nullable().or(null),
            offlineReplicas: array(int32),
          }),
        ),
        topicAuthorizedOperations: int32.or(-2147483648),
      }),
    ),
    nextCursor: struct({ topicName: string, partitionIndex: int32 }).nullable().or(null),
  },
});

/** Partitions in one response; Kafka's default of max.request.partition.size.limit. */
const MAX_PARTITIONS = 2000;

type Partition = NonNullable<TopicMetadata['partitions']>[number];

const partitionResponse = ({ partition = 0, leaderId = -1, leaderEpoch = -1, ...rest }: Partition) => ({
  errorCode: leaderId === -1 ? errorTable.LEADER_NOT_AVAILABLE.code : 0,
  partitionIndex: partition,
  leaderId,
  leaderEpoch,
  replicaNodes: rest.replicas ?? [],
  isrNodes: rest.inSyncReplicas ?? [],
  eligibleLeaderReplicas: rest.eligibleLeaderReplicas ?? [],
  lastKnownElr: rest.lastKnownLeaderReplicas ?? [],
  offlineReplicas: rest.offlineReplicas ?? [],
});

/** Throws INVALID_REQUEST if the cursor has a negative partition or names a topic that was not requested. */
function checkCursor({ topics, cursor }: RequestOf<typeof describeTopicPartitions>): void {
  if (cursor === null) return;
  const isNamed = topics.length === 0 || topics.some(({ name }) => name === cursor.topicName);
  if (isNamed && cursor.partitionIndex >= 0) return;
  const { topicName, partitionIndex } = cursor;
  throw new TidemarkError(
    'INVALID_REQUEST',
    `the cursor is at partition ${partitionIndex} of ${topicName}, which the request does not contain`,
  );
}

export const describeTopicPartitionsHandler = defineHandler(describeTopicPartitions, {
  async handle({ context, caller, run }, request) {
    checkCursor(request);
    const { cursor, responsePartitionLimit } = request;
    const described = await run(requests.getMetadata, {
      topics: request.topics.map(({ name }) => ({ name, topicId: '' })),
      allTopics: request.topics.length === 0,
      skipTopicCreation: true,
    });
    const from = cursor?.topicName ?? '';
    const found = (described.topics ?? [])
      .filter(({ name = '' }) => name >= from)
      .sort((a, b) => (a.name! < b.name! ? -1 : 1));
    let left = Math.min(MAX_PARTITIONS, Math.max(1, responsePartitionLimit));
    const topics = [];
    let nextCursor = null;
    for (const { name = '', topicId = '', internal = false, error, partitions = [] } of found) {
      const first = name === cursor?.topicName ? cursor.partitionIndex : 0;
      if (left === 0) {
        nextCursor = { topicName: name, partitionIndex: first };
        break;
      }
      const page = partitions.slice(first, first + left);
      left -= page.length;
      topics.push({
        errorCode: errorCode(error),
        name,
        topicId,
        isInternal: internal,
        partitions: page.map(partitionResponse),
        topicAuthorizedOperations:
          error == null
            ? authorizedOperations(context, caller, 'topic', name)
            : AUTHORIZED_OPERATIONS_OMITTED,
      });
      if (first + page.length < partitions.length) {
        nextCursor = { topicName: name, partitionIndex: first + page.length };
        break;
      }
    }
    return { topics, nextCursor };
  },
  errorResponse: ({ topics }, error) => ({
    topics: topics.map(({ name }) => ({
      errorCode: errorCode(error),
      name,
      topicId: '',
      isInternal: false,
      partitions: [],
    })),
  }),
});
