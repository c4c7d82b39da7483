// Requests other than heartbeats for a share group. It has no committed offsets, and none of its members uses the classic protocol, so most
// of them are refused with Kafka's errors.

import { failure, type Failure } from '@tidemark/core';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { ConsumerContext, LiveGroup } from '../consumer/live-group.ts';
import { otherType } from '../consumer/member-check.ts';
import type { OtherRequest, GroupReply } from '../group-request.ts';
import { changeShares } from './shared-partitions.ts';

/** `tombstones`: those of the group's own records, to delete it. */
export function otherShareRequest(
  live: LiveGroup,
  request: OtherRequest,
  tombstones: () => readonly ConsumerRecord[],
  context: ConsumerContext,
): void {
  const { type, requestId } = request;
  if (type === 'changeShares') {
    changeShares(live, request, context);
    return;
  }
  const refused = refusal(live, request);
  if (type === 'deleteGroup' && refused === undefined) context.records.push(...tombstones());
  const response = refused ?? { ok: true };
  context.replies.push({ type, requestId, response } as GroupReply);
}

function refusal(
  { state }: LiveGroup,
  { type, groupId }: Exclude<OtherRequest, { readonly type: 'changeShares' }>,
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
      return otherType(groupId, 'consumer');
  }
}
