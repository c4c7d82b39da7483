// The phases of a rebalance: prepare (members join), complete (the leader's assignment is stored), and early
// ends. Also handles timeouts; requests are handled in `handlers/`.
//
// Contract: a waiting join or sync is completed exactly once, by the first of these events: the phase ends,
// the member is removed, the request times out, or the member repeats it. A generation starts when the join
// phase ends, and becomes valid once its assignment is committed.

import { failure, type ErrorName, type Failure, type ShardTime } from '@tidemark/core';
import type { ClassicGroup } from './classic-group.ts';
import type { Generation, MemberId } from './group-ids.ts';
import { sessionDeadlineOf, joinedMember, type GroupMember } from './group-member.ts';
import type { GroupContext } from './group-output.ts';
import type { JoinResponse } from './group-request.ts';
import type { GroupSettings } from './group-settings.ts';
import type { RebalanceCause } from './rebalance-history.ts';

const NO_BYTES = new Uint8Array(0);

export function prepareRebalance(group: ClassicGroup, cause: RebalanceCause, context: GroupContext): void {
  const { time, settings } = context;
  const isInitial = group.state === 'Empty';
  if (group.state === 'CompletingRebalance') {
    failParkedSyncs(group, failure('REBALANCE_IN_PROGRESS'), context);
  }
  group.pendingAssignment = undefined;
  group.pendingSync.clear();
  group.syncDeadlineMs = Infinity;
  const { generation } = group;
  group.history.add({ timestampMs: time.timestampMs, generation, cause }, settings.maxRememberedRebalances);
  group.transition('PreparingRebalance', time);
  const { rebalanceTimeoutMs } = group;
  const delayMs = settings.initialRebalanceDelayMs;
  if (isInitial && delayMs > 0) {
    group.hasNewMember = false;
    group.initialDelayLeftMs = Math.max(rebalanceTimeoutMs - delayMs, 0);
    group.joinDeadlineMs = time.nowMs + delayMs;
    return;
  }
  group.joinDeadlineMs = time.nowMs + rebalanceTimeoutMs;
  maybeCompleteJoin(group, context);
}

/**
 * Call this after the membership has changed. Starts a rebalance, or ends the join phase if all members have
 * joined.
 */
export function rebalanceOrCompleteJoin(
  group: ClassicGroup,
  cause: RebalanceCause,
  context: GroupContext,
): void {
  if (group.state === 'PreparingRebalance') maybeCompleteJoin(group, context);
  else prepareRebalance(group, cause, context);
}

/** Ends the join phase if all members have joined. The initial rebalance delay always runs to its end. */
export function maybeCompleteJoin(group: ClassicGroup, context: GroupContext): void {
  if (group.state !== 'PreparingRebalance' || group.initialDelayLeftMs !== undefined) return;
  if (group.hasAllJoined) completeJoin(group, context);
}

function completeJoin(group: ClassicGroup, context: GroupContext): void {
  const { time } = context;
  group.initialDelayLeftMs = undefined;
  group.joinDeadlineMs = Infinity;
  // Static members stay until their session expires (KIP-345).
  for (const member of [...group.members.values()]) {
    if (member.parkedJoin === undefined && member.instanceId === undefined) group.remove(member);
  }
  if (group.members.size > 0 && !electJoinedLeader(group)) {
    // The group has only static members, and none of them has rejoined. Wait for their sessions to expire. A
    // rebalance timeout of 0 would cause an endless loop.
    const delayMs = Math.max(group.rebalanceTimeoutMs, context.settings.minSessionTimeoutMs);
    group.joinDeadlineMs = time.nowMs + delayMs;
    return;
  }
  group.generation = (group.generation + 1) as Generation;
  if (group.members.size === 0) {
    group.protocol = undefined;
    group.leader = undefined;
    group.transition('Empty', time);
    context.records.push(group.record(new Map()));
    return;
  }
  group.protocol = group.chooseProtocol();
  group.transition('CompletingRebalance', time);
  group.syncDeadlineMs = time.nowMs + group.rebalanceTimeoutMs;
  for (const member of group.members.values()) {
    member.assignment = NO_BYTES;
    if (member.parkedJoin === undefined) continue;
    group.pendingSync.add(member.memberId);
    respondToJoin(member, buildJoinResponse(group, member), context);
  }
}

/** Chooses a leader that has joined. Returns false if no member has. */
function electJoinedLeader(group: ClassicGroup): boolean {
  const leader = group.leader === undefined ? undefined : group.members.get(group.leader);
  if (leader?.parkedJoin !== undefined) return true;
  for (const { memberId, parkedJoin } of group.members.values()) {
    if (parkedJoin === undefined) continue;
    group.leader = memberId;
    return true;
  }
  return false;
}

/** The join response for a member of the current generation. */
export function buildJoinResponse(
  group: ClassicGroup,
  member: GroupMember,
  skipAssignment = false,
): JoinResponse {
  const protocol = group.protocol ?? '';
  const isLeader = member.memberId === group.leader;
  return {
    ok: true,
    memberId: member.memberId,
    generation: group.generation,
    protocolType: group.protocolType,
    protocol,
    leader: group.leader!,
    members: isLeader ? [...group.members.values()].map((each) => joinedMember(each, protocol)) : [],
    skipAssignment,
  };
}

/** Call this when the assignment of the current generation is committed. */
export function onAssignmentCommitted(group: ClassicGroup, context: GroupContext): void {
  const { pendingAssignment: pending } = group;
  if (pending === undefined || group.state !== 'CompletingRebalance') return;
  group.pendingAssignment = undefined;
  group.transition('Stable', context.time);
  for (const member of group.members.values()) {
    member.assignment = pending.assignments.get(member.memberId) ?? NO_BYTES;
    if (member.parkedSync !== undefined) respondToSync(group, member, context);
  }
}

export function onAssignmentWriteFailed(group: ClassicGroup, failed: Failure, context: GroupContext): void {
  if (group.pendingAssignment === undefined || group.state !== 'CompletingRebalance') return;
  failParkedSyncs(group, failed, context);
  prepareRebalance(group, { type: 'assignmentNotStored', detail: failed.message }, context);
}

/** Responds to all waiting requests, because this broker no longer coordinates the group. */
export function resignGroup(group: ClassicGroup, failed: Failure, context: GroupContext): void {
  failPendingRequests(group, failed, context);
  group.transition('Dead', context.time);
}

export function failPendingRequests(group: ClassicGroup, failed: Failure, context: GroupContext): void {
  failParkedSyncs(group, failed, context);
  for (const member of group.members.values()) failJoin(member, failed, context);
}

/**
 * Restarts all timeouts after a period in which members could not send requests. No deadline becomes earlier.
 */
export function renewDeadlines(group: ClassicGroup, { nowMs }: ShardTime, settings: GroupSettings): void {
  const { members, pendingMembers, rebalanceTimeoutMs, initialDelayLeftMs } = group;
  const notBefore = (deadlineMs: number, leftMs: number): number => Math.max(deadlineMs, nowMs + leftMs);
  for (const member of members.values()) {
    member.deadlineMs = notBefore(member.deadlineMs, member.sessionTimeoutMs);
  }
  for (const [memberId, deadlineMs] of pendingMembers) {
    pendingMembers.set(memberId, notBefore(deadlineMs, settings.minSessionTimeoutMs));
  }
  const joinMs = initialDelayLeftMs === undefined ? rebalanceTimeoutMs : settings.initialRebalanceDelayMs;
  group.joinDeadlineMs = notBefore(group.joinDeadlineMs, joinMs);
  group.syncDeadlineMs = notBefore(group.syncDeadlineMs, rebalanceTimeoutMs);
}

function respondToJoin(member: GroupMember, response: JoinResponse, context: GroupContext): void {
  if (member.parkedJoin === undefined) return;
  context.replies.push({ type: 'join', requestId: member.parkedJoin, response });
  member.parkedJoin = undefined;
  if (response.ok) member.isNew = false;
  member.deadlineMs = context.time.nowMs + member.sessionTimeoutMs;
}

export function failJoin(member: GroupMember, failed: Failure, context: GroupContext): void {
  if (member.parkedJoin === undefined) return;
  const { memberId } = member;
  context.replies.push({ type: 'join', requestId: member.parkedJoin, response: { ...failed, memberId } });
  member.parkedJoin = undefined;
}

export function failSync(member: GroupMember, failed: Failure, context: GroupContext): void {
  if (member.parkedSync === undefined) return;
  context.replies.push({ type: 'sync', requestId: member.parkedSync, response: failed });
  member.parkedSync = undefined;
  member.deadlineMs = context.time.nowMs + member.sessionTimeoutMs;
}

function failParkedSyncs(group: ClassicGroup, failed: Failure, context: GroupContext): void {
  for (const member of group.members.values()) failSync(member, failed, context);
}

/** Responds to the member's waiting sync with its assignment. */
export function respondToSync(group: ClassicGroup, member: GroupMember, context: GroupContext): void {
  const { protocolType, protocol } = group;
  const { assignment, parkedSync } = member;
  if (parkedSync === undefined) return;
  const response = { ok: true as const, protocolType, protocol: protocol ?? '', assignment };
  context.replies.push({ type: 'sync', requestId: parkedSync, response });
  member.parkedSync = undefined;
  member.deadlineMs = context.time.nowMs + member.sessionTimeoutMs;
}

/**
 * Removes a member and responds to its waiting requests. The caller decides whether a rebalance is needed.
 */
export function removeMember(
  group: ClassicGroup,
  member: GroupMember,
  context: GroupContext,
  error: ErrorName = 'UNKNOWN_MEMBER_ID',
): void {
  const failed = failure(error, `${member.memberId} is no longer a member of group ${group.groupId}.`);
  failJoin(member, failed, context);
  failSync(member, failed, context);
  group.remove(member);
}

export function rebalanceAfterRemoval(
  group: ClassicGroup,
  cause: RebalanceCause,
  context: GroupContext,
): void {
  if (group.state === 'Stable' || group.state === 'CompletingRebalance') {
    prepareRebalance(group, cause, context);
  } else maybeCompleteJoin(group, context);
}

/** Processes all expired timeouts of the group. */
export function tickGroup(group: ClassicGroup, context: GroupContext): void {
  const { nowMs } = context.time;
  let hasDropped = false;
  for (const [memberId, deadlineMs] of group.pendingMembers) {
    if (deadlineMs <= nowMs) hasDropped = group.pendingMembers.delete(memberId);
  }
  if (hasDropped) maybeCompleteJoin(group, context);
  for (const member of [...group.members.values()]) {
    // Removing an earlier member may have changed the phase, so check the current state.
    if (group.members.get(member.memberId) !== member || sessionDeadlineOf(member) > nowMs) continue;
    removeMember(group, member, context);
    rebalanceAfterRemoval(group, { type: 'sessionExpired', memberId: member.memberId }, context);
  }
  const { pendingAssignment: pending } = group;
  if (pending !== undefined && pending.replyDeadlineMs <= nowMs) {
    pending.replyDeadlineMs = Infinity;
    const message = `The assignment of group ${group.groupId} is not yet committed.`;
    failParkedSyncs(group, failure('COORDINATOR_NOT_AVAILABLE', message), context);
  }
  if (group.syncDeadlineMs <= nowMs) expireSync(group, context);
  if (group.joinDeadlineMs <= nowMs) expireJoin(group, context);
}

function expireJoin(group: ClassicGroup, context: GroupContext): void {
  const left = group.initialDelayLeftMs;
  if (left !== undefined && left > 0 && group.hasNewMember) {
    // New members joined during the delay. Extend it, since more may follow.
    const delayMs = Math.min(context.settings.initialRebalanceDelayMs, left);
    group.hasNewMember = false;
    group.initialDelayLeftMs = left - delayMs;
    group.joinDeadlineMs = context.time.nowMs + delayMs;
    return;
  }
  completeJoin(group, context);
}

function expireSync(group: ClassicGroup, context: GroupContext): void {
  group.syncDeadlineMs = Infinity;
  const missing: readonly MemberId[] = [...group.pendingSync];
  if (missing.length === 0) return;
  for (const memberId of missing) {
    const member = group.members.get(memberId);
    if (member !== undefined) removeMember(group, member, context);
  }
  prepareRebalance(group, { type: 'syncTimedOut', members: missing }, context);
}
