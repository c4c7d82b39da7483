// GroupService.Heartbeat.

import type { Generation } from '@tidemark/group';
import type { HeartbeatRequestOutput, HeartbeatResponse } from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callGroupCoordinator, outcomeError, groupIdOf, instanceIdOf, memberIdOf } from './group-requests.ts';

export const heartbeat = defineRequest({
  name: 'Heartbeat',
  allow: onGroup('read'),
  async handle(
    context: BrokerContext,
    request: HeartbeatRequestOutput,
    call: ApiCall,
  ): Promise<HeartbeatResponse> {
    call.caller.connection?.addGroup(request.groupId);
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
