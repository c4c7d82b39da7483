// An operator moves a consumer group that may have members. Kafka's protocols cannot tell a member to seek,
// but a member that the group has removed drops its positions, joins again and fetches the committed offsets.
//
// Contract: the removal and the offsets are in one write. So every coordinator that knows the offsets rejects
// commits from before the move.

import { failure, partitionName, type Failure } from '@tidemark/core';
import type { GroupContext } from '../group-output.ts';
import type { CommittedOffset } from '../group-record.ts';
import type { CommitOffsetsRequest, GroupResult, OffsetToCommit } from '../group-request.ts';
import type { PendingOffsets } from '../pending-offsets.ts';
import { storedOffset, writeOffsets } from './offsets.ts';

export interface MemberFencing {
  /** Set if a member could undo the move although it was fenced. */
  readonly error: Failure | undefined;
  /** Removes at least the members that may have a position in these partitions. */
  fence(moved: readonly OffsetToCommit[]): void;
}

const NAMED_MEMBERS = 5;
export const OUTSIDE_COMMITS =
  'its transactions commit offsets without a member ID (KIP-447), which could undo the move';

export function seekGroup(
  fencing: MemberFencing,
  request: CommitOffsetsRequest,
  {
    latest,
    pending,
  }: { readonly latest: ReadonlyMap<string, CommittedOffset>; readonly pending: PendingOffsets },
  context: GroupContext,
): void {
  const { type, requestId, groupId } = request;
  if (fencing.error !== undefined) {
    context.replies.push({ type, requestId, response: fencing.error });
    return;
  }
  const moved: OffsetToCommit[] = [];
  const move = (target: OffsetToCommit): GroupResult => {
    const { topic, partition, offset, skipFrom } = target;
    const value = storedOffset(latest, target);
    if (skipFrom !== undefined && value !== undefined && value.offset >= offset) {
      // Written again, so that the response waits until this offset is committed.
      context.records.push({ type: 'offset', groupId, topic, partition, value });
      return { ok: true };
    }
    if (skipFrom !== undefined && Math.max(0, value?.offset ?? 0) < skipFrom) {
      const has = value === undefined ? 'no offset' : `offset ${value.offset}`;
      const message = `Group ${groupId} has committed ${has} in ${partitionName(topic, partition)}, so it would also skip records before ${skipFrom}. Wait for its next commit, or seek to ${offset} to skip them too.`;
      return failure('INVALID_REQUEST', message);
    }
    const { outcome } = writeOffsets({ ...request, offsets: [target] }, latest, pending, context)[0]!;
    if (outcome.ok) moved.push(target);
    return outcome;
  };
  const partitions = request.offsets.map((target) => ({
    topic: target.topic,
    partition: target.partition,
    outcome: move(target),
  }));
  if (moved.length > 0) fencing.fence(moved);
  context.replies.push({ type, requestId, response: { ok: true, partitions } });
}

/** The error for members that prevent a move. Undefined if there are none. */
export function blockedByMembers(
  groupId: string,
  members: readonly { readonly clientId: string; readonly clientHost: string }[],
  cause: string,
): Failure | undefined {
  if (members.length === 0) return undefined;
  const names = members
    .slice(0, NAMED_MEMBERS)
    .map(({ clientId, clientHost }) => `${clientId} (${clientHost})`);
  if (members.length > NAMED_MEMBERS) names.push(`${members.length - NAMED_MEMBERS} more`);
  return failure(
    'NON_EMPTY_GROUP',
    `Group ${groupId} cannot be moved while it runs: ${cause}. Stop these clients first: ${names.join(', ')}.`,
  );
}
