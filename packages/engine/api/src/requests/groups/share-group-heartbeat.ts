// ShareGroupHeartbeat: the only request of members of share groups to the coordinator (KIP-932).

import { haveBindingsChanged, havePermissionsChanged } from '@tidemark/controller';
import { NO_PARTITIONS } from '@tidemark/group';
import type { ShareGroupHeartbeatRequestOutput, ShareGroupHeartbeatResponse } from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { perItem } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { changedBoundTopics } from './bound-topics.ts';
import { groupIdOf, memberIdOf } from './group-requests.ts';
import { memberHeartbeat } from './member-heartbeat.ts';

export const shareGroupHeartbeat = defineRequest({
  name: 'ShareGroupHeartbeat',
  cost: perItem,
  allow: onGroup('read'),
  isKeepAlive: ({ memberEpoch }: ShareGroupHeartbeatRequestOutput) => memberEpoch > 0,
  async handle(
    context: BrokerContext,
    { groupId, memberId, memberEpoch, clientId, rackId, ...request }: ShareGroupHeartbeatRequestOutput,
    call: ApiCall,
  ): Promise<ShareGroupHeartbeatResponse> {
    call.caller.connection?.addGroup(groupId);
    const topics = request.subscribedTopics?.names;
    const member = { groupId: groupIdOf(groupId), memberId: memberIdOf(memberId) };
    const known = request.knownBoundTopics;
    const changed = () =>
      known === null ? undefined : changedBoundTopics(context, call.caller, groupId, known);
    const heartbeat = memberHeartbeat(context, call, {
      isShare: true,
      ...member,
      memberEpoch,
      clientId,
      rack: rackId,
      topics,
      maxWaitMs: changed() === undefined ? request.maxWaitMs : 0,
      instanceId: undefined,
      pattern: undefined,
      assignor: undefined,
      // Members own nothing exclusively, so they need not revoke anything.
      owned: NO_PARTITIONS,
      rebalanceTimeoutMs: topics === undefined ? undefined : 0,
    });
    if (known === null) return heartbeat;
    const stop = context.metadata.onImage((image, previous) => {
      if (!haveBindingsChanged(image, previous) && !havePermissionsChanged(image.access, previous.access))
        return;
      if (changed() !== undefined) void context.groups.send<'endWait'>({ type: 'endWait', ...member });
    });
    return { ...(await heartbeat.finally(stop)), boundTopics: changed() ?? null };
  },
});
