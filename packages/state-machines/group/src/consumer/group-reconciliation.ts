// Brings a group with the consumer protocol up to date after a change. It starts a new epoch, computes a new
// target assignment, and then advances every member whose heartbeat is waiting.
//
// Contract: a response never contains an uncommitted assignment. A response may rely on records in the same
// output, because these are committed before the response is sent.

import { failure, type Failure } from '@tidemark/core';
import { CONSUMER_PROTOCOL_TYPE } from '../classic-group.ts';
import { NO_MEMBER_ID, type Generation, type MemberId } from '../group-ids.ts';
import type { JoinResponse } from '../group-request.ts';
import type { RebalanceCause } from '../rebalance-history.ts';
import { simpleAssignor } from '../share/simple-assignor.ts';
import type { ClassicMetadata } from './consumer-group-record.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerHeartbeatResponse } from './consumer-request.ts';
import { avoidDeclined } from './declined-partitions.ts';
import type { ConsumerContext, ConsumerSession, LiveGroup, WaitingHeartbeat } from './live-group.ts';
import { parsePartitionKey, type PartitionKey, type PartitionSet } from './partition-key.ts';
import { rangeServerAssignor } from './range-assignor.ts';
import { reconcile } from './reconciliation.ts';
import type { ServerAssignor } from './server-assignor.ts';
import { allowedTopics, deniedSubscriptions } from './subscriptions.ts';
import { hashOfTopics, type DirectoryTopic } from './topic-directory.ts';
import { uniformAssignor } from './uniform-assignor.ts';

/** The assignors that consumer groups can use. The first assignor is the default. */
export const serverAssignors: readonly ServerAssignor[] = [uniformAssignor, rangeServerAssignor];

/**
 * The heartbeat interval, in ms, for clients whose heartbeats can wait at the coordinator for a new
 * assignment. Other clients get this interval while they must revoke partitions or wait for some.
 */
const SHORT_INTERVAL_MS = 200;
/** Replaces `SHORT_INTERVAL_MS` for clients whose other requests keep ending the wait. */
const BUSY_INTERVAL_MS = 1_000;
const TOPICS_CHANGED: RebalanceCause = { type: 'topicsChanged' };

/**
 * Starts a new epoch if there is a `cause`, or if the subscribed topics or the permissions for them have
 * changed.
 */
export function maybeBumpGroupEpoch(
  live: LiveGroup,
  cause: RebalanceCause | undefined,
  context: ConsumerContext,
): void {
  const { state } = live;
  const subscribed = state.subscribedTopics();
  const topicsHash = hashOfTopics(subscribed, context.topics, deniedSubscriptions(live));
  if (cause === undefined && topicsHash === state.topicsHash) return;
  const { time, settings } = context;
  const generation = state.epoch as Generation;
  const entry = { timestampMs: time.timestampMs, generation, cause: cause ?? TOPICS_CHANGED };
  live.history.add(entry, settings.maxRememberedRebalances);
  // As in Kafka 4.3, epoch 1 of a consumer group is the one without topics.
  const firstEpoch = state.isShare || subscribed.size === 0 ? 1 : 2;
  const value = { epoch: Math.max(state.epoch + 1, firstEpoch), topicsHash };
  live.write({ type: 'consumerGroup', groupId: state.groupId, value }, context);
}

/**
 * Computes a new target if the group has a new epoch, and then lets all members proceed whose heartbeats
 * wait.
 */
export function reconcileGroup(live: LiveGroup, context: ConsumerContext): void {
  if (live.state.epoch > live.state.targetEpoch) assign(live, context);
  // Repeat until no more partitions are freed, because a member that revokes partitions makes them available
  // to members that the loop has already visited.
  for (let hasFreed = true; hasFreed;) {
    hasFreed = false;
    for (const [memberId, session] of live.sessions) {
      if (session.waiting !== undefined && reconcileMember(live, memberId, session, context)) hasFreed = true;
    }
  }
}

function assign(live: LiveGroup, context: ConsumerContext): void {
  const { state } = live;
  const { groupId } = state;
  const allowed = new Map(
    [...state.members.keys()].map((memberId) => [memberId, allowedTopics(live, memberId)]),
  );
  const subscribed = new Set<string>();
  for (const names of allowed.values()) for (const name of names) subscribed.add(name);
  const topics = [...subscribed].sort().flatMap((name) => context.topics.byName(name) ?? []);
  const byId = new Map(topics.map((topic) => [topic.id, topic]));
  const members = [...state.members].map(([memberId, member]) => {
    const names = allowed.get(memberId)!;
    const previous = validPartitions(state, state.target(memberId), names, byId);
    return { memberId, instanceId: member.instanceId, rack: member.rack, topics: names, previous };
  });
  const isReady = (partition: PartitionKey): boolean => state.isReady(partition);
  const assigned =
    members.length === 0
      ? new Map<MemberId, PartitionSet>()
      : assignorOf(state).assign(members, topics, isReady);
  for (const [memberId, partitions] of avoidDeclined(assigned, members, byId, (id) => live.declinesOf(id))) {
    if (isSame(partitions, state.target(memberId))) continue;
    live.write({ type: 'targetAssignment', groupId, memberId, value: partitions }, context);
  }
  const value = { epoch: state.epoch, timestampMs: context.time.timestampMs };
  live.write({ type: 'targetEpoch', groupId, value }, context);
}

function validPartitions(
  state: ConsumerGroup,
  partitions: PartitionSet,
  names: ReadonlySet<string>,
  topics: ReadonlyMap<string, DirectoryTopic>,
): PartitionSet {
  return new Set(
    [...partitions].filter((key) => {
      const { topicId, partition } = parsePartitionKey(key);
      const topic = topics.get(topicId);
      const exists = topic !== undefined && partition < topic.partitionCount;
      return exists && names.has(topic.name) && state.isReady(key);
    }),
  );
}

/** The assignor that most members prefer, as in Kafka. Share groups have only one. */
export function assignorOf({ members, isShare }: Pick<ConsumerGroup, 'members' | 'isShare'>): ServerAssignor {
  if (isShare) return simpleAssignor;
  const votes = new Map<string, number>();
  for (const { assignor } of members.values()) {
    if (assignor !== undefined) votes.set(assignor, (votes.get(assignor) ?? 0) + 1);
  }
  let chosen = serverAssignors[0]!;
  for (const assignor of serverAssignors) {
    if ((votes.get(assignor.name) ?? 0) > (votes.get(chosen.name) ?? 0)) chosen = assignor;
  }
  return chosen;
}

const isSame = (one: PartitionSet, other: PartitionSet): boolean =>
  one.size === other.size && [...one].every((partition) => other.has(partition));

/** Responds to the member's heartbeat if there is news. Returns true if the member has revoked partitions. */
export function reconcileMember(
  live: LiveGroup,
  memberId: MemberId,
  session: ConsumerSession,
  context: ConsumerContext,
): boolean {
  const { state } = live;
  const { waiting, reported } = session;
  if (waiting === undefined) return false;
  const current = state.current(memberId);
  const target = { epoch: state.targetEpoch, partitions: state.target(memberId) };
  const next = state.hasTarget(memberId)
    ? current
    : reconcile(current, target, reported, (partition) => state.isFreeFor(memberId, partition));
  if (next !== current) {
    live.write({ type: 'currentAssignment', groupId: state.groupId, memberId, value: next }, context);
    const { rebalanceTimeoutMs } = state.members.get(memberId)!;
    session.revokeDeadlineMs =
      next.state === 'unrevoked' ? context.time.nowMs + rebalanceTimeoutMs : Infinity;
  }
  const { epoch, isFull, mayWait } = waiting;
  const isNew = next !== current || next.epoch !== epoch || isFull;
  // A new member waits for its first partitions.
  const isComing = next.state === 'unreleased' || state.shared.initializing.length > 0;
  const isWorthWaiting = mayWait && isComing && next.assigned.size === 0;
  if (isNew && !isWorthWaiting) completeWaitingHeartbeat(live, memberId, session, context);
  // A member that must revoke partitions has to be able to report at once that it has.
  else if (!isNew && (next.state === 'unrevoked' || !mayWait)) {
    reply(live, memberId, session, context, unchanged(live, memberId, waiting, context));
  }
  return next !== current && (current.revoking.size > 0 || next.assigned.size < current.assigned.size);
}

/**
 * Responds to the waiting heartbeat with the member's committed assignment. Keeps it waiting if that is not
 * committed yet.
 */
function completeWaitingHeartbeat(
  live: LiveGroup,
  memberId: MemberId,
  session: ConsumerSession,
  context: ConsumerContext,
): void {
  const { waiting } = session;
  const isCommitted = context.records.length > 0 || !context.isUncommitted;
  if (waiting === undefined || !isCommitted) return;
  const { epoch, assigned, revoking } = live.state.current(memberId);
  const response = unchanged(live, memberId, waiting, context);
  // The response grants partitions that the member has not reported. The member can start using them at any
  // time, so its last report no longer counts.
  if (![...assigned.keys()].every((partition) => session.reported?.has(partition) === true)) {
    session.reported = undefined;
  }
  reply(live, memberId, session, context, {
    ...response,
    memberEpoch: epoch,
    assignment: new Set([...assigned.keys(), ...(waiting.isResuming === true ? revoking.keys() : [])]),
  });
}

/** Ends the waiting time of a heartbeat. Without news, the client keeps its epoch and assignment. */
export function expireWaitingHeartbeat(
  live: LiveGroup,
  memberId: MemberId,
  session: ConsumerSession,
  context: ConsumerContext,
  isBusy = false,
): void {
  const { waiting } = session;
  if (waiting === undefined) return;
  const isKnown = waiting.epoch === live.state.current(memberId).epoch && !waiting.isFull;
  if (!isKnown) completeWaitingHeartbeat(live, memberId, session, context);
  if (session.waiting === undefined) return;
  const response = isKnown ? unchanged(live, memberId, waiting, context) : NOT_COMMITTED;
  const isSlower = isBusy && response.ok && response.heartbeatIntervalMs < BUSY_INTERVAL_MS;
  const heartbeatIntervalMs = Math.min(BUSY_INTERVAL_MS, context.settings.consumer.heartbeatIntervalMs);
  reply(live, memberId, session, context, isSlower ? { ...response, heartbeatIntervalMs } : response);
}

const NOT_COMMITTED = failure('COORDINATOR_NOT_AVAILABLE', 'The assignment is not committed yet: try again.');

/** The response for a member that already knows its assignment. */
function unchanged(
  { state }: LiveGroup,
  memberId: MemberId,
  { epoch: memberEpoch, canWait }: WaitingHeartbeat,
  { settings }: ConsumerContext,
): Extract<ConsumerHeartbeatResponse, { readonly ok: true }> {
  const { heartbeatIntervalMs } = settings.consumer;
  const isSettled = state.epoch === state.targetEpoch && state.hasTarget(memberId);
  const isLong = isSettled && !canWait;
  const intervalMs = isLong ? heartbeatIntervalMs : Math.min(SHORT_INTERVAL_MS, heartbeatIntervalMs);
  return { ok: true, memberId, memberEpoch, heartbeatIntervalMs: intervalMs, assignment: undefined };
}

function reply(
  live: LiveGroup,
  memberId: MemberId,
  session: ConsumerSession,
  { replies, time, settings }: ConsumerContext,
  response: ConsumerHeartbeatResponse,
): void {
  const { requestId, isJoin } = session.waiting!;
  const classic = live.state.members.get(memberId)?.classic;
  session.waiting = undefined;
  session.deadlineMs = time.nowMs + live.sessionTimeoutMs(memberId, settings.consumer.sessionTimeoutMs);
  live.noteDeadline(session);
  if (isJoin === undefined) replies.push({ type: 'consumerHeartbeat', requestId, response });
  else replies.push({ type: 'join', requestId, response: joined(memberId, classic, response) });
}

/** Members with the classic protocol get their assignment with the following sync. */
function joined(
  memberId: MemberId,
  classic: ClassicMetadata | undefined,
  response: ConsumerHeartbeatResponse,
): JoinResponse {
  if (!response.ok) return { ...response, memberId };
  return {
    ok: true,
    memberId,
    generation: response.memberEpoch as Generation,
    protocolType: CONSUMER_PROTOCOL_TYPE,
    protocol: classic?.protocols[0]?.name ?? '',
    leader: NO_MEMBER_ID,
    members: [],
    skipAssignment: false,
  };
}

export function failWaitingHeartbeat(
  live: LiveGroup,
  memberId: MemberId,
  session: ConsumerSession,
  context: ConsumerContext,
  failed: Failure,
): void {
  if (session.waiting !== undefined) reply(live, memberId, session, context, failed);
}
