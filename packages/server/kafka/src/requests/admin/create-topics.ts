// CreateTopics.

import { longWork, requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { TidemarkError } from '@tidemark/core';
import type { CreateTopicResult } from '@tidemark/messages';
import { errorCode, defineHandler, type KafkaCall } from '../../server/handler.ts';
import { checkItems } from '../checked-items.ts';
import { configEntry, configResource, TOPIC_RESOURCE } from './config-resources.ts';
import { mutationError } from './mutation-error.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';

const { array, boolean, int16, int32, int8, string, struct, uuid } = kafkaTypes;

export const createTopics = defineApi({
  key: 19,
  name: 'CreateTopics',
  versions: [2, 7],
  flexibleSince: 5,
  request: {
    topics: array(
      struct({
        name: string,
        numPartitions: int32,
        replicationFactor: int16,
        assignments: array(struct({ partitionIndex: int32, brokerIds: array(int32) })),
        configs: array(struct({ name: string, value: string.nullable() })),
      }),
    ),
    timeoutMs: int32,
    validateOnly: boolean,
  },
  response: {
    throttleTimeMs: int32.or(0),
    topics: array(
      struct({
        name: string,
        topicId: uuid.since(7),
        errorCode: int16,
        errorMessage: string.nullable(),
        topicConfigErrorCode: int16.since(5).tagged(0),
        numPartitions: int32.or(-1).since(5),
        replicationFactor: int16.or(-1).since(5),
        configs: array(
          struct({
            name: string,
            value: string.nullable(),
            readOnly: boolean,
            configSource: int8.or(-1),
            isSensitive: boolean,
          }),
        )
          .nullable()
          .since(5),
      }),
    ),
  },
});

type NewTopic = RequestOf<typeof createTopics>['topics'][number];

/**
 * Converts a partition count or replication factor. In Kafka, -1 selects the default and 0 is invalid. In the
 * `api` package, 0 selects the default and negative numbers are invalid.
 */
const countOf = (count: number): number => (count === -1 ? 0 : count === 0 ? -1 : count);

function configsOf({ name: topic, configs }: NewTopic): Record<string, string> {
  return Object.fromEntries(
    configs.map(({ name, value }) => {
      if (value === null) throw new TidemarkError('INVALID_CONFIG', `${name} of topic ${topic} is null`);
      return [name, value];
    }),
  );
}

/**
 * The configs of new topics are part of the response from version 5 on, if the client may describe them
 * (KIP-525).
 */
async function configsIn({ run }: KafkaCall, results: readonly CreateTopicResult[]) {
  const created = results.filter(({ error }) => error == null).map(({ name = '' }) => name);
  const resources = created.map((resourceName) =>
    configResource({ resourceType: TOPIC_RESOURCE, resourceName }),
  );
  const described = await run(requests.describeConfigs, {
    resources,
    keys: [],
    allowStale: false,
    includeSynonyms: false,
  });
  return new Map(created.map((name, at) => [name, described.results![at]!]));
}

export const createTopicsHandler = defineHandler(createTopics, {
  async handle(call, { topics, timeoutMs, validateOnly }) {
    const checked = checkItems(topics, (topic) => ({
      name: topic.name,
      partitionCount: countOf(topic.numPartitions),
      replicationFactor: countOf(topic.replicationFactor),
      assignments: topic.assignments.map(({ partitionIndex, brokerIds }) => ({
        partition: partitionIndex,
        brokerIds: [...brokerIds],
      })),
      configs: configsOf(topic),
    }));
    const created = await call.run(requests.createTopics, { timeoutMs, validateOnly, topics: checked.valid });
    const results = checked.complete(created.results ?? [], ({ name }, error) => ({ name, error }));
    const described = call.version < 5 || validateOnly ? undefined : await configsIn(call, results);
    return {
      topics: await longWork(call.context, call.caller).map(
        results,
        ({ name = '', topicId = '', error, partitionCount, replicationFactor }) => {
          const configs = described?.get(name);
          return {
            name,
            topicId,
            ...mutationError(error, call.version >= 6),
            topicConfigErrorCode: errorCode(configs?.error),
            numPartitions: partitionCount ?? -1,
            replicationFactor: replicationFactor ?? -1,
            configs: (configs?.entries ?? []).map((entry) => configEntry(TOPIC_RESOURCE, entry)),
          };
        },
      ),
    };
  },
  errorResponse: ({ topics }, error, version) => ({
    topics: topics.map(({ name }) => ({
      name,
      topicId: '',
      ...mutationError(error, version >= 6),
      configs: [],
    })),
  }),
});
