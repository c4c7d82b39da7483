// SecurityService.CreateAcls.

import { failure, type Failure, isFailure } from '@tidemark/core';
import { type AclBinding } from '@tidemark/controller';
import {
  failureDetail,
  type AclOutput,
  type CreateAclsRequestOutput,
  type CreateAclsResponse,
} from '@tidemark/messages';
import type { NodeContext } from '../../node.ts';
import { addressProblem } from '../../access/address-problem.ts';
import { openToAll } from '../../access/authorizer.ts';
import { decided, inPlace } from '../decided.ts';
import { onCluster } from '../../access/access-rule.ts';
import { filterOf } from './acl-filter.ts';
import { type Call, defineRequest } from '../../request.ts';

function bindingOf(context: NodeContext, acl: AclOutput): AclBinding | Failure {
  const filter = filterOf(acl);
  if (isFailure(filter)) return filter;
  const fields = [
    'resourceType',
    'resourceName',
    'patternType',
    'principal',
    'host',
    'operation',
    'permission',
  ] as const;
  const missing = fields.find((field) => filter[field] === undefined);
  if (missing !== undefined) {
    return failure('INVALID_REQUEST', `an ACL needs all fields, but ${missing} is empty`);
  }
  const wrongHost = acl.host === '*' ? undefined : addressProblem(context, acl.host);
  return wrongHost === undefined ? (filter as AclBinding) : failure('INVALID_REQUEST', wrongHost);
}

export const createAcls = defineRequest({
  name: 'CreateAcls',
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    { acls }: CreateAclsRequestOutput,
    call: Call,
  ): Promise<CreateAclsResponse> {
    const wanted = acls.map((acl) => bindingOf(context, acl));
    const bindings = wanted.flatMap((each) => (isFailure(each) ? [] : [each]));
    if (bindings.length > 0 && context.authorizer === openToAll) {
      context.log.warn(
        {},
        'ACLs were created but are not enforced, because no authorizer is configured (authorizer.class.name)',
      );
    }
    const response = await decided(context, call, { type: 'createAcls', bindings }, 0);
    return {
      results: inPlace(wanted, response).map((result) =>
        isFailure(result) ? { error: failureDetail(result) } : {},
      ),
      unenforced: context.authorizer === openToAll,
    };
  },
});
