// DeleteTopics, by name and from version 6 on also by ID.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { mutationError } from './mutation-error.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';

const { array, int16, int32, string, struct, uuid } = kafkaTypes;

export const deleteTopics = defineApi({
  key: 20,
  name: 'DeleteTopics',
  versions: [1, 6],
  flexibleSince: 4,
  request: {
    topics: array(struct({ name: string.nullable(), topicId: uuid })).since(6),
    topicNames: array(string).until(5),
    timeoutMs: int32,
  },
  response: {
    throttleTimeMs: int32.or(0),
    responses: array(
      struct({
        name: string.nullable(6),
        topicId: uuid.since(6),
        errorCode: int16,
        errorMessage: string.nullable().or(null).since(5),
      }),
    ),
  },
});

const topicsOf = ({ topics, topicNames }: RequestOf<typeof deleteTopics>) => [
  ...topics.map(({ name, topicId }) => ({ name: name ?? '', topicId })),
  ...topicNames.map((name) => ({ name, topicId: '' })),
];

/** A topic that was requested by its ID and not found has no name. */
const nameOf = (name: string): string | null => (name === '' ? null : name);

export const deleteTopicsHandler = defineHandler(deleteTopics, {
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
  errorResponse: (request, error, version) => ({
    responses: topicsOf(request).map(({ name, topicId }) => ({
      name: nameOf(name),
      topicId,
      ...mutationError(error, version >= 5),
    })),
  }),
});
