// GroupService.DeleteGroups: deletes groups without members, including their offsets and bindings. Retention
// stops waiting for them.

import { failure, type Failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type DeleteGroupResult,
  type DeleteGroupsRequestOutput,
  type DeleteGroupsResponse,
} from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import { onGroups } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { submitFollowUp } from '../controller-submit.ts';
import { callGroupCoordinator, checkGroupIds, outcomeError, groupIdOf } from './group-requests.ts';
import { releaseRetention, retainingTopics } from './retention-groups.ts';

/**
 * Maximum number of concurrent deletions per request. The coordinator's queue is bounded, and must keep room
 * for the requests of group members. Starting the deletion of a group with 100 offsets takes 0.2 ms.
 */
const MAX_IN_FLIGHT = 50;

/** The call refers to each request to the coordinator until the client has read the response. */
const DELETION_BYTES = 1024;

const OK = { ok: true } as const;

/**
 * Returns true if the group exists and is not a share group. A consumer group that has taken a share group's
 * name by mistake is deleted without its bindings and retention settings, so that the share group can start.
 */
function isConsumerGroup({ groups }: BrokerContext, groupId: string): boolean {
  const described = groups.describe(groupIdOf(groupId));
  return described.ok && described.group.type !== 'share';
}

/**
 * Deletes the group's bindings and waits until all brokers have applied the change. Until then, a broker
 * would accept records that match only the deleted bindings.
 */
async function deleteBindings(
  context: BrokerContext,
  call: ApiCall,
  groupId: string,
): Promise<Failure | undefined> {
  const response = await submitFollowUp(context, call, { type: 'deleteGroupBindings', groupId });
  const failed = isFailure(response) ? response : await waitForBrokersToApply(context, call);
  return (
    failed &&
    failure(
      'COORDINATOR_NOT_AVAILABLE',
      `the group is deleted, but may still have bindings (${failed.message}): delete it again`,
    )
  );
}

export const deleteGroups = defineRequest({
  name: 'DeleteGroups',
  cost: perEntry,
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
    call.memory.demandOrThrow(groupIds.length * DELETION_BYTES, 0);
    const deleteGroup = async (groupId: string): Promise<DeleteGroupResult> => {
      const { image } = context.metadata;
      const retaining = retainingTopics(image, groupId);
      const isMistake = retaining.length > 0 && isConsumerGroup(context, groupId);
      if (image.queue(groupId) !== undefined && !isMistake) {
        const message = `group ${groupId} belongs to a queue, whose finished jobs would run again. To delete it with all its jobs, run: tidemark queue delete ${groupId}`;
        return { groupId, error: outcomeError(failure('POLICY_VIOLATION', message)) };
      }
      const isRetained = retaining.length > 0 && !isMistake;
      const isBound = image.boundTopics(groupId).length > 0 && !isMistake;
      const outcome = await callGroupCoordinator<'deleteGroup'>(context, call, {
        type: 'deleteGroup',
        groupId: groupIdOf(groupId),
      });
      // Clean up even if the coordinator does not know the group: a group that has never had a member can
      // still have bindings and hold back retention.
      const isGone = outcome.ok || outcome.error === 'GROUP_ID_NOT_FOUND';
      if (!isGone || !(isRetained || isBound)) return { groupId, error: outcomeError(outcome) };
      const failed =
        (isBound ? await deleteBindings(context, call, groupId) : undefined) ??
        (isRetained ? await releaseRetention(context, call, groupId) : undefined);
      return { groupId, error: outcomeError(failed ?? OK) };
    };
    const results: DeleteGroupResult[] = [];
    const work = longWork(context, call.caller);
    for (let at = 0; at < groupIds.length; at += MAX_IN_FLIGHT) {
      if (at > 0) await work.pause();
      results.push(...(await Promise.all(groupIds.slice(at, at + MAX_IN_FLIGHT).map(deleteGroup))));
    }
    return { results };
  },
});
