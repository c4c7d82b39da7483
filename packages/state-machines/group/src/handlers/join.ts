// JoinGroup: a member joins, rejoins, or repeats a request after a lost response. Follows Kafka's classic
// protocol with KIP-394 (member id required), KIP-345 (static members) and KIP-814 (a returning static leader
// computes no assignment).

import { failure, invariant, type Failure } from '@tidemark/core';
import { CONSUMER_PROTOCOL_TYPE, type ClassicGroup } from '../classic-group.ts';
import { decodeAssignment, decodeSubscription, subscribedTopics } from '../consumer-protocol.ts';
import { NO_MEMBER_ID, type MemberId } from '../group-ids.ts';
import { metadataFor, sameProtocols, type GroupMember } from '../group-member.ts';
import type { GroupContext } from '../group-output.ts';
import type { JoinRequest } from '../group-request.ts';
import { offsetKey } from '../offset-key.ts';
import {
  failJoin,
  failSync,
  buildJoinResponse,
  prepareRebalance,
  rebalanceOrCompleteJoin,
} from '../rebalance.ts';

const NO_BYTES = new Uint8Array(0);

export function handleJoinGroup(group: ClassicGroup, request: JoinRequest, context: GroupContext): void {
  const { memberId, instanceId, protocolType, protocols } = request;
  if (!hasSpace(group, request, context.settings.maxSize)) {
    reject(request, failure('GROUP_MAX_SIZE_REACHED', `Group ${group.groupId} is full.`), context);
  } else if (!group.accepts(protocolType, protocols)) {
    reject(request, inconsistent(group, request), context, memberId);
  } else if (memberId === NO_MEMBER_ID) {
    const { newMemberId } = request;
    invariant(!group.members.has(newMemberId), 'a member ID is assigned twice', { newMemberId });
    if (instanceId === undefined) assignMemberId(group, request, context);
    else joinStatic(group, request, context);
  } else joinKnown(group, request, context);
}

/**
 * Restarted static members are always accepted, and so are existing members outside of a rebalance. During a
 * rebalance, only members that have already rejoined count.
 */
function hasSpace(group: ClassicGroup, { memberId, instanceId }: JoinRequest, maxSize: number): boolean {
  if (instanceId !== undefined && group.staticMembers.has(instanceId)) return true;
  const member = group.members.get(memberId);
  switch (group.state) {
    case 'PreparingRebalance':
      return member?.parkedJoin !== undefined || group.joinedCount < maxSize;
    case 'CompletingRebalance':
    case 'Stable':
      return member !== undefined || group.members.size < maxSize;
    case 'Empty':
    case 'Dead':
      return maxSize > 0;
  }
}

function inconsistent(group: ClassicGroup, { protocolType, protocols }: JoinRequest): Failure {
  const requested = `${protocolType || 'no type'}: ${protocols.map(({ name }) => name).join(', ') || 'none'}`;
  const has = group.members.size === 0 ? '' : `, but the group has type ${group.protocolType}`;
  return failure(
    'INCONSISTENT_GROUP_PROTOCOL',
    `The member has ${requested}${has}. All members of group ${group.groupId} must have the same type and at least one protocol in common.`,
  );
}

function reject(
  { requestId }: JoinRequest,
  failed: Failure,
  context: GroupContext,
  memberId: MemberId = NO_MEMBER_ID,
): void {
  context.replies.push({ type: 'join', requestId, response: { ...failed, memberId } });
}

/** KIP-394: otherwise, each join with a lost response would leave an orphaned member. */
function assignMemberId(group: ClassicGroup, request: JoinRequest, context: GroupContext): void {
  const { newMemberId, sessionTimeoutMs } = request;
  group.pendingMembers.set(newMemberId, context.time.nowMs + sessionTimeoutMs);
  if (group.pendingMembers.size > context.settings.maxPendingMembers) {
    const [oldest] = group.pendingMembers.keys();
    group.pendingMembers.delete(oldest!);
  }
  reject(request, failure('MEMBER_ID_REQUIRED'), context, newMemberId);
}

function joinStatic(group: ClassicGroup, request: JoinRequest, context: GroupContext): void {
  const current = group.staticMembers.get(request.instanceId!);
  const member = current === undefined ? undefined : group.members.get(current);
  if (member === undefined) addMember(group, request, request.newMemberId, context);
  else replaceStatic(group, member, request, context);
}

function joinKnown(group: ClassicGroup, request: JoinRequest, context: GroupContext): void {
  const { memberId, instanceId } = request;
  if (group.pendingMembers.has(memberId) && instanceId === undefined) {
    addMember(group, request, memberId, context);
    return;
  }
  const failed = group.checkMember(memberId, instanceId);
  if (failed !== undefined) reject(request, failed, context, memberId);
  else rejoin(group, group.members.get(memberId)!, request, context);
}

function addMember(
  group: ClassicGroup,
  request: JoinRequest,
  memberId: MemberId,
  context: GroupContext,
): void {
  const { instanceId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs, protocols } = request;
  if (group.members.size === 0) {
    group.protocolType = request.protocolType;
    group.hasOutsideCommits = false;
  }
  if (group.initialDelayLeftMs !== undefined) group.hasNewMember = true;
  group.add({
    memberId,
    instanceId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    sessionTimeoutMs,
    protocols,
    assignment: NO_BYTES,
    isNew: true,
    deadlineMs: context.time.nowMs + context.settings.newMemberJoinTimeoutMs,
    parkedJoin: request.requestId,
    parkedSync: undefined,
  });
  const cause = { type: 'memberJoined', memberId, clientReason: request.reason } as const;
  rebalanceOrCompleteJoin(group, cause, context);
}

function update(member: GroupMember, request: JoinRequest): void {
  const { clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs, protocols } = request;
  Object.assign(member, { clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs, protocols });
}

function rejoin(group: ClassicGroup, member: GroupMember, request: JoinRequest, context: GroupContext): void {
  const { memberId } = member;
  const clientReason = request.reason;
  const isUnchanged = sameProtocols(member.protocols, request.protocols);
  const isLeader = group.leader === memberId;
  if (group.state === 'CompletingRebalance' || group.state === 'Stable') {
    // The previous response was lost. If the leader rejoins a stable group, it requests a rebalance because
    // its topics have changed.
    if (isUnchanged && !(isLeader && group.state === 'Stable')) {
      context.replies.push({
        type: 'join',
        requestId: request.requestId,
        response: buildJoinResponse(group, member),
      });
      member.deadlineMs = context.time.nowMs + member.sessionTimeoutMs;
      return;
    }
  }
  failJoin(
    member,
    failure('REBALANCE_IN_PROGRESS', `${memberId} has sent a newer JoinGroup request.`),
    context,
  );
  update(member, request);
  // Do this before the rebalance starts, so that the member's waiting sync gets the same response as all
  // others.
  const type = isLeader && isUnchanged ? 'leaderRejoined' : 'memberRejoined';
  failSync(member, failure('REBALANCE_IN_PROGRESS'), context);
  member.parkedJoin = request.requestId;
  rebalanceOrCompleteJoin(group, { type, memberId, clientReason }, context);
}

/** The instance has restarted with a new member id. Fences the old id (KIP-345). */
function replaceStatic(
  group: ClassicGroup,
  old: GroupMember,
  request: JoinRequest,
  context: GroupContext,
): void {
  const { requestId, newMemberId: memberId } = request;
  const fenced = failure(
    'FENCED_INSTANCE_ID',
    `Instance ${request.instanceId ?? ''} of group ${group.groupId} has restarted as member ${memberId}.`,
  );
  failJoin(old, fenced, context);
  failSync(old, fenced, context);
  const owes = owesPartitions(group, old);
  const hasOtherTopics = subscribesToOtherTopics(group, old, request);
  const wasToSync = group.pendingSync.has(old.memberId);
  const member = group.replaceStatic(old, memberId);
  update(member, request);
  member.deadlineMs = context.time.nowMs + member.sessionTimeoutMs;
  if (group.state === 'Stable' && group.chooseProtocol() === group.protocol && !owes && !hasOtherTopics) {
    if (wasToSync) group.pendingSync.add(memberId);
    const skipAssignment = group.leader === memberId;
    context.replies.push({
      type: 'join',
      requestId,
      response: buildJoinResponse(group, member, skipAssignment),
    });
    context.records.push(group.record(group.currentAssignments()));
    return;
  }
  // A rebalance is also needed to reassign partitions that the old process was about to revoke. The new one
  // does not know about them.
  member.parkedJoin = requestId;
  const cause = { type: 'staticMemberReplaced', memberId } as const;
  if (group.state === 'PreparingRebalance') rebalanceOrCompleteJoin(group, cause, context);
  else prepareRebalance(group, cause, context);
}

/**
 * Whether the instance now subscribes to other topics than the assignment was computed for. Ignores other
 * metadata, which may change with every restart and would defeat the purpose of static membership.
 */
function subscribesToOtherTopics(group: ClassicGroup, old: GroupMember, { protocols }: JoinRequest): boolean {
  if (group.protocolType !== CONSUMER_PROTOCOL_TYPE) return false;
  const protocol = group.protocol ?? '';
  const before = subscribedTopics(metadataFor(old, protocol));
  const after = subscribedTopics(metadataFor({ protocols }, protocol));
  if (before === undefined || after === undefined) return before !== after;
  const topics = new Set(before);
  return topics.size !== new Set(after).size || after.some((topic) => !topics.has(topic));
}

/**
 * Cooperative protocol (KIP-429): whether the member joined with partitions that its new assignment lacks.
 * Others get them once it rejoins without them.
 */
function owesPartitions(group: ClassicGroup, member: GroupMember): boolean {
  if (group.protocolType !== CONSUMER_PROTOCOL_TYPE) return false;
  const reported = decodeSubscription(metadataFor(member, group.protocol ?? ''));
  if (!reported.ok || reported.subscription.ownedPartitions.length === 0) return false;
  const got = decodeAssignment(member.assignment);
  if (!got.ok) return false;
  const kept = new Set(got.assignment.partitions.map(offsetKey));
  return reported.subscription.ownedPartitions.some((topicPartition) => !kept.has(offsetKey(topicPartition)));
}
