// OffsetDelete.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { topicResults } from './offset-results.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, string, struct } = kafkaTypes;

export const offsetDelete = defineApi({
  key: 47,
  name: 'OffsetDelete',
  versions: [0, 0],
  flexibleSince: Infinity,
  request: {
    groupId: string,
    topics: array(struct({ name: string, partitions: array(struct({ partitionIndex: int32 })) })),
  },
  response: {
    errorCode: int16,
    throttleTimeMs: int32.or(0),
    topics: array(
      struct({ name: string, partitions: array(struct({ partitionIndex: int32, errorCode: int16 })) }),
    ),
  },
});

export const offsetDeleteHandler = defineHandler(offsetDelete, {
  async handle({ run }, { groupId, topics }) {
    const response = await run(requests.deleteOffsets, {
      groupId,
      partitions: topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex }) => ({ topic: name, topicId: '', partition: partitionIndex })),
      ),
    });
    const code = errorCode(response.error);
    return { errorCode: code, topics: code === 0 ? topicResults(topics, response) : [] };
  },
  errorResponse: (_request, error) => ({ errorCode: errorCode(error), topics: [] }),
});
