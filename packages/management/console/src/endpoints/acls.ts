// Access control lists, and what they decide.

import { isDeepStrictEqual } from 'node:util';
import { checkAcl, formatAccessReason, formatAcl } from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';

const access = z.object({
  principal: nameInput,
  operation: nameInput,
  resourceType: nameInput,
  resourceName: nameInput,
});
/** One ACL. Empty fields are rejected, because a deletion would treat an empty field as a wildcard. */
const acl = access.extend({ patternType: nameInput, host: nameInput, permission: nameInput });

export const aclEndpoints = {
  acls: query({
    summary: 'Lists the ACLs.',
    input: z.object(pagingInput),
    output: z.object(pageOutput(acl)),
    handle: async (paging, { admin }) => pageOf(await admin.security.describeAcls(), paging, formatAcl),
  }),
  'acls/enforcement': query({
    summary: 'Says whether ACLs are enforced.',
    input: z.object({}),
    output: z.object({ isEnforced: z.boolean() }),
    async handle(_input, { admin, user }) {
      const { reason } = await admin.security.explainAccess({
        ...user,
        operation: 'describe',
        resourceType: 'cluster',
        resourceName: 'kafka-cluster',
      });
      return { isEnforced: reason !== 'no-authorizer' };
    },
  }),
  'acls/explain': query({
    summary: 'Says whether a user may do something, and why.',
    input: access.extend({ host: nameInput.optional() }),
    output: z.object({
      isAllowed: z.boolean(),
      aclsWouldAllow: z.boolean().optional().describe('Only while ACLs are not enforced.'),
      reason: z.string(),
      acl: acl.optional(),
    }),
    async handle({ host, ...wanted }, { admin }) {
      checkAcl(wanted);
      const result = await admin.security.explainAccess({ ...wanted, host });
      return { ...result, isAllowed: result.allowed, reason: formatAccessReason(result) };
    },
  }),
  'acls/add': action({
    summary: 'Adds an ACL, and then removes the one that it replaces.',
    input: z.object({ acl, replaces: acl.optional() }),
    output: z.object({}),
    audit: (input) => input,
    async handle({ acl: added, replaces }, { admin }) {
      checkAcl(added);
      await admin.security.createAcls([added]);
      if (replaces !== undefined && !isDeepStrictEqual(added, replaces))
        await admin.security.deleteAcls(replaces);
      return {};
    },
  }),
  'acls/remove': action({
    summary: 'Removes one ACL.',
    input: acl,
    output: z.object({}),
    audit: (input) => input,
    handle: (removed, { admin }) => admin.security.deleteAcls(removed).then(() => ({})),
  }),
};
