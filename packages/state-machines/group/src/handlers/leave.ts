// LeaveGroup: members leave, or an operator removes static members (KIP-345). Returns one result per member,
// in request order.

import { failure, type Failure } from '@tidemark/core';
import type { ClassicGroup } from '../classic-group.ts';
import { NO_MEMBER_ID } from '../group-ids.ts';
import type { GroupContext } from '../group-output.ts';
import type { LeaveRequest, LeavingMember, GroupResult } from '../group-request.ts';
import { maybeCompleteJoin, rebalanceAfterRemoval, removeMember } from '../rebalance.ts';

/** If the group does not exist (`group` is undefined), none of the members is known. */
export function handleLeaveGroup(
  group: ClassicGroup | undefined,
  request: LeaveRequest,
  context: GroupContext,
): void {
  const members = request.members.map((leaving) => {
    const { memberId, instanceId } = leaving;
    const error =
      group === undefined
        ? failure('UNKNOWN_MEMBER_ID', `Group ${request.groupId} does not exist.`)
        : leaveOne(group, leaving, context);
    const outcome: GroupResult = error ?? { ok: true };
    return { memberId, instanceId, outcome };
  });
  context.replies.push({
    type: 'leave',
    requestId: request.requestId,
    response: { ok: true, members },
  });
}

function leaveOne(
  group: ClassicGroup,
  { memberId: requested, instanceId, reason }: LeavingMember,
  context: GroupContext,
): Failure | undefined {
  if (instanceId === undefined && group.pendingMembers.delete(requested)) {
    maybeCompleteJoin(group, context);
    return undefined;
  }
  // An operator removes an instance without knowing its member id.
  const current = instanceId === undefined ? undefined : group.staticMembers.get(instanceId);
  const memberId = requested === NO_MEMBER_ID && current !== undefined ? current : requested;
  const error = group.checkMember(memberId, instanceId);
  if (error !== undefined) return error;
  removeMember(group, group.members.get(memberId)!, context);
  rebalanceAfterRemoval(group, { type: 'memberLeft', memberId, clientReason: reason }, context);
  return undefined;
}
