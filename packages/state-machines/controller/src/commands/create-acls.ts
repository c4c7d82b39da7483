// CreateAcls: creating an existing ACL has no effect.

import { listOf, struct, type CodecValue } from '@tidemark/codec';
import { failure } from '@tidemark/core';
import { isValidName, MAX_PRINCIPAL_LENGTH, tooManyEntriesFailure } from '../access-names.ts';
import { aclFields, aclKey, CLUSTER_RESOURCE, type AclBinding } from '../access.ts';
import { plainResultCodec } from '../field-codecs.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { defineCommand, commandResult } from './command.ts';

/** All nodes keep the ACLs in memory, and each uncached authorization checks all of them. */
const MAX_ACLS = 50_000;

export const createAcls = defineCommand({
  type: 'createAcls',
  code: 18,
  fields: { bindings: listOf(struct(aclFields)) },
  response: { results: listOf(plainResultCodec) },
  // An operator may need an ACL to stop the client that has filled the cluster.
  growth: () => 'existing',
  handle: ({ bindings }, { image }) => {
    const { acls } = image.access;
    const records: MetadataRecord[] = [];
    const added = new Set<string>();
    const results = bindings.map((binding): CodecValue<typeof plainResultCodec> => {
      const wrong = bindingProblem(binding);
      if (wrong !== undefined) return failure('INVALID_REQUEST', wrong);
      const key = aclKey(binding);
      if (acls.get(key) !== undefined || added.has(key)) return { ok: true };
      if (acls.size + added.size >= MAX_ACLS) return tooManyEntriesFailure(MAX_ACLS);
      added.add(key);
      records.push({ type: 'acl', ...binding });
      return { ok: true };
    });
    return commandResult({ results }, records);
  },
});

function bindingProblem({
  resourceType,
  resourceName,
  patternType,
  principal,
  host,
}: AclBinding): string | undefined {
  if (!isValidName(resourceName)) return `${JSON.stringify(resourceName)} is not a valid resource name`;
  if (resourceType === 'cluster' && (resourceName !== CLUSTER_RESOURCE || patternType !== 'literal')) {
    return `the name of the cluster resource is ${CLUSTER_RESOURCE}, with pattern type literal`;
  }
  if (!isValidName(principal, MAX_PRINCIPAL_LENGTH) || !/^User:./.test(principal)) {
    return `${JSON.stringify(principal)} is not a principal: use User:NAME, or User:* for all users`;
  }
  if (host !== '*' && !/^[0-9a-fA-F:.]{2,45}$/.test(host)) {
    return `${JSON.stringify(host)} is not an IP address: use one, or * for all addresses`;
  }
  return undefined;
}
