// SyncGroup: the leader sends the assignments of the new generation, and all members request theirs.
// Responses wait until the assignment is committed, so that two coordinators cannot hand out different
// assignments for the same generation.

import { failure, type Failure } from '@tidemark/core';
import type { ClassicGroup } from '../classic-group.ts';
import type { GroupContext } from '../group-output.ts';
import type { SyncRequest } from '../group-request.ts';
import { respondToSync, failSync } from '../rebalance.ts';
import { checkGeneration } from './heartbeat.ts';

export function handleSyncGroup(group: ClassicGroup, request: SyncRequest, context: GroupContext): void {
  const { requestId, memberId, instanceId, generation } = request;
  const error =
    group.checkMember(memberId, instanceId) ??
    checkGeneration(group, generation) ??
    checkProtocol(group, request) ??
    checkState(group);
  if (error !== undefined) {
    context.replies.push({ type: 'sync', requestId, response: error });
    return;
  }
  const member = group.members.get(memberId)!;
  group.pendingSync.delete(memberId);
  failSync(
    member,
    failure('REBALANCE_IN_PROGRESS', `${memberId} has sent a newer SyncGroup request.`),
    context,
  );
  member.parkedSync = requestId;
  if (group.state === 'Stable') {
    respondToSync(group, member, context);
    return;
  }
  const replyDeadlineMs = context.time.nowMs + context.settings.commitTimeoutMs;
  if (group.pendingAssignment !== undefined) {
    if (group.pendingAssignment.replyDeadlineMs === Infinity) {
      group.pendingAssignment.replyDeadlineMs = replyDeadlineMs;
    }
    return;
  }
  if (group.leader !== memberId) return;
  group.pendingAssignment = { assignments: request.assignments, offset: undefined, replyDeadlineMs };
  context.records.push(group.record(request.assignments));
}

function checkProtocol(group: ClassicGroup, request: SyncRequest): Failure | undefined {
  const { protocolType, protocol } = request;
  const isSame =
    (protocolType === undefined || protocolType === group.protocolType) &&
    (protocol === undefined || group.protocol === undefined || protocol === group.protocol);
  if (isSame) return undefined;
  return failure(
    'INCONSISTENT_GROUP_PROTOCOL',
    `Group ${group.groupId} uses ${group.protocol ?? 'no protocol'} of type ${group.protocolType}.`,
  );
}

function checkState(group: ClassicGroup): Failure | undefined {
  return group.state === 'PreparingRebalance' ? failure('REBALANCE_IN_PROGRESS') : undefined;
}
