// SecurityService.DeleteAcls: deletes the ACLs that match filters.

import { isFailure } from '@tidemark/core';
import { failureDetail, type DeleteAclsRequestOutput, type DeleteAclsResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { aclsCost } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { submitToController, resultsInRequestOrder } from '../controller-submit.ts';
import { parseAclFilter } from './acl-filter.ts';

export const deleteAcls = defineRequest({
  name: 'DeleteAcls',
  cost: aclsCost,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    request: DeleteAclsRequestOutput,
    call: ApiCall,
  ): Promise<DeleteAclsResponse> {
    const wanted = request.filters.map(parseAclFilter);
    const filters = wanted.flatMap((each) => (isFailure(each) ? [] : [each]));
    const response = await submitToController(context, call, { type: 'deleteAcls', filters }, 0);
    return {
      results: resultsInRequestOrder(wanted, response).map((result) =>
        isFailure(result) ? { error: failureDetail(result) } : { deleted: [...result.deleted] },
      ),
    };
  },
});
