// AlterConfigs, which replaces all overrides of Kafka's settings. Deprecated in Kafka in favor of
// IncrementalAlterConfigs, but still in use.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { configResource, resourceResult } from './config-resources.ts';
import { defineApi } from '../../wire/api.ts';

const { array, boolean, int16, int32, int8, string, struct } = kafkaTypes;

export const alterConfigs = defineApi({
  key: 33,
  name: 'AlterConfigs',
  versions: [0, 2],
  flexibleSince: 2,
  request: {
    resources: array(
      struct({
        resourceType: int8,
        resourceName: string,
        configs: array(struct({ name: string, value: string.nullable() })),
      }),
    ),
    validateOnly: boolean,
  },
  response: {
    throttleTimeMs: int32.or(0),
    responses: array(
      struct({ errorCode: int16, errorMessage: string.nullable(), resourceType: int8, resourceName: string }),
    ),
  },
});

export const alterConfigsHandler = defineHandler(alterConfigs, {
  async handle({ run }, { resources, validateOnly }) {
    const { results = [] } = await run(requests.alterConfigs, {
      validateOnly,
      resources: resources.map(({ configs, ...resource }) => ({
        resource: configResource(resource),
        replace: true,
        changes: configs.map(({ name, value }) => ({
          name,
          operation: 'CONFIG_OPERATION_UNSPECIFIED' as const,
          ...(value !== null && { value }),
        })),
      })),
    });
    return {
      responses: resources.map((resource, at) => resourceResult(resource, results[at]?.error)),
    };
  },
  errorResponse: ({ resources }, error) => ({
    responses: resources.map((resource) => resourceResult(resource, error)),
  }),
});
