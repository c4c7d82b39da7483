// Requests other than heartbeats for a share group. It has no committed offsets, and none of its members uses
// the classic protocol, so most of them are rejected with Kafka's errors.

import { failure, type Failure } from '@tidemark/core';
import type { ConsumerGroupRecord } from '../consumer/consumer-group-record.ts';
import type { ConsumerContext, LiveGroup } from '../consumer/live-group.ts';
import { wrongGroupTypeFailure } from '../consumer/member-check.ts';
import type { NonHeartbeatRequest, GroupReply } from '../group-request.ts';
import { changeSharePartitions } from './share-group-partitions.ts';

/**
 * Handles a request for a share group. `tombstones` returns the tombstones of the group's own records, which
 * are needed to delete the group.
 */
export function handleNonHeartbeatShareRequest(
  live: LiveGroup,
  request: NonHeartbeatRequest,
  tombstones: () => readonly ConsumerGroupRecord[],
  context: ConsumerContext,
): void {
  const { type, requestId } = request;
  if (type === 'changeShares') {
    changeSharePartitions(live, request, context);
    return;
  }
  const error = errorOf(live, request);
  if (type === 'deleteGroup' && error === undefined) context.records.push(...tombstones());
  const response = error ?? { ok: true };
  context.replies.push({ type, requestId, response } as GroupReply);
}

function errorOf(
  { state }: LiveGroup,
  { type, groupId }: Exclude<NonHeartbeatRequest, { readonly type: 'changeShares' }>,
): Failure | undefined {
  switch (type) {
    case 'join':
      return failure('INCONSISTENT_GROUP_PROTOCOL', `Group ${groupId} is a share group.`);
    case 'sync':
    case 'heartbeat':
    case 'leave':
      return failure('UNKNOWN_MEMBER_ID', `Group ${groupId} is a share group.`);
    case 'deleteGroup':
      return state.members.size === 0
        ? undefined
        : failure('NON_EMPTY_GROUP', `Group ${groupId} has ${state.members.size} members.`);
    case 'commitOffsets':
    case 'deleteOffsets':
    case 'refreshOffsets':
      return wrongGroupTypeFailure(groupId, 'consumer');
  }
}
