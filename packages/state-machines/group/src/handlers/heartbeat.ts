// Heartbeat: extends a member's session and tells it whether to rejoin.

import { failure, type Failure } from '@tidemark/core';
import type { ClassicGroup } from '../classic-group.ts';
import type { Generation } from '../group-ids.ts';
import type { GroupContext } from '../group-output.ts';
import type { HeartbeatRequest, GroupResult } from '../group-request.ts';

export function handleHeartbeat(group: ClassicGroup, request: HeartbeatRequest, context: GroupContext): void {
  const { requestId, memberId, instanceId, generation } = request;
  const error = group.checkMember(memberId, instanceId) ?? checkGeneration(group, generation);
  let response: GroupResult = error ?? { ok: true };
  if (error === undefined) {
    const member = group.members.get(memberId)!;
    // Heartbeats do not extend the timeout of a first join.
    if (!member.isNew) member.deadlineMs = context.time.nowMs + member.sessionTimeoutMs;
    if (group.state === 'PreparingRebalance') response = failure('REBALANCE_IN_PROGRESS');
  }
  context.replies.push({ type: 'heartbeat', requestId, response });
}

export function checkGeneration(group: ClassicGroup, generation: Generation): Failure | undefined {
  if (generation === group.generation) return undefined;
  return failure(
    'ILLEGAL_GENERATION',
    `Group ${group.groupId} is at generation ${group.generation}, not ${generation}.`,
  );
}
