// ConsumerGroupHeartbeat: a member joins, reports changes or leaves (KIP-848).
//
// Differences from Kafka: a response can wait until there is a new assignment, and topics and permissions are
// checked whenever they change.

import { failure, type Failure } from '@tidemark/core';
import type { MemberId } from '../group-ids.ts';
import type { ConsumerHeartbeatRequest } from '../group-request.ts';
import type { RebalanceCause } from '../rebalance-history.ts';
import { addShareGroupPartitions } from '../share/share-group-partitions.ts';
import type { StoredConsumer } from './consumer-group-record.ts';
import { STATIC_LEFT_EPOCH } from './consumer-group.ts';
import { JOIN_EPOCH, LEAVE_EPOCH, type ConsumerHeartbeatResponse } from './consumer-request.ts';
import { updateDeclines } from './declined-partitions.ts';
import {
  failWaitingHeartbeat,
  reconcileMember,
  maybeBumpGroupEpoch,
  serverAssignors,
  reconcileGroup,
} from './group-reconciliation.ts';
import type { ConsumerContext, LiveGroup } from './live-group.ts';
import { checkMember } from './member-check.ts';
import { NO_PARTITIONS } from './partition-key.ts';
import { addPattern, updateSubscriptions } from './subscriptions.ts';

export function consumerHeartbeat(
  live: LiveGroup,
  request: ConsumerHeartbeatRequest,
  context: ConsumerContext,
): void {
  const { requestId, memberEpoch } = request;
  const checked = checkMember(live, request, context.settings.consumer.maxSize);
  const error = checked.ok ? (checkAssignor(request) ?? checkSubscription(live, request, context)) : checked;
  if (error !== undefined || !checked.ok) {
    context.replies.push({ type: 'consumerHeartbeat', requestId, response: error! });
  } else if (memberEpoch < JOIN_EPOCH) leave(live, request, context);
  else report(live, request, checked.replaces, context);
}

function checkAssignor({ assignor }: ConsumerHeartbeatRequest): Failure | undefined {
  if (assignor === undefined || serverAssignors.some(({ name }) => name === assignor)) return undefined;
  const names = serverAssignors.map(({ name }) => name).join(', ');
  return failure('UNSUPPORTED_ASSIGNOR', `The assignor ${assignor} does not exist. Use one of ${names}.`);
}

/**
 * Checks new topics and evaluates a new pattern. A member that may describe none of its topics any more first
 * revokes its partitions, and then gets the error that it would get for joining. One that has other topics
 * continues with them.
 */
function checkSubscription(
  live: LiveGroup,
  { topics, pattern, memberId, memberEpoch, mayDescribe }: ConsumerHeartbeatRequest,
  context: ConsumerContext,
): Failure | undefined {
  if (memberEpoch < JOIN_EPOCH) return undefined;
  const member = live.state.members.get(memberId);
  const known = new Set(topics === undefined ? [] : member?.topics);
  const denied = topics?.find((topic) => !known.has(topic) && !mayDescribe(topic));
  if (denied !== undefined) return deniedTopic(denied);
  if (pattern !== undefined && pattern !== '') return addPattern(live, pattern, context);
  if (member === undefined || (pattern ?? member.pattern ?? '') !== '') return undefined;
  const { assigned, revoking } = live.state.current(memberId);
  const named = topics ?? member.topics;
  const isIdle = named.length > 0 && assigned.size + revoking.size === 0;
  return isIdle && !named.some(mayDescribe) ? deniedTopic(named[0]!) : undefined;
}

const deniedTopic = (topic: string): Failure =>
  failure('TOPIC_AUTHORIZATION_FAILED', `The client may not describe topic ${topic}.`);

function report(
  live: LiveGroup,
  request: ConsumerHeartbeatRequest,
  replaces: MemberId | undefined,
  context: ConsumerContext,
): void {
  const { memberId, memberEpoch, requestId, owned, mayDescribe, principal = '', clientHost } = request;
  if (live.state.members.size === 0) live.hasOutsideCommits = false;
  if (replaces !== undefined) replaceStaticMember(live, replaces, memberId, context);
  const type = live.state.members.has(memberId) ? 'subscriptionChanged' : 'memberJoined';
  const isNew = updateMember(live, request, context);
  const session = live.session(memberId);
  const identity = `${principal} ${clientHost}`;
  if (isNew || session.access?.identity !== identity) {
    session.access = { identity, mayDescribe, denied: undefined };
    updateSubscriptions(live, context);
    maybeBumpGroupEpoch(live, isNew ? { type, memberId, clientReason: undefined } : undefined, context);
    addShareGroupPartitions(live, false, context);
  }
  decline(live, request, context);
  failWaitingHeartbeat(live, memberId, session, context, SUPERSEDED);
  session.deadlineMs =
    context.time.nowMs + live.sessionTimeoutMs(memberId, context.settings.consumer.sessionTimeoutMs);
  const isResuming =
    memberEpoch === JOIN_EPOCH && request.resumes === true && live.state.current(memberId).epoch > JOIN_EPOCH;
  // A member that joins again has revoked everything, unless it resumes.
  if (isResuming) resume(live, memberId, context);
  else session.reported = memberEpoch === JOIN_EPOCH ? NO_PARTITIONS : (owned ?? session.reported);
  session.waiting = { requestId, epoch: memberEpoch, isResuming, ...timing(request, context) };
  live.noteDeadline(session);
  // Most heartbeats change nothing, so the other members need not be looked at.
  if (context.records.length > 0 || reconcileMember(live, memberId, session, context))
    reconcileGroup(live, context);
}

/** Starts a new epoch if the member has declined other partitions than before. */
function decline(live: LiveGroup, request: ConsumerHeartbeatRequest, context: ConsumerContext): void {
  const {
    memberId,
    memberEpoch,
    declined = memberEpoch === JOIN_EPOCH ? NO_PARTITIONS : undefined,
  } = request;
  if (declined === undefined) return;
  const session = live.session(memberId);
  const declines = updateDeclines(session.declines, declined, context.topics, context.time.nowMs);
  if (declines === session.declines) return;
  session.declines = declines;
  maybeBumpGroupEpoch(live, { type: 'partitionsDeclined', memberId }, context);
}

/** The member counts as the owner of all its partitions until it reports otherwise. */
function resume(live: LiveGroup, memberId: MemberId, { time }: ConsumerContext): void {
  const session = live.session(memberId);
  session.reported = undefined;
  if (live.state.current(memberId).state === 'unrevoked')
    session.revokeDeadlineMs = time.nowMs + live.state.members.get(memberId)!.rebalanceTimeoutMs;
}

const SUPERSEDED = failure('REQUEST_TIMED_OUT', 'The member has sent another heartbeat.');

/** As in Kafka, a request with all fields asks for the whole assignment. */
function timing(
  { memberEpoch, owned, topics, pattern, rebalanceTimeoutMs, maxWaitMs }: ConsumerHeartbeatRequest,
  { time, settings }: ConsumerContext,
) {
  const isComplete = owned !== undefined && (topics ?? pattern) !== undefined;
  const isFull = memberEpoch !== JOIN_EPOCH && isComplete && rebalanceTimeoutMs !== undefined;
  const mayWait = maxWaitMs > 0 && !isFull;
  const waitMs = mayWait
    ? Math.min(maxWaitMs, settings.consumer.heartbeatIntervalMs)
    : settings.commitTimeoutMs;
  return { isFull, mayWait, canWait: maxWaitMs > 0, respondByMs: time.nowMs + waitMs };
}

/** Stores what has changed. Returns true if the group needs a new assignment. */
function updateMember(live: LiveGroup, request: ConsumerHeartbeatRequest, context: ConsumerContext): boolean {
  const { groupId, members } = live.state;
  const { memberId, clientId, clientHost, instanceId, pattern } = request;
  const before = members.get(memberId);
  const topics = request.topics === undefined ? before?.topics : [...new Set(request.topics)].sort();
  const sessionTimeoutMs =
    request.memberEpoch === JOIN_EPOCH ? request.sessionTimeoutMs : before?.sessionTimeoutMs;
  const value: StoredConsumer = {
    instanceId: instanceId ?? before?.instanceId,
    rack: request.rack ?? before?.rack,
    clientId,
    clientHost,
    topics: topics ?? [],
    pattern: pattern === undefined ? before?.pattern : pattern || undefined,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs ?? before?.rebalanceTimeoutMs ?? 0,
    assignor: request.assignor ?? before?.assignor,
    classic: undefined,
    ...(sessionTimeoutMs === undefined ? {} : { sessionTimeoutMs }),
  };
  if (before !== undefined && isSameMember(before, value)) return false;
  live.write({ type: 'consumerMember', groupId, memberId, value }, context);
  if (before === undefined) return true;
  return (
    before.topics.join() !== value.topics.join() ||
    before.pattern !== value.pattern ||
    before.rack !== value.rack ||
    before.assignor !== value.assignor
  );
}

function isSameMember(one: StoredConsumer, other: StoredConsumer): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

/** The new member continues with the assignment of the old one, so that the group need not rebalance. */
export function replaceStaticMember(
  live: LiveGroup,
  from: MemberId,
  to: MemberId,
  context: ConsumerContext,
): void {
  const { state } = live;
  const { groupId } = state;
  const member = state.members.get(from)!;
  const target = state.target(from);
  const current = state.current(from);
  const session = live.sessions.get(from);
  if (session !== undefined)
    failWaitingHeartbeat(live, from, session, context, failure('FENCED_INSTANCE_ID'));
  forget(live, from, context);
  live.write({ type: 'consumerMember', groupId, memberId: to, value: member }, context);
  live.write({ type: 'targetAssignment', groupId, memberId: to, value: target }, context);
  live.write({ type: 'currentAssignment', groupId, memberId: to, value: current }, context);
}

function forget(live: LiveGroup, memberId: MemberId, context: ConsumerContext): void {
  const { groupId } = live.state;
  for (const type of ['currentAssignment', 'targetAssignment', 'consumerMember'] as const) {
    live.write({ type, groupId, memberId, value: undefined }, context);
  }
  live.sessions.delete(memberId);
}

function leave(live: LiveGroup, request: ConsumerHeartbeatRequest, context: ConsumerContext): void {
  const { memberId, memberEpoch, requestId, instanceId } = request;
  const session = live.session(memberId);
  failWaitingHeartbeat(live, memberId, session, context, SUPERSEDED);
  if (memberEpoch === STATIC_LEFT_EPOCH && instanceId !== undefined) leaveForRestart(live, memberId, context);
  else removeMember(live, { type: 'memberLeft', memberId, clientReason: undefined }, context);
  const response: ConsumerHeartbeatResponse = {
    ok: true,
    memberId,
    memberEpoch,
    heartbeatIntervalMs: 0,
    assignment: undefined,
  };
  context.replies.push({ type: 'consumerHeartbeat', requestId, response });
  reconcileGroup(live, context);
}

/** The partitions stay with the member until its session expires or another member takes its instance ID. */
function leaveForRestart(live: LiveGroup, memberId: MemberId, context: ConsumerContext): void {
  const { state } = live;
  const { assigned, revoking } = state.current(memberId);
  const owned = new Map([...assigned, ...revoking]);
  const value = {
    epoch: STATIC_LEFT_EPOCH,
    previousEpoch: LEAVE_EPOCH,
    state: 'stable' as const,
    assigned: owned,
    revoking: new Map(),
  };
  live.write({ type: 'currentAssignment', groupId: state.groupId, memberId, value }, context);
  const session = live.session(memberId);
  session.revokeDeadlineMs = Infinity;
  session.reported = NO_PARTITIONS;
}

/** Removes a member and starts a new group epoch. The caller must then call `reconcileGroup`. */
export function removeMember(
  live: LiveGroup,
  cause: Extract<RebalanceCause, { readonly memberId: MemberId }>,
  context: ConsumerContext,
): void {
  const { state, sessions } = live;
  const { memberId } = cause;
  const session = sessions.get(memberId);
  const message = `${memberId} is no longer a member of group ${state.groupId}.`;
  if (session !== undefined)
    failWaitingHeartbeat(live, memberId, session, context, failure('UNKNOWN_MEMBER_ID', message));
  forget(live, memberId, context);
  updateSubscriptions(live, context);
  maybeBumpGroupEpoch(live, cause, context);
}
