// DescribeConfigs.

import { longWork, requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';
import { dedupeItems, dedupeKeepingLast } from '../duplicate-items.ts';
import {
  BROKER_LOGGER_RESOURCE,
  configEntry,
  configResource,
  resourceResult,
  unsupportedResourceMessage,
} from './config-resources.ts';

const { array, boolean, int16, int32, int8, string, struct } = kafkaTypes;

export const describeConfigs = defineApi({
  key: 32,
  name: 'DescribeConfigs',
  versions: [1, 4],
  flexibleSince: 4,
  request: {
    resources: array(
      struct({ resourceType: int8, resourceName: string, configurationKeys: array(string).nullable() }),
    ),
    includeSynonyms: boolean,
    includeDocumentation: boolean.since(3),
  },
  response: {
    throttleTimeMs: int32.or(0),
    results: array(
      struct({
        errorCode: int16,
        errorMessage: string.nullable(),
        resourceType: int8,
        resourceName: string,
        configs: array(
          struct({
            name: string,
            value: string.nullable(),
            readOnly: boolean,
            configSource: int8.or(-1),
            isSensitive: boolean,
            synonyms: array(struct({ name: string, value: string.nullable(), source: int8 })),
            configType: int8.since(3),
            documentation: string.nullable().since(3),
          }),
        ),
      }),
    ),
  },
});

const resourceKey = (resource: { resourceType: number; resourceName: string }): string =>
  `${resource.resourceType} ${resource.resourceName}`;

export const describeConfigsHandler = defineHandler(describeConfigs, {
  async handle({ run, context, caller }, { resources, includeSynonyms, includeDocumentation }) {
    const wanted = dedupeKeepingLast(resources, resourceKey);
    const { results = [] } = await run(requests.describeConfigs, {
      resources: wanted.map(configResource),
      keys: [],
      allowStale: false,
      includeSynonyms,
    });
    const described = new Map(wanted.map((resource, at) => [resourceKey(resource), results[at]!]));
    const mentions = dedupeItems(resources, (each) =>
      JSON.stringify([resourceKey(each), each.configurationKeys]),
    );
    return {
      results: await longWork(context, caller).map(mentions.repeat(mentions.items), (resource) => {
        const { error, entries = [] } = described.get(resourceKey(resource))!;
        const keys = new Set(resource.configurationKeys);
        // Kafka's tools also request the configs of client metrics. Tidemark has no client metrics, and
        // returns an empty result instead of an error.
        const isEmpty =
          unsupportedResourceMessage(resource, error) !== undefined &&
          resource.resourceType !== BROKER_LOGGER_RESOURCE;
        return {
          ...resourceResult(resource, isEmpty ? undefined : error),
          // Each resource in the request lists the keys that it wants. Unknown keys are ignored, and an empty
          // list selects all keys.
          configs: entries
            .filter(({ name = '' }) => keys.size === 0 || keys.has(name))
            .map((entry) => {
              const shown = configEntry(resource.resourceType, entry);
              return Object.assign(shown, {
                synonyms: (entry.synonyms ?? []).map((synonym) => {
                  const { name, value, configSource } = configEntry(resource.resourceType, synonym);
                  return { name, value: shown.isSensitive ? null : value, source: configSource };
                }),
                documentation: includeDocumentation ? shown.documentation : null,
              });
            }),
        };
      }),
    };
  },
  errorResponse: ({ resources }, error) => ({
    results: resources.map((resource) => ({ ...resourceResult(resource, error), configs: [] })),
  }),
});
