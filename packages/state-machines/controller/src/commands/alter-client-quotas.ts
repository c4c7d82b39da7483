// AlterClientQuotas (KIP-546).

import { flag, listOf, nullable, struct, text, type CodecValue } from '@tidemark/codec';
import { failure } from '@tidemark/core';
import { isValidName, MAX_PRINCIPAL_LENGTH, tooManyEntriesFailure } from '../access-names.ts';
import {
  IP_QUOTA,
  quotaEntity,
  quotaEntityFields,
  quotaKey,
  quotaName,
  type QuotaEntity,
  type QuotaName,
} from '../access.ts';
import { double, plainResultCodec } from '../field-codecs.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { defineCommand, commandResult } from './command.ts';

/** The number of quotas is limited because all nodes keep them in memory. */
const MAX_QUOTAS = 100_000;

const alteration = struct({
  ...quotaEntityFields,
  /** A null `value` removes the quota. */
  changes: listOf(struct({ name: quotaName, value: nullable(double) })),
});
export type QuotaAlteration = CodecValue<typeof alteration> & QuotaEntity;

/** Errors: INVALID_REQUEST, POLICY_VIOLATION. */
export const alterClientQuotas = defineCommand({
  type: 'alterClientQuotas',
  code: 20,
  fields: { alterations: listOf(alteration), validateOnly: flag },
  /** The IP address of each alteration, or null for those of users and clients. */
  optional: { ips: listOf(nullable(text)) },
  response: { results: listOf(plainResultCodec) },
  growth: () => 'existing',
  handle: ({ alterations, validateOnly, ips = [] }, { image }) => {
    const { quotas } = image.access;
    const records: MetadataRecord[] = [];
    const added = new Set<string>();
    const seen = new Set<string>();
    const results = alterations.map((given, at): CodecValue<typeof plainResultCodec> => {
      const ip = ips[at] ?? undefined;
      const wanted = { ...given, ip };
      const { changes } = wanted;
      const key = quotaKey(wanted);
      const wrong = seen.has(key)
        ? 'the request contains this entity more than once'
        : alterationProblem(wanted);
      if (wrong !== undefined) return failure('INVALID_REQUEST', wrong);
      seen.add(key);
      if (quotas.get(key) === undefined && changes.some(({ value }) => value !== null)) {
        if (quotas.size + added.size >= MAX_QUOTAS) return tooManyEntriesFailure(MAX_QUOTAS);
        added.add(key);
      }
      const entity = quotaEntity(wanted);
      for (const { name, value } of changes) {
        if ((quotas.get(key)?.values.get(name) ?? null) !== value) {
          records.push(
            ip === undefined
              ? { type: 'clientQuota', ...entity, name, value }
              : { type: 'ipQuota', ip, name, value },
          );
        }
      }
      return { ok: true };
    });
    return commandResult({ results }, validateOnly ? [] : records);
  },
});

function alterationProblem({ user, clientId, ip, changes }: QuotaAlteration): string | undefined {
  const isIp = ip !== undefined;
  if (user === undefined && clientId === undefined && !isIp) {
    return 'a quota needs a user, a client ID or both, or an IP address';
  }
  if (isIp && (user !== undefined || clientId !== undefined)) {
    return 'Invalid quota entity combination: a quota for an IP address cannot have a user or client ID';
  }
  for (const name of [user, clientId, ip]) {
    if (name !== undefined && name !== '' && !isValidName(name, MAX_PRINCIPAL_LENGTH)) {
      return `${JSON.stringify(name)} is not a valid name of a user, client or IP address`;
    }
  }
  if (user?.startsWith('User:') === true && changes.some(({ value }) => value !== null))
    return `${JSON.stringify(user)} is a principal, but a quota takes the name of its user: omit "User:"`;
  if (new Set(changes.map(({ name }) => name)).size < changes.length)
    return 'the request changes a quota more than once';
  const foreign = changes.find(({ name }) => (name === IP_QUOTA) !== isIp);
  if (foreign !== undefined) {
    return isIp
      ? `${foreign.name} does not apply to IP addresses: use ${IP_QUOTA}, or give the client its own user or client ID`
      : `${IP_QUOTA} applies to IP addresses, not to users or clients`;
  }
  const bad = changes.find(({ name, value }) => value !== null && !isQuota(name, value));
  if (bad === undefined) return undefined;
  return `${bad.name} is ${bad.value}: use a ${FRACTIONAL.has(bad.name) ? '' : 'whole '}number above 0`;
}

/** The quotas that may be fractional. As in Kafka, the others are whole numbers. */
const FRACTIONAL: ReadonlySet<QuotaName> = new Set(['request_percentage', 'controller_mutation_rate']);

const isQuota = (name: QuotaName, value: number): boolean =>
  value > 0 && value <= Number.MAX_SAFE_INTEGER && (FRACTIONAL.has(name) || Number.isInteger(value));
