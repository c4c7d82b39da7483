// GroupService.DeleteGroups: deletes groups without members, including their offsets.

import {
  failureDetail,
  type DeleteGroupResult,
  type DeleteGroupsRequestOutput,
  type DeleteGroupsResponse,
} from '@tidemark/messages';
import type { BrokerContext } from '../../node.ts';
import { asked, checkGroups, errorOf, groupIdOf } from './group-requests.ts';
import { onGroups } from '../../access/access-rule.ts';
import { defineRequest, type Call } from '../../request.ts';

/** Deletions of one request that wait for the coordinator at the same time. Its queue is limited, and members need it, too. */
const MAX_IN_FLIGHT = 1_000;

export const deleteGroups = defineRequest({
  name: 'DeleteGroups',
  allow: onGroups('results', 'delete'),
  async handle(
    context: BrokerContext,
    { groupIds }: DeleteGroupsRequestOutput,
    call: Call,
  ): Promise<DeleteGroupsResponse> {
    const refused = checkGroups(groupIds);
    if (refused !== undefined) {
      return { results: groupIds.map((groupId) => ({ groupId, error: failureDetail(refused) })) };
    }
    const deleteGroup = async (groupId: string): Promise<DeleteGroupResult> => {
      const outcome = await asked<'deleteGroup'>(context, call, {
        type: 'deleteGroup',
        groupId: groupIdOf(groupId),
      });
      return { groupId, error: errorOf(outcome) };
    };
    const results: DeleteGroupResult[] = [];
    for (let at = 0; at < groupIds.length; at += MAX_IN_FLIGHT) {
      results.push(...(await Promise.all(groupIds.slice(at, at + MAX_IN_FLIGHT).map(deleteGroup))));
    }
    return { results };
  },
});
