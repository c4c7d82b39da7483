// GroupService.LeaveGroup: removes members that leave, or static members on an operator's request.

import {
  failureDetail,
  type LeaveGroupRequestOutput,
  type LeaveGroupResponse,
  type LeftMember,
} from '@tidemark/messages';
import { onGroup } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callGroupCoordinator, outcomeError, groupIdOf, instanceIdOf, memberIdOf } from './group-requests.ts';

export const leaveGroup = defineRequest({
  name: 'LeaveGroup',
  cost: perEntry,
  allow: onGroup('read'),
  async handle(
    context: BrokerContext,
    request: LeaveGroupRequestOutput,
    call: ApiCall,
  ): Promise<LeaveGroupResponse> {
    const response = await callGroupCoordinator<'leave'>(context, call, {
      type: 'leave',
      groupId: groupIdOf(request.groupId),
      members: request.members.map(({ memberId, groupInstanceId, reason }) => ({
        memberId: memberIdOf(memberId),
        instanceId: instanceIdOf(groupInstanceId),
        reason: reason === '' ? undefined : reason,
      })),
    });
    if (!response.ok) return { error: failureDetail(response) };
    return {
      members: response.members.map(({ memberId, instanceId, outcome }): LeftMember => ({
        memberId,
        groupInstanceId: instanceId ?? '',
        error: outcomeError(outcome),
      })),
    };
  },
});
