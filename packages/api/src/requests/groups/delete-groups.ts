// GroupService.DeleteGroups: deletes groups without members, including their offsets. Retention stops waiting for them.

import {
  failureDetail,
  type DeleteGroupResult,
  type DeleteGroupsRequestOutput,
  type DeleteGroupsResponse,
} from '@tidemark/messages';
import { onGroups } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callGroupCoordinator, checkGroupIds, outcomeError, groupIdOf } from './group-requests.ts';
import { releaseRetention, retainingTopics } from './retention-groups.ts';

/** Deletions of one request that wait for the coordinator at the same time. Its queue is limited, and members need it, too. */
const MAX_IN_FLIGHT = 1_000;

const OK = { ok: true } as const;

/** Such a group has taken the name of a share group by mistake, and is deleted so that the share group can start. */
function isConsumerGroup({ groups }: BrokerContext, groupId: string): boolean {
  const described = groups.describe(groupIdOf(groupId));
  return described.ok && described.group.type !== 'share';
}

export const deleteGroups = defineRequest({
  name: 'DeleteGroups',
  allow: onGroups('results', 'delete'),
  async handle(
    context: BrokerContext,
    { groupIds }: DeleteGroupsRequestOutput,
    call: ApiCall,
  ): Promise<DeleteGroupsResponse> {
    const error = checkGroupIds(groupIds);
    if (error !== undefined) {
      return { results: groupIds.map((groupId) => ({ groupId, error: failureDetail(error) })) };
    }
    const deleteGroup = async (groupId: string): Promise<DeleteGroupResult> => {
      const isRetained =
        retainingTopics(context.metadata.image, groupId).length > 0 && !isConsumerGroup(context, groupId);
      const outcome = await callGroupCoordinator<'deleteGroup'>(context, call, {
        type: 'deleteGroup',
        groupId: groupIdOf(groupId),
      });
      // Retention also waits for a group that has never started.
      const isGone = outcome.ok || outcome.error === 'GROUP_ID_NOT_FOUND';
      const released =
        isRetained && isGone ? ((await releaseRetention(context, call, groupId)) ?? OK) : outcome;
      return { groupId, error: outcomeError(released) };
    };
    const results: DeleteGroupResult[] = [];
    for (let at = 0; at < groupIds.length; at += MAX_IN_FLIGHT) {
      results.push(...(await Promise.all(groupIds.slice(at, at + MAX_IN_FLIGHT).map(deleteGroup))));
    }
    return { results };
  },
});
