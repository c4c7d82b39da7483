// Validates the filters of ACL requests.

import { validateAclEnums, failure, type Failure } from '@tidemark/core';
import { type AclFilter } from '@tidemark/controller';
import { type AclOutput } from '@tidemark/messages';

/** Omits empty fields from the filter. Fails on unknown values. */
export function parseAclFilter(acl: AclOutput | null): AclFilter | Failure {
  const { resourceType = '', resourceName = '', patternType = '', principal = '', host = '' } = acl ?? {};
  const { operation = '', permission = '' } = acl ?? {};
  const given = { resourceType, patternType, operation, permission };
  const problem = validateAclEnums(given);
  if (problem !== undefined) return failure('INVALID_REQUEST', problem);
  const filter = { resourceName, principal, host, ...given };
  return Object.fromEntries(Object.entries(filter).filter(([, value]) => value !== ''));
}
