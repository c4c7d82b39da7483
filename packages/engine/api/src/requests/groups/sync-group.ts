// GroupService.SyncGroup. Responds when the group leader's assignment is committed.

import { type Generation, CONSUMER_PROTOCOL_TYPE } from '@tidemark/group';
import { failureDetail, type SyncGroupRequestOutput, type SyncGroupResponse } from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { perItem } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkEmbeddedTopics } from './embedded-topics.ts';
import { callGroupCoordinator, groupIdOf, instanceIdOf, memberIdOf } from './group-requests.ts';

export const syncGroup = defineRequest({
  name: 'SyncGroup',
  cost: perItem,
  allow: onGroup('read'),
  async handle(
    context: BrokerContext,
    request: SyncGroupRequestOutput,
    call: ApiCall,
  ): Promise<SyncGroupResponse> {
    const { protocolType, protocolName, assignments } = request;
    // An empty protocol type is checked too, because older clients send none. A client cannot evade the check
    // with a false type, because the coordinator rejects any type but the group's.
    const denied = ['', CONSUMER_PROTOCOL_TYPE].includes(protocolType)
      ? checkEmbeddedTopics(context, call.caller, assignments)
      : undefined;
    if (denied !== undefined) return { error: failureDetail(denied) };
    const response = await callGroupCoordinator<'sync'>(context, call, {
      type: 'sync',
      groupId: groupIdOf(request.groupId),
      memberId: memberIdOf(request.memberId),
      instanceId: instanceIdOf(request.groupInstanceId),
      generation: request.generationId as Generation,
      protocolType: protocolType === '' ? undefined : protocolType,
      protocol: protocolName === '' ? undefined : protocolName,
      assignments: new Map(assignments.map(({ memberId, assignment }) => [memberIdOf(memberId), assignment])),
    });
    if (!response.ok) return { error: failureDetail(response) };
    return {
      protocolType: response.protocolType,
      protocolName: response.protocol,
      assignment: response.assignment,
    };
  },
});
