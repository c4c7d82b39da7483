// Shared by the requests of share group members.

import { exceedsMaxStringBytes, MAX_STRING_BYTES } from '@tidemark/codec';
import { isFailure, type Failure, type TopicId } from '@tidemark/core';
import {
  errorDetail,
  failureDetail,
  type LeaderHintData,
  type ShareAcknowledgePartitionResponse,
  type ResponseError,
} from '@tidemark/messages';
import type { BrokerContext } from '../../node-context.ts';
import type { WirePartition } from '../partition-validation.ts';

interface MemberIds {
  readonly groupId: string;
  readonly memberId: string;
}

/** Returns the error for the whole request if the client is not a member of the group. */
export async function checkShareMember(
  { shareMembers }: BrokerContext,
  ids: MemberIds,
): Promise<{ readonly error: ResponseError } | undefined> {
  const invalid = checkMemberIds(ids);
  if (invalid !== undefined) return invalid;
  const error = await shareMembers.check(ids.groupId, ids.memberId);
  return error && { error: failureDetail(error) };
}

/** Returns the error for the whole request if an ID is empty or too long. */
export function checkMemberIds({
  groupId,
  memberId,
}: MemberIds): { readonly error: ResponseError } | undefined {
  if (groupId === '' || exceedsMaxStringBytes(groupId)) {
    return { error: errorDetail('INVALID_GROUP_ID', `a group ID has 1 to ${MAX_STRING_BYTES} bytes`) };
  }
  if (memberId === '' || exceedsMaxStringBytes(memberId)) {
    return { error: errorDetail('INVALID_REQUEST', `a member ID has 1 to ${MAX_STRING_BYTES} bytes`) };
  }
  return undefined;
}

/** The response for a partition without records. */
export function toSharePartitionResponse(
  context: BrokerContext,
  { topic, topicId, partition }: WirePartition,
  failed: object | undefined,
): ShareAcknowledgePartitionResponse {
  const response = { topic, topicId, partition };
  if (!isFailure(failed)) return response;
  const currentLeader = hasMoved(failed) ? leaderOf(context, response) : undefined;
  return { ...response, error: failureDetail(failed), ...(currentLeader && { currentLeader }) };
}

const hasMoved = ({ error }: Failure): boolean =>
  error === 'NOT_LEADER_OR_FOLLOWER' || error === 'FENCED_LEADER_EPOCH';

function leaderOf(
  { metadata, self }: BrokerContext,
  { topicId, partition }: WirePartition,
): LeaderHintData | undefined {
  const found = metadata.image.topicById(topicId as TopicId)?.partitions[partition];
  // Give no leader hint if the metadata still names this broker, which may not have learned of the new leader
  // yet.
  if (found === undefined || found.leader === -1 || found.leader === self) return undefined;
  return { leaderId: found.leader, leaderEpoch: found.leaderEpoch };
}
