// CreatePartitions.

import { requests } from '@tidemark/api';
import { createPartitions } from '../../messages/create-partitions.ts';
import { serve } from '../../server/handler.ts';
import { mutationError } from './mutation-error.ts';

export const createPartitionsHandler = serve(createPartitions, {
  async handle({ context, run, version }, { topics, timeoutMs, validateOnly }) {
    const { image } = context.metadata;
    const { results = [] } = await run(requests.createPartitions, {
      timeoutMs,
      validateOnly,
      topics: topics.map(({ name, count, assignments }) => {
        // Kafka's assignments have no partition numbers: they are those of the new partitions.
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
  refuse: ({ topics }, error, version) => ({
    results: topics.map(({ name }) => ({ name, ...mutationError(error, version >= 3) })),
  }),
});
