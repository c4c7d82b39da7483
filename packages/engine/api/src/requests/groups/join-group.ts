// GroupService.JoinGroup. Responds when the other members have rejoined, or after the rebalance timeout.

import { CONSUMER_PROTOCOL_TYPE } from '@tidemark/group';
import {
  failureDetail,
  type JoinGroupRequestOutput,
  type JoinGroupResponse,
  type JoinedMember,
} from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { perItem } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkEmbeddedTopics } from './embedded-topics.ts';
import { checkFilterSupport } from './filter-support.ts';
import {
  checkNotQueue,
  callGroupCoordinator,
  groupIdOf,
  instanceIdOf,
  memberIdOf,
} from './group-requests.ts';

export const joinGroup = defineRequest({
  name: 'JoinGroup',
  cost: perItem,
  allow: onGroup('read'),
  async handle(
    context: BrokerContext,
    request: JoinGroupRequestOutput,
    call: ApiCall,
  ): Promise<JoinGroupResponse> {
    const { clientId, groupInstanceId, sessionTimeoutMs, rebalanceTimeoutMs, protocolType, reason } = request;
    const denied =
      protocolType === CONSUMER_PROTOCOL_TYPE
        ? checkEmbeddedTopics(context, call.caller, request.protocols)
        : undefined;
    if (denied !== undefined)
      return { error: failureDetail(denied), memberId: request.memberId, generationId: -1 };
    const rejected =
      checkNotQueue(context, request.groupId, 'INCONSISTENT_GROUP_PROTOCOL') ??
      checkFilterSupport(context, request, 'INCONSISTENT_GROUP_PROTOCOL');
    if (rejected !== undefined) {
      // Log the reason, because Kafka's JoinGroup response has no field for an error message.
      context.log.warn(
        { groupId: request.groupId, clientId, reason: rejected.message },
        'rejected a group member',
      );
      return { error: failureDetail(rejected), memberId: request.memberId, generationId: -1 };
    }
    call.caller.connection?.addGroup(request.groupId);
    const response = await callGroupCoordinator<'join'>(context, call, {
      type: 'join',
      groupId: groupIdOf(request.groupId),
      memberId: memberIdOf(request.memberId),
      newMemberId: context.groups.newMemberId(groupInstanceId || clientId || protocolType),
      instanceId: instanceIdOf(groupInstanceId),
      clientHost: call.caller.host,
      protocols: request.protocols.map(({ name, metadata }) => ({ name, metadata })),
      reason: reason === '' ? undefined : reason,
      clientId,
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      protocolType,
    });
    if (!response.ok) {
      const { memberId = request.memberId } = response;
      return { error: failureDetail(response), memberId, generationId: -1 };
    }
    return {
      memberId: response.memberId,
      generationId: response.generation,
      protocolType: response.protocolType,
      protocolName: response.protocol,
      leader: response.leader,
      members: response.members.map(({ memberId, instanceId, metadata }): JoinedMember => ({
        memberId,
        groupInstanceId: instanceId ?? '',
        metadata,
      })),
      skipAssignment: response.skipAssignment,
    };
  },
});
