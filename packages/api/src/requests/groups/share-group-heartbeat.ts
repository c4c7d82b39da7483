// GroupService.ShareGroupHeartbeat: the only request of members of share groups to the coordinator (KIP-932).

import { NO_PARTITIONS } from '@tidemark/group';
import type { ShareGroupHeartbeatRequestOutput, ShareGroupHeartbeatResponse } from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { groupIdOf, memberIdOf } from './group-requests.ts';
import { memberHeartbeat } from './member-heartbeat.ts';

export const shareGroupHeartbeat = defineRequest({
  name: 'ShareGroupHeartbeat',
  allow: onGroup('read'),
  handle(
    context: BrokerContext,
    { groupId, memberId, memberEpoch, clientId, rackId, ...request }: ShareGroupHeartbeatRequestOutput,
    call: ApiCall,
  ): Promise<ShareGroupHeartbeatResponse> {
    call.caller.connection?.addGroup(groupId);
    const topics = request.subscribedTopics?.names;
    return memberHeartbeat(context, call, {
      isShare: true,
      groupId: groupIdOf(groupId),
      memberId: memberIdOf(memberId),
      memberEpoch,
      clientId,
      rack: rackId,
      topics,
      maxWaitMs: request.maxWaitMs,
      instanceId: undefined,
      pattern: undefined,
      assignor: undefined,
      // Members own nothing exclusively, so they need not revoke anything.
      owned: NO_PARTITIONS,
      rebalanceTimeoutMs: topics === undefined ? undefined : 0,
    });
  },
});
