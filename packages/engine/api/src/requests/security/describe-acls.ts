// SecurityService.DescribeAcls.

import { matchesAclFilter, type AclBinding } from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import { failureDetail, type DescribeAclsRequestOutput, type DescribeAclsResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { aclsCost } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { parseAclFilter } from './acl-filter.ts';

export const describeAcls = defineRequest({
  name: 'DescribeAcls',
  cost: aclsCost,
  allow: onCluster('describe'),
  async handle(
    context: NodeContext,
    request: DescribeAclsRequestOutput,
    call: ApiCall,
  ): Promise<DescribeAclsResponse> {
    const filter = parseAclFilter(request.filter);
    if (isFailure(filter)) return { error: failureDetail(filter) };
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    if (error !== undefined) return { error };
    const order = (acl: AclBinding): string =>
      [acl.resourceType, acl.resourceName, acl.principal, acl.operation].join(' ');
    const work = longWork(context, call.caller);
    const found: { readonly acl: AclBinding; readonly key: string }[] = [];
    await work.forEach(context.metadata.image.access.acls.values(), (acl) => {
      if (matchesAclFilter(acl, filter)) found.push({ acl, key: order(acl) });
    });
    return { acls: (await work.sort(found)).map(({ acl }) => acl) };
  },
});
