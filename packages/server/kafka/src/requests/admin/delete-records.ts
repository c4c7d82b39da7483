// DeleteRecords.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { groupByTopic, errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';
import { dedupeKeepingLast, partitionKey } from '../duplicate-items.ts';
import { partitionError } from '../partition-error.ts';

const { array, int16, int32, int64, string, struct } = kafkaTypes;

export const deleteRecords = defineApi({
  key: 21,
  name: 'DeleteRecords',
  versions: [0, 2],
  flexibleSince: 2,
  request: {
    topics: array(
      struct({ name: string, partitions: array(struct({ partitionIndex: int32, offset: int64 })) }),
    ),
    timeoutMs: int32,
  },
  response: {
    throttleTimeMs: int32.or(0),
    topics: array(
      struct({
        name: string,
        partitions: array(struct({ partitionIndex: int32, lowWatermark: int64, errorCode: int16 })),
      }),
    ),
  },
});

export const deleteRecordsHandler = defineHandler(deleteRecords, {
  async handle({ run }, { topics, timeoutMs }) {
    const named = topics.flatMap(({ name, partitions: wanted }) =>
      wanted.map(({ partitionIndex, offset }) => ({
        topic: name,
        topicId: '',
        partition: partitionIndex,
        beforeOffset: offset,
      })),
    );
    const partitions = dedupeKeepingLast(named, partitionKey);
    const { results = [] } = await run(requests.deleteRecords, { partitions, timeoutMs });
    const outcomes = results.map((result, at) => {
      const error = partitionError(result);
      const isBelowStart =
        error?.code === errorTable.INVALID_REQUEST.code && partitions[at]!.beforeOffset < -1;
      return { ...result, error: isBelowStart ? errorTable.OFFSET_OUT_OF_RANGE : error };
    });
    return {
      topics: groupByTopic(
        outcomes,
        ({ topic = '' }) => topic,
        ({ partition = 0, error, logStartOffset = -1 }) => ({
          partitionIndex: partition,
          lowWatermark: logStartOffset,
          errorCode: errorCode(error),
        }),
      ).map(({ topic, partitions: responses }) => ({ name: topic, partitions: responses })),
    };
  },
  errorResponse: ({ topics }, error) => ({
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        lowWatermark: -1,
        errorCode: errorCode(error),
      })),
    })),
  }),
});
