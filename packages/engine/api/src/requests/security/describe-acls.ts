// SecurityService.DescribeAcls.

import { matchesAclFilter, type AclBinding } from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import { failureDetail, type DescribeAclsRequestOutput, type DescribeAclsResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { aclsCost } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { parseAclFilter } from './acl-filter.ts';

export const describeAcls = defineRequest({
  name: 'DescribeAcls',
  cost: aclsCost,
  allow: onCluster('describe'),
  async handle(context: NodeContext, request: DescribeAclsRequestOutput): Promise<DescribeAclsResponse> {
    const filter = parseAclFilter(request.filter);
    if (isFailure(filter)) return { error: failureDetail(filter) };
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    if (error !== undefined) return { error };
    const order = (acl: AclBinding): string =>
      [acl.resourceType, acl.resourceName, acl.principal, acl.operation].join(' ');
    const acls = [...context.metadata.image.access.acls.values()]
      .filter((acl) => matchesAclFilter(acl, filter))
      .map((acl) => ({ acl, key: order(acl) }))
      .sort((a, b) => (a.key < b.key ? -1 : 1))
      .map(({ acl }) => acl);
    return { acls };
  },
});
