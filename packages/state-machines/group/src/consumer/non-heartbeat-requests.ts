// Requests for a group with the consumer protocol apart from heartbeats: offsets, removal of members, and
// deletion.

import { failure } from '@tidemark/core';
import { CONSUMER_PROTOCOL_TYPE } from '../classic-group.ts';
import { NO_MEMBER_ID, type MemberId } from '../group-ids.ts';
import type { CommittedOffset } from '../group-record.ts';
import type { LeavingMember, GroupResult, NonHeartbeatRequest } from '../group-request.ts';
import {
  deleteOffsets,
  groupTombstones,
  isConditionalCommit,
  storeOffsets,
  type OffsetsOwner,
} from '../handlers/offsets.ts';
import { refreshOffsets } from '../handlers/refresh-offsets.ts';
import { seekGroup } from '../handlers/seek.ts';
import type { PendingOffsets } from '../pending-offsets.ts';
import { classicHeartbeat, classicJoin, classicSync } from './classic-member.ts';
import { checkConditionalCommit } from './conditional-commit.ts';
import { consumerFencing } from './consumer-fencing.ts';
import type { ConsumerGroupRecord } from './consumer-group-record.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { removeMember } from './consumer-heartbeat.ts';
import { reconcileGroup } from './group-reconciliation.ts';
import type { ConsumerContext, LiveGroup } from './live-group.ts';
import { wrongGroupTypeFailure, checkConsumerCommit, unknownMemberFailure } from './member-check.ts';

export interface GroupOffsets {
  readonly latest: ReadonlyMap<string, CommittedOffset>;
  readonly pending: PendingOffsets;
}

/**
 * Handles a request for a consumer group. `tombstones` returns the tombstones of the group's own records,
 * which are needed to delete the group.
 */
export function handleNonHeartbeatRequest(
  live: LiveGroup,
  request: NonHeartbeatRequest,
  { latest, pending }: GroupOffsets,
  tombstones: () => readonly ConsumerGroupRecord[],
  context: ConsumerContext,
): void {
  const { requestId, groupId } = request;
  switch (request.type) {
    case 'commitOffsets': {
      if (request.isSeek === true) {
        seekGroup(consumerFencing(live, context), request, { latest, pending }, context);
        return;
      }
      const isConditional = isConditionalCommit(request);
      const error = isConditional
        ? checkConditionalCommit(live, request, latest, pending)
        : checkConsumerCommit(live, request);
      if (error === undefined && !isConditional && request.memberId === NO_MEMBER_ID)
        live.hasOutsideCommits = true;
      if (error === undefined) storeOffsets(request, latest, pending, context);
      else context.replies.push({ type: request.type, requestId, response: error });
      return;
    }
    case 'deleteOffsets':
      deleteOffsets(offsetsOwner(live.state), request, latest, pending, context);
      return;
    case 'refreshOffsets':
      refreshOffsets(request, latest, context);
      return;
    case 'leave': {
      const members = request.members.map((leaving) => ({
        memberId: leaving.memberId,
        instanceId: leaving.instanceId,
        outcome: removeOne(live, leaving, context),
      }));
      reconcileGroup(live, context);
      context.replies.push({ type: request.type, requestId, response: { ok: true, members } });
      return;
    }
    case 'deleteGroup': {
      if (live.state.members.size > 0) {
        const response = failure('NON_EMPTY_GROUP', `Group ${groupId} is ${live.state.state}.`);
        context.replies.push({ type: request.type, requestId, response });
        return;
      }
      context.records.push(
        ...groupTombstones(groupId, latest),
        ...pending.tombstones(groupId),
        ...tombstones(),
      );
      context.replies.push({ type: request.type, requestId, response: { ok: true } });
      return;
    }
    case 'join':
      classicJoin(live, request, context);
      return;
    case 'sync':
      classicSync(live, request, context);
      return;
    case 'heartbeat':
      classicHeartbeat(live, request, context);
      return;
    case 'changeShares':
      context.replies.push({
        type: request.type,
        requestId,
        response: wrongGroupTypeFailure(groupId, 'share'),
      });
      return;
  }
}

/**
 * Removes one member for a LeaveGroup request. The member ID may be empty, because an operator can remove a
 * static member by its instance ID alone.
 */
function removeOne(
  live: LiveGroup,
  { memberId: requested, instanceId, reason }: LeavingMember,
  context: ConsumerContext,
): GroupResult {
  const { members, staticMembers } = live.state;
  const holder = instanceId === undefined ? undefined : staticMembers.get(instanceId);
  const memberId: MemberId = requested === NO_MEMBER_ID && holder !== undefined ? holder : requested;
  if (!members.has(memberId)) return unknownMemberFailure(live, memberId);
  if (instanceId !== undefined && holder !== memberId) return failure('FENCED_INSTANCE_ID');
  removeMember(live, { type: 'memberLeft', memberId, clientReason: reason }, context);
  return { ok: true };
}

/**
 * The retention time of offsets starts when the last member has left, which is when the last target was
 * computed.
 */
export function offsetsOwner(group: ConsumerGroup): OffsetsOwner {
  return {
    groupId: group.groupId,
    state: group.members.size === 0 ? 'Empty' : 'Stable',
    protocolType: CONSUMER_PROTOCOL_TYPE,
    stateTimestampMs: group.targetTimestampMs,
    members: group.members,
    pendingMembers: { size: 0 },
    subscribedTopics: () => group.subscribedTopics(),
  };
}
