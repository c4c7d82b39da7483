// IncrementalAlterConfigs (KIP-339).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { TidemarkError } from '@tidemark/core';
import type { ConfigChangeOutput } from '@tidemark/messages';
import { defineHandler } from '../../server/handler.ts';
import { checkItems } from '../checked-items.ts';
import { configResource, resourceResult } from './config-resources.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';

const { array, boolean, int16, int32, int8, string, struct } = kafkaTypes;

export const incrementalAlterConfigs = defineApi({
  key: 44,
  name: 'IncrementalAlterConfigs',
  versions: [0, 1],
  flexibleSince: 1,
  request: {
    resources: array(
      struct({
        resourceType: int8,
        resourceName: string,
        configs: array(struct({ name: string, configOperation: int8, value: string.nullable() })),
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

type Change = RequestOf<typeof incrementalAlterConfigs>['resources'][number]['configs'][number];

const DELETE = 1;
/**
 * Tidemark's operations, indexed by Kafka's codes for SET, DELETE, APPEND and SUBTRACT. SET and DELETE differ
 * only in whether the change has a value.
 */
const OPERATIONS = [
  'CONFIG_OPERATION_UNSPECIFIED',
  'CONFIG_OPERATION_UNSPECIFIED',
  'CONFIG_OPERATION_APPEND',
  'CONFIG_OPERATION_SUBTRACT',
] as const;

function changeOf({ name, configOperation, value }: Change): ConfigChangeOutput {
  const operation = OPERATIONS[configOperation];
  if (operation === undefined) {
    throw new TidemarkError('INVALID_REQUEST', `operation ${configOperation} on ${name} is unknown`);
  }
  if (configOperation === DELETE) return { name, operation };
  if (value === null) throw new TidemarkError('INVALID_REQUEST', `the new value of ${name} is null`);
  return { name, operation, value };
}

export const incrementalAlterConfigsHandler = defineHandler(incrementalAlterConfigs, {
  async handle({ run }, { resources, validateOnly }) {
    const checked = checkItems(resources, ({ configs, ...resource }) => ({
      resource: configResource(resource),
      replace: false,
      changes: configs.map(changeOf),
    }));
    const altered = await run(requests.alterConfigs, { validateOnly, resources: checked.valid });
    const results = checked.complete(altered.results ?? [], (_, error) => ({ error }));
    return {
      responses: resources.map((resource, at) => resourceResult(resource, results[at]?.error)),
    };
  },
  errorResponse: ({ resources }, error) => ({
    responses: resources.map((resource) => resourceResult(resource, error)),
  }),
});
