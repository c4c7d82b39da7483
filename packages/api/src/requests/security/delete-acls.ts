// SecurityService.DeleteAcls: deletes the ACLs that match filters.

import { isFailure } from '@tidemark/core';
import { failureDetail, type DeleteAclsRequestOutput, type DeleteAclsResponse } from '@tidemark/messages';
import type { NodeContext } from '../../node.ts';
import { decided, inPlace } from '../decided.ts';
import { onCluster } from '../../access/access-rule.ts';
import { filterOf } from './acl-filter.ts';
import { type Call, defineRequest } from '../../request.ts';

export const deleteAcls = defineRequest({
  name: 'DeleteAcls',
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    request: DeleteAclsRequestOutput,
    call: Call,
  ): Promise<DeleteAclsResponse> {
    const wanted = request.filters.map(filterOf);
    const filters = wanted.flatMap((each) => (isFailure(each) ? [] : [each]));
    const response = await decided(context, call, { type: 'deleteAcls', filters }, 0);
    return {
      results: inPlace(wanted, response).map((result) =>
        isFailure(result) ? { error: failureDetail(result) } : { deleted: [...result.deleted] },
      ),
    };
  },
});
