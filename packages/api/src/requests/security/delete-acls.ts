// SecurityService.DeleteAcls: deletes the ACLs that match filters.

import { isFailure } from '@tidemark/core';
import {
  failureDetail,
  MalformedRequest,
  type DeleteAclsRequestOutput,
  type DeleteAclsResponse,
} from '@tidemark/messages';
import type { NodeContext } from '../../node.ts';
import { decided, inPlace } from '../decided.ts';
import { onCluster } from '../../access/access-rule.ts';
import { filterOf } from './acl-filter.ts';
import { type Call, defineRequest } from '../../request.ts';

/** Limits the time a request can block the controller, which scans all ACLs for each filter. */
const MAX_FILTERS = 100;

export const deleteAcls = defineRequest({
  name: 'DeleteAcls',
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    request: DeleteAclsRequestOutput,
    call: Call,
  ): Promise<DeleteAclsResponse> {
    const { length } = request.filters;
    if (length > MAX_FILTERS) {
      throw new MalformedRequest(
        `the request has ${length} filters, above the limit of ${MAX_FILTERS}: split it`,
      );
    }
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
