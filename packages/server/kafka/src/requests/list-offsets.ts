// ListOffsets: offsets by time, and the start and end of partitions.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { groupByTopic, errorCode, defineHandler } from '../server/handler.ts';
import { defineApi } from '../wire/api.ts';
import { dedupeKeepingLast, partitionKey } from './duplicate-items.ts';
import { isolationLevel } from './isolation-level.ts';
import { partitionError } from './partition-error.ts';

const { array, int16, int32, int64, int8, string, struct } = kafkaTypes;

export const listOffsets = defineApi({
  key: 2,
  name: 'ListOffsets',
  versions: [1, 11],
  flexibleSince: 6,
  request: {
    replicaId: int32,
    isolationLevel: int8.since(2),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({ partitionIndex: int32, currentLeaderEpoch: int32.or(-1).since(4), timestamp: int64 }),
        ),
      }),
    ),
    timeoutMs: int32.since(10),
  },
  response: {
    throttleTimeMs: int32.or(0).since(2),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            timestamp: int64.or(-1),
            offset: int64.or(-1),
            leaderEpoch: int32.or(-1).since(4),
          }),
        ),
      }),
    ),
  },
});

export const listOffsetsHandler = defineHandler(listOffsets, {
  async handle({ run }, { topics, isolationLevel: level }) {
    const partitions = topics.flatMap(({ name, partitions: wanted }) =>
      wanted.map(({ partitionIndex, currentLeaderEpoch, timestamp }) => ({
        topic: name,
        topicId: '',
        partition: partitionIndex,
        currentLeaderEpoch: Math.max(-1, currentLeaderEpoch),
        timestampMs: timestamp,
      })),
    );
    const { results = [] } = await run(requests.listOffsets, {
      partitions,
      isolationLevel: isolationLevel(level),
    });
    return {
      topics: groupByTopic(
        // As in Kafka, a partition that is named twice gets one error.
        dedupeKeepingLast(results, ({ topic = '', partition = 0 }) => partitionKey({ topic, partition })),
        ({ topic = '' }) => topic,
        ({ partition = 0, offset = -1, timestampMs = -1, leaderEpoch = -1, ...result }) => ({
          partitionIndex: partition,
          errorCode: errorCode(partitionError({ ...result, partition })),
          offset,
          timestamp: timestampMs,
          leaderEpoch,
        }),
      ).map(({ topic, partitions: responses }) => ({ name: topic, partitions: responses })),
    };
  },
  errorResponse: ({ topics }, error) => ({
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: errorCode(error) })),
    })),
  }),
});
