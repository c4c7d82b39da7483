// SecurityService.ExplainAccess: returns whether an operation is allowed, and which ACL decides it.

import { failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type ExplainAccessRequestOutput,
  type ExplainAccessResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { aclAuthorizerOf } from '../../access/authorizer.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { parseAclFilter } from './acl-filter.ts';

export const explainAccess = defineRequest({
  name: 'ExplainAccess',
  cost: perEntry,
  allow: onCluster('describe'),
  async handle(
    context: NodeContext,
    { principal, host, operation, resourceType, resourceName }: ExplainAccessRequestOutput,
  ): Promise<ExplainAccessResponse> {
    const acl = parseAclFilter({
      principal,
      host,
      operation,
      resourceType,
      resourceName,
      patternType: '',
      permission: '',
    });
    if (isFailure(acl)) return { error: failureDetail(acl) };
    const { operation: requested, resourceType: type } = acl;
    if (principal === '' || requested === undefined || type === undefined || resourceName === '') {
      const message = 'principal, operation, resource type and resource name are required';
      return { error: failureDetail(failure('INVALID_REQUEST', message)) };
    }
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    if (error !== undefined) return { error };
    const caller = { principal, host, clientId: '' };
    const decision = context.authorizer.explain(caller, requested, type, resourceName);
    if (decision.reason !== 'no-authorizer') return decision;
    // No authorizer is enabled. Also report what the ACLs would decide, so that operators can test them
    // before enabling one.
    const { allowed, reason, ...rest } = aclAuthorizerOf(context).explain(
      caller,
      requested,
      type,
      resourceName,
    );
    return { ...decision, ...rest, aclsWouldAllow: allowed, aclsReason: reason };
  },
});
