// Explains the result of `explainAccess` in words.
import type { AccessExplanation } from '@tidemark/client/admin';

const REASONS: Readonly<Record<string, string>> = {
  'no-authorizer': 'everything is allowed, because no authorizer is configured',
  'super-user': 'the principal is in super.users',
  'allowed-by-acl': 'this ACL allows it',
  'denied-by-acl': 'this ACL denies it',
  'no-acl-allows': 'ACLs exist for the resource, and none allows it',
  'own-namespace': "the resource is in the user's namespace",
  'outside-namespace': "the resource is outside of the user's namespace",
  'locked-user': 'the user was removed from its namespace; see `tidemark user unlock`',
  'no-acl-found': 'no ACL exists for the resource (allow.everyone.if.no.acl.found decides)',
  'internal-topic': 'the records of an internal topic need an ACL with its exact name',
};

export const formatAccessReason = ({ reason, aclsWouldAllow, aclsReason }: AccessExplanation): string => {
  const text = REASONS[reason] ?? reason;
  if (aclsReason === undefined) return text;
  const verb = aclsWouldAllow === true ? 'allow' : 'deny';
  return `${text}; the ACLs would ${verb} it: ${REASONS[aclsReason] ?? aclsReason}`;
};
