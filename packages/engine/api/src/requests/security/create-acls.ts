// SecurityService.CreateAcls.

import { accessRules, type AclBinding } from '@tidemark/controller';
import { failure, type Failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type AclOutput,
  type CreateAclsRequestOutput,
  type CreateAclsResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { validateIpAddress } from '../../access/ip-address-validation.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { submitDivided } from '../divided-command.ts';
import { parseAclFilter } from './acl-filter.ts';

function bindingOf(context: NodeContext, acl: AclOutput): AclBinding | Failure {
  const filter = parseAclFilter(acl);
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
  const wrongHost = acl.host === '*' ? undefined : validateIpAddress(context, acl.host);
  return wrongHost === undefined ? (filter as AclBinding) : failure('INVALID_REQUEST', wrongHost);
}

export const createAcls = defineRequest({
  name: 'CreateAcls',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    { acls }: CreateAclsRequestOutput,
    call: ApiCall,
  ): Promise<CreateAclsResponse> {
    const wanted = await longWork(context, call.caller).map(acls, (acl) => bindingOf(context, acl));
    const unenforced = accessRules(context.metadata.image, context.config) === undefined;
    if (unenforced && !wanted.every(isFailure)) {
      context.log.warn(
        {},
        'ACLs were created but are not enforced, because no authorizer is configured (authorizer.class.name)',
      );
    }
    const results = await submitDivided(context, call, wanted, {
      command: (bindings) => ({ type: 'createAcls', bindings }),
      results: (response) => response.results,
    });
    return {
      results: results.map((result) => (isFailure(result) ? { error: failureDetail(result) } : {})),
      unenforced,
    };
  },
});
