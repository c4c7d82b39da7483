// SecurityService.DeleteAcls: deletes the ACLs that match filters. This node finds them, and names each to
// the controller, because a single filter can match more ACLs than fit into a command.

import { AclFilterIndex, type AclBinding } from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import { failureDetail, type DeleteAclsRequestOutput, type DeleteAclsResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { aclsCost } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { submitDivided } from '../divided-command.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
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
    const work = longWork(context, call.caller);
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    const filters = new AclFilterIndex();
    const results = await work.map(request.filters, (wire, at) => {
      const filter = parseAclFilter(wire);
      if (!isFailure(filter)) filters.add(filter, at);
      return {
        deleted: [] as AclBinding[],
        error: isFailure(filter) ? failureDetail(filter) : (error ?? null),
      };
    });
    if (error !== undefined) return { results };
    const matches: { readonly acl: AclBinding; readonly result: (typeof results)[number] }[] = [];
    await work.forEach(context.metadata.image.access.acls.values(), (acl) => {
      const result = results[filters.firstMatch(acl)];
      if (result !== undefined) matches.push({ acl, result });
    });
    const outcomes = await submitDivided(context, call, matches, {
      command: (part) => ({ type: 'deleteAcls', filters: part.map(({ acl }) => acl) }),
      results: (response) => response.results.map(({ deleted }) => deleted.length > 0),
    });
    await work.forEach(matches.entries(), ([at, { acl, result }]) => {
      const outcome = outcomes[at]!;
      if (outcome === true) result.deleted.push(acl);
      else if (outcome !== false) result.error ??= failureDetail(outcome);
    });
    return { results };
  },
});
