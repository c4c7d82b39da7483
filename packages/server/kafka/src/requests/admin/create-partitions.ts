// CreatePartitions.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { mutationError } from './mutation-error.ts';
import { defineApi } from '../../wire/api.ts';

const { array, boolean, int16, int32, string, struct } = kafkaTypes;

export const createPartitions = defineApi({
  key: 37,
  name: 'CreatePartitions',
  versions: [0, 3],
  flexibleSince: 2,
  request: {
    topics: array(
      struct({
        name: string,
        count: int32,
        assignments: array(struct({ brokerIds: array(int32) })).nullable(),
      }),
    ),
    timeoutMs: int32,
    validateOnly: boolean,
  },
  response: {
    throttleTimeMs: int32.or(0),
    results: array(struct({ name: string, errorCode: int16, errorMessage: string.nullable().or(null) })),
  },
});

export const createPartitionsHandler = defineHandler(createPartitions, {
  async handle({ context, run, version }, { topics, timeoutMs, validateOnly }) {
    const { image } = context.metadata;
    const { results = [] } = await run(requests.createPartitions, {
      timeoutMs,
      validateOnly,
      topics: topics.map(({ name, count, assignments }) => {
        // Kafka's assignments carry no partition numbers. They apply to the new partitions in order, so
        // numbering starts at the current partition count.
        const first = image.topicByName(name)?.partitions.length ?? 0;
        return {
          name,
          totalCount: count,
          assignments: (assignments ?? []).map(({ brokerIds }, at) => ({
            partition: first + at,
            brokerIds: [...brokerIds],
          })),
        };
      }),
    });
    return {
      results: results.map(({ name = '', error }) => ({ name, ...mutationError(error, version >= 3) })),
    };
  },
  errorResponse: ({ topics }, error, version) => ({
    results: topics.map(({ name }) => ({ name, ...mutationError(error, version >= 3) })),
  }),
});
