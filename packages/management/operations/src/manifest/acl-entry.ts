// ACLs as text, and checks that need no cluster.
import type { AclEntry } from '@tidemark/client/admin';
import { validateAclEnums } from '@tidemark/core';
import { invalidInputError } from '../operation-error.ts';

/** Formats an ACL as one line: `allow User:ann write on topic orders from *`. */
export const formatAcl = (acl: AclEntry): string =>
  `${acl.permission} ${acl.principal} ${acl.operation} on ${acl.resourceType} ${acl.resourceName}${
    acl.patternType === 'prefixed' ? '…' : ''
  } from ${acl.host}`;

/**
 * Throws an `OperationError` for unknown values and for a principal without its type. `where` names the ACL
 * in a file.
 */
export function checkAcl(acl: Partial<AclEntry>, where = ''): void {
  const prefix = where === '' ? '' : `${where}: `;
  const problem = validateAclEnums(acl);
  if (problem !== undefined) throw invalidInputError(`${prefix}${problem}`);
  const { principal } = acl;
  if (principal === undefined || /^User:./.test(principal)) return;
  throw invalidInputError(
    `${prefix}${JSON.stringify(principal)} is not a principal`,
    `use User:${principal || 'NAME'}`,
  );
}
