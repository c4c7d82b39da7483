// Converts the entities of client quotas to and from Kafka's format. In Kafka, a null name denotes the
// default for all users, client IDs or addresses that have no quota of their own.

import { errorDetail, type QuotaEntity, type ResponseError } from '@tidemark/messages';

const FIELDS = { user: 'user', 'client-id': 'clientId', ip: 'ip' } as const;

/** Undefined for a type that has no quotas. */
export const quotaEntityField = (entityType: string): keyof QuotaEntity | undefined =>
  Object.hasOwn(FIELDS, entityType) ? FIELDS[entityType as keyof typeof FIELDS] : undefined;

interface Component {
  readonly entityType: string;
  readonly entityName: string | null;
}

/**
 * Returns an error if the entity is invalid. An empty name is an error in Kafka and must be rejected here,
 * because the `api` package would take it for the default entity (Kafka's null).
 */
export function validateQuotaEntity(components: readonly Component[]): ResponseError | undefined {
  const types = components.map(({ entityType }) => entityType);
  const unknown = types.find((type) => quotaEntityField(type) === undefined);
  const empty = components.find(({ entityName }) => entityName === '');
  const problem =
    unknown !== undefined
      ? `quotas apply to ${Object.keys(FIELDS).join(', ')}, not to ${JSON.stringify(unknown)}`
      : empty !== undefined
        ? `the name of the ${empty.entityType} is empty`
        : new Set(types).size < types.length
          ? 'the entity has two names of the same type'
          : undefined;
  return problem === undefined ? undefined : errorDetail('INVALID_REQUEST', problem);
}

export const toQuotaEntity = (components: readonly Component[]): QuotaEntity =>
  Object.fromEntries(
    components.map(({ entityType, entityName }) => [quotaEntityField(entityType)!, entityName ?? '']),
  );

export const toQuotaComponents = (entity: QuotaEntity): Component[] =>
  Object.entries(FIELDS).flatMap(([entityType, field]) => {
    const name = entity[field];
    return name === undefined ? [] : [{ entityType, entityName: name === '' ? null : name }];
  });
