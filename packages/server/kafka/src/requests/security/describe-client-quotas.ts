// DescribeClientQuotas (KIP-546).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { TidemarkError } from '@tidemark/core';
import type { QuotaEntity } from '@tidemark/messages';
import { defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { toQuotaComponents, quotaEntityField } from './quota-entities.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';

const { array, boolean, float64, int16, int32, int8, string, struct } = kafkaTypes;

export const describeClientQuotas = defineApi({
  key: 48,
  name: 'DescribeClientQuotas',
  versions: [0, 1],
  flexibleSince: 1,
  request: {
    components: array(struct({ entityType: string, matchType: int8, match: string.nullable() })),
    strict: boolean,
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable(),
    entries: array(
      struct({
        entity: array(struct({ entityType: string, entityName: string.nullable() })),
        values: array(struct({ key: string, value: float64 })),
      }),
    ).nullable(),
  },
});

type Filter = RequestOf<typeof describeClientQuotas>['components'][number];

const EXACT = 0;
const DEFAULT = 1;
const ANY = 2;

/** Throws if no quota could match the filter. */
function checkFilter(components: readonly Filter[]): void {
  const types = components.map(({ entityType }) => entityType);
  const unknown = types.find((type) => type !== '' && quotaEntityField(type) === undefined);
  if (unknown !== undefined) {
    throw new TidemarkError('UNSUPPORTED_VERSION', `there are no quotas for ${JSON.stringify(unknown)}`);
  }
  const problem = types.includes('')
    ? 'the filter has an empty entity type'
    : new Set(types).size < types.length
      ? 'the filter has an entity type twice'
      : types.includes('ip') && types.length > 1
        ? 'Invalid entity filter component combination: ip cannot be combined with user or client-id'
        : undefined;
  if (problem !== undefined) throw new TidemarkError('INVALID_REQUEST', problem);
  for (const { entityType, matchType, match } of components) {
    if (match === null ? matchType === DEFAULT || matchType === ANY : matchType === EXACT) continue;
    throw new TidemarkError(
      'INVALID_REQUEST',
      `the filter for ${entityType} has match type ${matchType}: use 0 with a name, or 1 (default) or 2 (any) without one`,
    );
  }
}

function fits({ entityType, matchType, match }: Filter, entity: QuotaEntity): boolean {
  const name = entity[quotaEntityField(entityType)!];
  if (matchType === EXACT) return name === match;
  return matchType === DEFAULT ? name === '' : name !== undefined;
}

export const describeClientQuotasHandler = defineHandler(describeClientQuotas, {
  async handle({ run }, { components, strict }) {
    checkFilter(components);
    const { error, quotas = [] } = await run(requests.describeClientQuotas, {});
    const found = quotas.filter(
      ({ entity }) =>
        components.every((filter) => fits(filter, entity ?? {})) &&
        // Strict: the entity has no other types than those of the filter.
        (!strict || toQuotaComponents(entity ?? {}).length === components.length),
    );
    return {
      ...errorFields(error),
      entries: found.map(({ entity, values = [] }) => ({
        entity: toQuotaComponents(entity ?? {}),
        values: values.map(({ name = '', value = 0 }) => ({ key: name, value: Number(value) })),
      })),
    };
  },
  errorResponse: (_request, error) => ({ ...errorFields(error), entries: null }),
});
