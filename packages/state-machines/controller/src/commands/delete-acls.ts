// DeleteAcls: deletes the ACLs that match a filter.

import { listOf, optional, struct, text, type CodecValue } from '@tidemark/codec';
import { aclOperations, aclPatternTypes, aclPermissions, aclResourceTypes } from '@tidemark/core';
import { aclFields, type AclBinding, aclKey } from '../access.ts';
import { enumOf } from '../field-codecs.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { defineCommand, commandResult } from './command.ts';

/** An undefined field matches any value. */
const aclFilter = struct({
  resourceType: optional(enumOf(...aclResourceTypes)),
  resourceName: optional(text),
  patternType: optional(enumOf(...aclPatternTypes)),
  principal: optional(text),
  host: optional(text),
  operation: optional(enumOf(...aclOperations)),
  permission: optional(enumOf(...aclPermissions)),
});
export type AclFilter = CodecValue<typeof aclFilter>;

export const deleteAcls = defineCommand({
  type: 'deleteAcls',
  code: 19,
  fields: { filters: listOf(aclFilter) },
  /** Deleted ACLs for each filter. An ACL that matches several filters is listed under the first. */
  response: { results: listOf(struct({ deleted: listOf(struct(aclFields)) })) },
  handle: ({ filters }, { image }) => {
    const { acls } = image.access;
    const index = new AclFilterIndex();
    filters.forEach((filter, at) => index.add(filter, at));
    const candidates = filters.every(isComplete)
      ? new Set(filters.flatMap((filter) => acls.get(aclKey(filter)) ?? []))
      : acls.values();
    const results = filters.map(() => ({ deleted: [] as AclBinding[] }));
    for (const binding of candidates) results[index.firstMatch(binding)]?.deleted.push(binding);
    const records = results.flatMap(({ deleted }) =>
      deleted.map((binding): MetadataRecord => ({ type: 'removeAcl', ...binding })),
    );
    return commandResult({ results }, records);
  },
});

type Field = keyof AclFilter;
const FIELDS = Object.keys(aclFields) as readonly Field[];

const isComplete = (filter: AclFilter): filter is AclBinding =>
  FIELDS.every((field) => filter[field] !== undefined);

const indexKey = (fields: readonly Field[], acl: AclFilter): string =>
  JSON.stringify(fields.map((field) => acl[field]));

/** Filters are indexed by the fields that they set, so the time per ACL does not grow with their number. */
export class AclFilterIndex {
  readonly #byFields = new Map<
    string,
    { readonly fields: readonly Field[]; readonly first: Map<string, number> }
  >();

  /** The positions must rise. */
  add(filter: AclFilter, position: number): void {
    const fields = FIELDS.filter((field) => filter[field] !== undefined);
    const index = this.#byFields.get(fields.join()) ?? { fields, first: new Map<string, number>() };
    this.#byFields.set(fields.join(), index);
    const key = indexKey(fields, filter);
    if (!index.first.has(key)) index.first.set(key, position);
  }

  /** Returns the position of the first filter that the ACL matches, or Infinity. */
  firstMatch(binding: AclBinding): number {
    let position = Infinity;
    for (const { fields, first } of this.#byFields.values())
      position = Math.min(position, first.get(indexKey(fields, binding)) ?? Infinity);
    return position;
  }
}

/** Whether the ACL matches the filter. */
export function matchesAclFilter(binding: AclBinding, filter: AclFilter): boolean {
  return (Object.keys(filter) as (keyof AclFilter)[]).every(
    (key) => filter[key] === undefined || filter[key] === binding[key],
  );
}
