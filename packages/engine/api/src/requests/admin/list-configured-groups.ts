// AdminService.ListConfiguredGroups: lists the groups that have config overrides. This includes groups that
// no coordinator knows yet because no member has joined.

import type { ListConfiguredGroupsRequestOutput, ListConfiguredGroupsResponse } from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import { groupsWithVisibleConfigs } from '../../access/permission-queries.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';

export const listConfiguredGroups = defineRequest({
  name: 'ListConfiguredGroups',
  cost: perEntry,
  allow: checkedByHandler,
  async handle(
    context: NodeContext,
    _request: ListConfiguredGroupsRequestOutput,
    { caller }: ApiCall,
  ): Promise<ListConfiguredGroupsResponse> {
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    return error === undefined
      ? { groupIds: groupsWithVisibleConfigs(context, caller).toSorted() }
      : { error };
  },
});
