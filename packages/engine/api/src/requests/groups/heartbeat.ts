// GroupService.Heartbeat.

import type { Generation } from '@tidemark/group';
import type { HeartbeatRequestOutput, HeartbeatResponse } from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkFilterSupport } from './filter-support.ts';
import { callGroupCoordinator, outcomeError, groupIdOf, instanceIdOf, memberIdOf } from './group-requests.ts';

export const heartbeat = defineRequest({
  name: 'Heartbeat',
  cost: perEntry,
  allow: onGroup('read'),
  isKeepAlive: () => true,
  async handle(
    context: BrokerContext,
    request: HeartbeatRequestOutput,
    call: ApiCall,
  ): Promise<HeartbeatResponse> {
    call.caller.connection?.addGroup(request.groupId);
    // This check fails if the group got bindings after a member without filter support joined.
    // REBALANCE_IN_PROGRESS makes the member stop reading and rejoin, and the join then reports the real
    // error.
    const rejected = checkFilterSupport(context, request, 'REBALANCE_IN_PROGRESS');
    if (rejected !== undefined) return { error: outcomeError(rejected) };
    const response = await callGroupCoordinator<'heartbeat'>(context, call, {
      type: 'heartbeat',
      groupId: groupIdOf(request.groupId),
      memberId: memberIdOf(request.memberId),
      instanceId: instanceIdOf(request.groupInstanceId),
      generation: request.generationId as Generation,
    });
    return { error: outcomeError(response) };
  },
});
