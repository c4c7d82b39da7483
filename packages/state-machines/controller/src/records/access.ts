// Records about SCRAM credentials, ACLs and client quotas.

import { nullable, text } from '@tidemark/codec';
import {
  aclFields,
  aclKey,
  aclTable,
  previousScramSecret,
  previousScramTable,
  quotaEntity,
  quotaEntityFields,
  quotaKey,
  quotaName,
  quotaTable,
  scramKey,
  scramName,
  scramSecret,
  scramTable,
  type QuotaEntity,
  type QuotaName,
} from '../access.ts';
import { double } from '../field-codecs.ts';
import type { ImageDraft } from '../image/image-draft.ts';
import type { ImageContents } from '../image/metadata-image.ts';
import { changedValues, defineRecord } from './record.ts';

/** Sets a user's credential, and removes the previous one. */
export const scramCredential = defineRecord({
  type: 'scramCredential',
  code: 10,
  key: scramName,
  fields: scramSecret,
  apply: ({ parts }, { type: _, ...credential }) => {
    scramTable.put(parts, credential);
    previousScramTable.delete(parts, scramKey(credential));
  },
  stored: (now, before) => scramTable.changes(now, before),
});

/** Follows the `scramCredential` record of a rotation in the same batch. */
export const previousScramCredential = defineRecord({
  type: 'previousScramCredential',
  code: 11,
  key: scramName,
  fields: previousScramSecret,
  apply: ({ parts }, { type: _, ...credential }) => previousScramTable.put(parts, credential),
  stored: (now, before) => previousScramTable.changes(now, before),
});

export const removeScramCredential = defineRecord({
  type: 'removeScramCredential',
  code: 20,
  key: scramName,
  fields: {},
  apply: ({ parts }, name) => {
    scramTable.delete(parts, scramKey(name));
    previousScramTable.delete(parts, scramKey(name));
  },
});

export const acl = defineRecord({
  type: 'acl',
  code: 12,
  key: aclFields,
  fields: {},
  apply: ({ parts }, { type: _, ...binding }) => aclTable.put(parts, binding),
  stored: (now, before) => aclTable.changes(now, before),
});

export const removeAcl = defineRecord({
  type: 'removeAcl',
  code: 21,
  key: aclFields,
  fields: {},
  apply: ({ parts }, binding) => aclTable.delete(parts, aclKey(binding)),
});

interface QuotaRecord extends QuotaEntity {
  readonly name: QuotaName;
  readonly value: number | null;
}

function applyQuota({ parts }: ImageDraft, { name, value, ...entity }: QuotaRecord): void {
  const key = quotaKey(entity);
  const values = new Map(quotaTable.of(parts).get(key)?.values);
  if (value === null) values.delete(name);
  else values.set(name, value);
  if (values.size === 0) quotaTable.delete(parts, key);
  else quotaTable.put(parts, { ...quotaEntity(entity), values });
}

/** Returns the changed quotas with the value of each, or undefined if it was removed. */
const changedQuotas = (now: ImageContents, before: ImageContents) =>
  quotaTable
    .changes(now, before)
    .flatMap(([quota, after]) =>
      changedValues(after?.values, quotaTable.of(before).get(quotaKey(quota))?.values).map(
        ([name, value]) => ({ quota, name, fields: value === undefined ? undefined : { value } }),
      ),
    );

/** A null `value` removes the quota. */
export const clientQuota = defineRecord({
  type: 'clientQuota',
  code: 13,
  key: { ...quotaEntityFields, name: quotaName },
  fields: { value: nullable(double) },
  apply: applyQuota,
  stored: (now, before) =>
    changedQuotas(now, before).flatMap(({ quota: { ip, ...entity }, name, fields }) =>
      ip === undefined ? [[{ ...quotaEntity(entity), name }, fields] as const] : [],
    ),
});

/** Sets a quota of an IP address. A null `value` removes it. */
export const ipQuota = defineRecord({
  type: 'ipQuota',
  code: 22,
  key: { ip: text, name: quotaName },
  fields: { value: nullable(double) },
  apply: applyQuota,
  stored: (now, before) =>
    changedQuotas(now, before).flatMap(({ quota: { ip }, name, fields }) =>
      ip === undefined ? [] : [[{ ip, name }, fields] as const],
    ),
});
