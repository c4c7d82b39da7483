// ACLs as text, and checks that need no cluster.
import type { AclEntry } from '@tidemark/client';
import { aclWordProblem } from '@tidemark/core';
import { invalidInput } from '../operation-error.ts';

/** Formats an ACL as one line: `allow User:ann write on topic orders from *`. */
export const aclSentence = (acl: AclEntry): string =>
  `${acl.permission} ${acl.principal} ${acl.operation} on ${acl.resourceType} ${acl.resourceName}${
    acl.patternType === 'prefixed' ? '…' : ''
  } from ${acl.host}`;

/** Throws an `OperationError` for unknown values and for a principal without its type. `where` names the ACL in a file. */
export function checkAcl(acl: Partial<AclEntry>, where = ''): void {
  const prefix = where === '' ? '' : `${where}: `;
  const problem = aclWordProblem(acl);
  if (problem !== undefined) throw invalidInput(`${prefix}${problem}`);
  const { principal } = acl;
  if (principal === undefined || /^User:./.test(principal)) return;
  throw invalidInput(
    `${prefix}${JSON.stringify(principal)} is not a principal`,
    `use User:${principal || 'NAME'}`,
  );
}
