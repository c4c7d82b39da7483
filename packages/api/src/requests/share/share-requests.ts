// Shared by the requests of share group members.

import { isTooLong, MAX_STRING_BYTES } from '@tidemark/codec';
import { isFailure, type Failure, type TopicId } from '@tidemark/core';
import {
  errorDetail,
  failureDetail,
  type LeaderHintAnswer,
  type ShareAcknowledgeAnswer,
  type WireError,
} from '@tidemark/messages';
import type { BrokerContext } from '../../node.ts';
import type { WirePartition } from '../partitions.ts';

/** Returns the error for the whole request if the client is not a member of the group. */
export async function checkMember(
  { shareMembers }: BrokerContext,
  { groupId, memberId }: { readonly groupId: string; readonly memberId: string },
): Promise<{ readonly error: WireError } | undefined> {
  if (groupId === '' || isTooLong(groupId)) {
    return { error: errorDetail('INVALID_GROUP_ID', `a group ID has 1 to ${MAX_STRING_BYTES} bytes`) };
  }
  if (memberId === '' || isTooLong(memberId)) {
    return { error: errorDetail('INVALID_REQUEST', `a member ID has 1 to ${MAX_STRING_BYTES} bytes`) };
  }
  const refused = await shareMembers.check(groupId, memberId);
  return refused && { error: failureDetail(refused) };
}

/** The answer for a partition without records. */
export function shareAnswer(
  context: BrokerContext,
  { topic, topicId, partition }: WirePartition,
  failed: object | undefined,
): ShareAcknowledgeAnswer {
  const answer = { topic, topicId, partition };
  if (!isFailure(failed)) return answer;
  const currentLeader = hasMoved(failed) ? leaderOf(context, answer) : undefined;
  return { ...answer, error: failureDetail(failed), ...(currentLeader && { currentLeader }) };
}

const hasMoved = ({ error }: Failure): boolean =>
  error === 'NOT_LEADER_OR_FOLLOWER' || error === 'FENCED_LEADER_EPOCH';

function leaderOf(
  { metadata, self }: BrokerContext,
  { topicId, partition }: WirePartition,
): LeaderHintAnswer | undefined {
  const found = metadata.image.topicById(topicId as TopicId)?.partitions[partition];
  // This broker may not know yet that another one leads.
  if (found === undefined || found.leader === -1 || found.leader === self) return undefined;
  return { leaderId: found.leader, leaderEpoch: found.leaderEpoch };
}
