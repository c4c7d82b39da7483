// SecurityService.ExplainAccess: returns whether an operation is allowed, and which ACL decides it.

import { failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type ExplainAccessRequestOutput,
  type ExplainAccessResponse,
} from '@tidemark/messages';
import type { NodeContext } from '../../node.ts';
import { aclAuthorizerOf } from '../../access/authorizer.ts';
import { whenCurrent } from '../linearizable.ts';
import { onCluster } from '../../access/access-rule.ts';
import { filterOf } from './acl-filter.ts';
import { defineRequest } from '../../request.ts';

export const explainAccess = defineRequest({
  name: 'ExplainAccess',
  allow: onCluster('describe'),
  async handle(
    context: NodeContext,
    { principal, host, operation, resourceType, resourceName }: ExplainAccessRequestOutput,
  ): Promise<ExplainAccessResponse> {
    const acl = filterOf({
      principal,
      host,
      operation,
      resourceType,
      resourceName,
      patternType: '',
      permission: '',
    });
    if (isFailure(acl)) return { error: failureDetail(acl) };
    const { operation: asked, resourceType: type } = acl;
    if (principal === '' || asked === undefined || type === undefined || resourceName === '') {
      const message = 'principal, operation, resource type and resource name are required';
      return { error: failureDetail(failure('INVALID_REQUEST', message)) };
    }
    const error = await whenCurrent(context, { allowStale: false, timeoutMs: 0 });
    if (error !== undefined) return { error };
    const caller = { principal, host, clientId: '' };
    const decision = context.authorizer.explain(caller, asked, type, resourceName);
    if (decision.reason !== 'no-authorizer') return decision;
    // Operators test their ACLs before they enable the authorizer.
    const { allowed, reason, ...rest } = aclAuthorizerOf(context).explain(caller, asked, type, resourceName);
    return { ...decision, ...rest, aclsWouldAllow: allowed, aclsReason: reason };
  },
});
