// Checks a transactional commit that must continue the offsets of its group, like a compare-and-set.
//
// Contract: of several such commits for the same records, at most one is pending or committed at any time.

import { failure, partitionName, type Failure } from '@tidemark/core';
import { NO_MEMBER_ID } from '../group-ids.ts';
import type { CommittedOffset } from '../group-record.ts';
import type { CommitOffsetsRequest, OffsetToCommit } from '../group-request.ts';
import { storedOffset } from '../handlers/offsets.ts';
import { offsetKey } from '../offset-key.ts';
import type { PendingOffsets } from '../pending-offsets.ts';
import type { LiveGroup } from './live-group.ts';
import { partitionKey } from './partition-key.ts';

export function checkConditionalCommit(
  live: LiveGroup,
  request: CommitOffsetsRequest,
  latest: ReadonlyMap<string, CommittedOffset>,
  pending: PendingOffsets,
): Failure | undefined {
  const notOwner = checkOwner(live, request);
  if (notOwner !== undefined) return notOwner;
  const contested = pending.partitionsExcept(request.groupId, request.producer?.producerId);
  for (const offset of request.offsets) {
    if (contested.has(offsetKey(offset))) {
      const name = partitionName(offset.topic, offset.partition);
      return failure('UNSTABLE_OFFSET_COMMIT', `Another transaction is committing an offset of ${name}.`);
    }
    const unexpected = checkExpected(offset, storedOffset(latest, offset));
    if (unexpected !== undefined) return unexpected;
  }
  return undefined;
}

/**
 * Checks that the member owns all partitions of the commit, and has declined none. The member epoch is not
 * compared: if the member has lost a partition and regained it, the check of the expected offset shows
 * whether another member has processed the records meanwhile.
 */
function checkOwner(live: LiveGroup, request: CommitOffsetsRequest): Failure | undefined {
  const { state } = live;
  const { groupId, memberId, instanceId, offsets } = request;
  const holder = instanceId === undefined ? memberId : state.staticMembers.get(instanceId);
  const member = `Member ${instanceId ?? memberId} of group ${groupId}`;
  if (holder === undefined || !state.members.has(holder))
    return failure('UNKNOWN_MEMBER_ID', `${member} has left or was removed.`);
  if (memberId !== NO_MEMBER_ID && memberId !== holder)
    return failure('FENCED_INSTANCE_ID', `${member} was replaced by a newer consumer with the same name.`);
  const { assigned, revoking } = state.current(holder);
  for (const { topic, topicId, partition } of offsets) {
    const key = topicId && partitionKey(topicId, partition);
    if (key === undefined || !(assigned.has(key) || revoking.has(key)) || live.declinesOf(holder).has(key))
      return failure('FENCED_MEMBER_EPOCH', `${member} does not own ${partitionName(topic, partition)}.`);
  }
  return undefined;
}

function checkExpected(
  { topic, partition, expected }: OffsetToCommit,
  stored: CommittedOffset | undefined,
): Failure | undefined {
  if (expected === undefined) return undefined;
  const committed = Math.max(-1, stored?.offset ?? -1);
  const position = `The group is at offset ${committed} of ${partitionName(topic, partition)}`;
  if (committed > expected.max)
    return failure('INVALID_RECORD_STATE', `${position}, so record ${expected.max} is already acknowledged.`);
  if (committed < expected.min)
    return failure(
      'OFFSET_NOT_AVAILABLE',
      `${position}, so records before ${expected.min} are not acknowledged.`,
    );
  return undefined;
}
