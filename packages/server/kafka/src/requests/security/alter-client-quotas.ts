// AlterClientQuotas (KIP-546).

import { requests, longWork } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { toQuotaEntity, validateQuotaEntity } from './quota-entities.ts';
import { defineApi } from '../../wire/api.ts';

const { array, boolean, float64, int16, int32, string, struct } = kafkaTypes;

export const alterClientQuotas = defineApi({
  key: 49,
  name: 'AlterClientQuotas',
  versions: [0, 1],
  flexibleSince: 1,
  request: {
    entries: array(
      struct({
        entity: array(struct({ entityType: string, entityName: string.nullable() })),
        ops: array(struct({ key: string, value: float64, remove: boolean })),
      }),
    ),
    validateOnly: boolean,
  },
  response: {
    throttleTimeMs: int32.or(0),
    entries: array(
      struct({
        errorCode: int16,
        errorMessage: string.nullable(),
        entity: array(struct({ entityType: string, entityName: string.nullable() })),
      }),
    ),
  },
});

export const alterClientQuotasHandler = defineHandler(alterClientQuotas, {
  async handle({ run, context, caller }, { entries, validateOnly }) {
    const problems = await longWork(context, caller).map(entries, ({ entity }) =>
      validateQuotaEntity(entity),
    );
    const accepted = entries.filter((_, at) => problems[at] === undefined);
    const { results = [] } = await run(requests.alterClientQuotas, {
      validateOnly,
      alterations: accepted.map(({ entity, ops }) => ({
        entity: toQuotaEntity(entity),
        changes: ops.map(({ key, value, remove }) => (remove ? { name: key } : { name: key, value })),
      })),
    });
    let next = 0;
    return {
      entries: await longWork(context, caller).map(entries, ({ entity }, at) => ({
        ...errorFields(problems[at] ?? results[next++]?.error),
        entity,
      })),
    };
  },
  errorResponse: ({ entries }, error) => ({
    entries: entries.map(({ entity }) => ({ ...errorFields(error), entity })),
  }),
});
