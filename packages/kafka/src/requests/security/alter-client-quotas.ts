// AlterClientQuotas (KIP-546).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { serve } from '../../server/handler.ts';
import { errorOf } from '../partition-error.ts';
import { entityOf, entityProblem } from './quota-entities.ts';
import { api } from '../../wire/api.ts';

const { array, boolean, float64, int16, int32, string, struct } = kafkaTypes;

export const alterClientQuotas = api({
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

export const alterClientQuotasHandler = serve(alterClientQuotas, {
  async handle({ run }, { entries, validateOnly }) {
    const problems = entries.map(({ entity }) => entityProblem(entity));
    const accepted = entries.filter((_, at) => problems[at] === undefined);
    const { results = [] } = await run(requests.alterClientQuotas, {
      validateOnly,
      alterations: accepted.map(({ entity, ops }) => ({
        entity: entityOf(entity),
        changes: ops.map(({ key, value, remove }) => (remove ? { name: key } : { name: key, value })),
      })),
    });
    const left = [...results];
    return {
      entries: entries.map(({ entity }, at) => ({ ...errorOf(problems[at] ?? left.shift()?.error), entity })),
    };
  },
  refuse: ({ entries }, error) => ({
    entries: entries.map(({ entity }) => ({ ...errorOf(error), entity })),
  }),
});
