// DeleteTopics, by name and from version 6 on also by ID.

import { requests } from '@tidemark/api';
import { deleteTopics } from '../../messages/delete-topics.ts';
import { serve } from '../../server/handler.ts';
import type { RequestOf } from '../../wire/api.ts';
import { mutationError } from './mutation-error.ts';

const topicsOf = ({ topics, topicNames }: RequestOf<typeof deleteTopics>) => [
  ...topics.map(({ name, topicId }) => ({ name: name ?? '', topicId })),
  ...topicNames.map((name) => ({ name, topicId: '' })),
];

/** A topic that was requested by its ID and not found has no name. */
const nameOf = (name: string): string | null => (name === '' ? null : name);

export const deleteTopicsHandler = serve(deleteTopics, {
  async handle({ run, version }, request) {
    const { timeoutMs } = request;
    const { results = [] } = await run(requests.deleteTopics, { topics: topicsOf(request), timeoutMs });
    return {
      responses: results.map(({ name = '', topicId = '', error }) => ({
        name: nameOf(name),
        topicId,
        ...mutationError(error, version >= 5),
      })),
    };
  },
  refuse: (request, error, version) => ({
    responses: topicsOf(request).map(({ name, topicId }) => ({
      name: nameOf(name),
      topicId,
      ...mutationError(error, version >= 5),
    })),
  }),
});
