// Members with the classic protocol in a group with the new one (KIP-848). Their generation is the member
// epoch, and they are never the leader, because the coordinator assigns the partitions.

import { failure, isFailure, type Failure } from '@tidemark/core';
import { CONSUMER_PROTOCOL_TYPE } from '../classic-group.ts';
import { NO_MEMBER_ID, type Generation, type InstanceId, type MemberId } from '../group-ids.ts';
import type { HeartbeatRequest, JoinRequest, GroupResult, SyncRequest } from '../group-request.ts';
import { replaceStaticMember } from './consumer-heartbeat.ts';
import { failWaitingHeartbeat, maybeBumpGroupEpoch, reconcileGroup } from './group-reconciliation.ts';
import type { ConsumerContext, LiveGroup } from './live-group.ts';
import { unknownMemberFailure } from './member-check.ts';
import { classicAssignment, classicConsumer, toPartitionSet, classicSubscriptionOf } from './migration.ts';

/** How long a join waits for partitions that other members still own, in ms. */
const MAX_JOIN_WAIT_MS = 5_000;

export function classicJoin(live: LiveGroup, request: JoinRequest, context: ConsumerContext): void {
  const { requestId, newMemberId, instanceId, protocols } = request;
  const { state } = live;
  const { groupId } = state;
  const subscribed = classicSubscriptionOf(protocols);
  const error = checkJoin(live, request, context);
  if (error !== undefined || isFailure(subscribed)) {
    const response = { ...(error ?? (subscribed as Failure)), memberId: request.memberId };
    context.replies.push({ type: 'join', requestId, response });
    return;
  }
  const memberId = request.memberId === NO_MEMBER_ID ? newMemberId : request.memberId;
  if (request.memberId === NO_MEMBER_ID && instanceId === undefined) {
    const response = { ...failure('MEMBER_ID_REQUIRED'), memberId };
    context.replies.push({ type: 'join', requestId, response });
    return;
  }
  const holder = instanceId === undefined ? undefined : state.staticMembers.get(instanceId);
  if (holder !== undefined && holder !== memberId) replaceStaticMember(live, holder, memberId, context);
  const before = state.members.get(memberId);
  const value = classicConsumer(request, subscribed.subscription);
  if (JSON.stringify(before) !== JSON.stringify(value)) {
    live.write({ type: 'consumerMember', groupId, memberId, value }, context);
  }
  const isChanged = before?.topics.join() !== value.topics.join() || before.rack !== value.rack;
  const type = before === undefined ? 'memberJoined' : 'memberRejoined';
  maybeBumpGroupEpoch(
    live,
    isChanged ? { type, memberId, clientReason: request.reason } : undefined,
    context,
  );
  const session = live.session(memberId);
  failWaitingHeartbeat(live, memberId, session, context, failure('REBALANCE_IN_PROGRESS'));
  session.deadlineMs = context.time.nowMs + request.sessionTimeoutMs;
  session.revokeDeadlineMs = Infinity;
  session.reported = toPartitionSet(subscribed.subscription.ownedPartitions, context.topics);
  const respondByMs = context.time.nowMs + Math.min(MAX_JOIN_WAIT_MS, request.sessionTimeoutMs);
  session.waiting = {
    requestId,
    epoch: -1,
    isFull: false,
    mayWait: true,
    canWait: true,
    respondByMs,
    isJoin: true,
  };
  live.noteDeadline(session);
  reconcileGroup(live, context);
}

function checkJoin(
  live: LiveGroup,
  { memberId, instanceId, protocolType, protocols }: JoinRequest,
  { settings }: ConsumerContext,
): Failure | undefined {
  const { groupId, members, staticMembers } = live.state;
  const others = [...members].filter(([id]) => id !== memberId).flatMap(([, { classic }]) => classic ?? []);
  const isShared = protocols.some(({ name }) =>
    others.every((other) => other.protocols.some((each) => each.name === name)),
  );
  if (protocolType !== CONSUMER_PROTOCOL_TYPE || !isShared) {
    const message = `The members of group ${groupId} are consumers. Those with the classic protocol must have a strategy in common.`;
    return failure('INCONSISTENT_GROUP_PROTOCOL', message);
  }
  const holder = instanceId === undefined ? undefined : staticMembers.get(instanceId);
  if (holder !== undefined && memberId !== NO_MEMBER_ID && memberId !== holder) {
    return failure('FENCED_INSTANCE_ID', `Instance ${instanceId} now has the member ID ${holder}.`);
  }
  const isKnown = holder !== undefined || members.has(memberId);
  if (isKnown || members.size < settings.consumer.maxSize) return undefined;
  return failure('GROUP_MAX_SIZE_REACHED', `Group ${groupId} already has ${members.size} members.`);
}

export function classicSync(
  live: LiveGroup,
  { requestId, memberId, instanceId, generation }: SyncRequest,
  context: ConsumerContext,
): void {
  const error = checkGeneration(live, memberId, instanceId, generation);
  const { assigned } = live.state.current(memberId);
  const protocol = live.state.members.get(memberId)?.classic?.protocols[0]?.name ?? '';
  const response = error ?? {
    ok: true as const,
    protocolType: CONSUMER_PROTOCOL_TYPE,
    protocol,
    assignment: classicAssignment(assigned.keys(), context.topics),
  };
  context.replies.push({ type: 'sync', requestId, response });
}

/**
 * Tells the member to join again when the group has a new epoch, or when partitions are free that the member
 * waits for.
 */
export function classicHeartbeat(
  live: LiveGroup,
  { requestId, memberId, instanceId, generation }: HeartbeatRequest,
  context: ConsumerContext,
): void {
  let response: GroupResult = checkGeneration(live, memberId, instanceId, generation) ?? { ok: true };
  if (response.ok) {
    const session = live.session(memberId);
    const { rebalanceTimeoutMs, classic } = live.state.members.get(memberId)!;
    session.deadlineMs = context.time.nowMs + classic!.sessionTimeoutMs;
    if (mustRejoin(live, memberId)) {
      response = failure('REBALANCE_IN_PROGRESS');
      session.revokeDeadlineMs = Math.min(session.revokeDeadlineMs, context.time.nowMs + rebalanceTimeoutMs);
    }
    live.noteDeadline(session);
  }
  context.replies.push({ type: 'heartbeat', requestId, response });
}

function mustRejoin({ state }: LiveGroup, memberId: MemberId): boolean {
  const current = state.current(memberId);
  if (current.epoch < state.epoch) return true;
  if (current.state !== 'unreleased') return current.state === 'unrevoked';
  return [...state.target(memberId)].some(
    (partition) => !current.assigned.has(partition) && state.isFreeFor(memberId, partition),
  );
}

function checkGeneration(
  live: LiveGroup,
  memberId: MemberId,
  instanceId: InstanceId | undefined,
  generation: Generation,
): Failure | undefined {
  const { groupId, members, staticMembers } = live.state;
  const holder = instanceId === undefined ? undefined : staticMembers.get(instanceId);
  if (holder !== undefined && holder !== memberId) return failure('FENCED_INSTANCE_ID');
  if (members.get(memberId)?.classic === undefined) return unknownMemberFailure(live, memberId);
  const { epoch } = live.state.current(memberId);
  if (generation === epoch) return undefined;
  return failure(
    'ILLEGAL_GENERATION',
    `${memberId} of group ${groupId} is at generation ${epoch}, not ${generation}.`,
  );
}
