// Decides whether a request of a member is accepted: membership, epochs and instance IDs. Follows Kafka's
// `GroupMetadataManager`.

import { failure, isLaterStream, parseStreamMember, type Failure } from '@tidemark/core';
import { NO_MEMBER_ID, type InstanceId, type MemberId, type GroupId } from '../group-ids.ts';
import type { CommitOffsetsRequest } from '../group-request.ts';
import { STATIC_LEFT_EPOCH } from './consumer-group.ts';
import { JOIN_EPOCH, type ConsumerHeartbeat } from './consumer-request.ts';
import type { LiveGroup } from './live-group.ts';
import { partitionKey } from './partition-key.ts';

type Identity = Pick<
  ConsumerHeartbeat,
  'memberId' | 'memberEpoch' | 'instanceId' | 'owned' | 'resumes' | 'takesOver'
>;

/** `replaces`: the static member whose place the new one takes. */
export type CheckedMember = { readonly ok: true; readonly replaces: MemberId | undefined } | Failure;

const ACCEPTED: CheckedMember = { ok: true, replaces: undefined };

export function checkMember(live: LiveGroup, request: Identity, maxSize: number): CheckedMember {
  const { memberId, memberEpoch, instanceId } = request;
  const { groupId, members } = live.state;
  if (instanceId !== undefined) return checkStatic(live, { ...request, instanceId }, maxSize);
  if (members.has(memberId)) return checkEpoch(live, request) ?? ACCEPTED;
  if (memberEpoch !== JOIN_EPOCH) return unknownMemberFailure(live, memberId);
  if (members.size < maxSize) return ACCEPTED;
  const setting = live.state.isShare ? 'group.share.max.size' : 'group.consumer.max.size';
  const message = `Group ${groupId} already has ${members.size} members (${setting}).`;
  return failure('GROUP_MAX_SIZE_REACHED', message);
}

function checkStatic(
  live: LiveGroup,
  request: Identity & { readonly instanceId: InstanceId },
  maxSize: number,
): CheckedMember {
  const { memberId, memberEpoch, instanceId, takesOver = false } = request;
  const { groupId, staticMembers } = live.state;
  const holder = staticMembers.get(instanceId);
  if (holder === undefined) return checkMember(live, { ...request, instanceId: undefined }, maxSize);
  if (holder === memberId) return checkEpoch(live, request) ?? ACCEPTED;
  // A consumer that was replaced while its stream was broken must not take the name back.
  const isReplaced =
    request.resumes === true && parseStreamMember(holder)?.ownerId !== parseStreamMember(memberId)?.ownerId;
  // `isLaterStream` covers this race:
  // 1. The join request of a consumer's stream is delayed.
  // 2. The consumer gives up, and resumes with another stream.
  // 3. The first join request arrives.
  //
  // The late request must not replace the member of the stream that the consumer now uses.
  if (memberEpoch !== JOIN_EPOCH || isReplaced || isLaterStream(holder, memberId)) {
    const message = `Instance ${instanceId} of group ${groupId} now has the member ID ${holder}.`;
    return failure('FENCED_INSTANCE_ID', message);
  }
  // Static members with the classic protocol do not leave when they are closed.
  const isClassic = live.state.members.get(holder)!.classic !== undefined;
  if (isClassic || takesOver || live.hasLeft(holder)) return { ok: true, replaces: holder };
  const message = `Instance ${instanceId} of group ${groupId} is active with the member ID ${holder}.`;
  return failure('UNRELEASED_INSTANCE_ID', message);
}

/**
 * Checks the member epoch of a heartbeat. A member that has missed the last response still sends the previous
 * epoch. That epoch is accepted if the member claims only partitions that are assigned to it.
 */
function checkEpoch(live: LiveGroup, { memberId, memberEpoch, owned }: Identity): Failure | undefined {
  const { epoch, previousEpoch, assigned } = live.state.current(memberId);
  if (memberEpoch <= JOIN_EPOCH || memberEpoch === epoch) return undefined;
  const claimed = owned ?? live.sessions.get(memberId)?.reported;
  const isRepeat =
    memberEpoch === previousEpoch &&
    claimed !== undefined &&
    [...claimed].every((partition) => assigned.has(partition));
  if (isRepeat) return undefined;
  const message = `Member ${memberId} of group ${live.state.groupId} has epoch ${epoch}, not ${memberEpoch}. It must join again with epoch 0.`;
  return failure('FENCED_MEMBER_EPOCH', message);
}

export function unknownMemberFailure({ state }: LiveGroup, memberId: MemberId): Failure {
  const name = memberId === NO_MEMBER_ID ? 'without an ID' : memberId;
  return failure('UNKNOWN_MEMBER_ID', `Group ${state.groupId} has no member ${name}.`);
}

/**
 * Offsets of the current epoch are accepted, and those of an older one for partitions that the member has had
 * since then (KIP-1251). Clients without a member ID can commit while the group is empty, and always in a
 * transaction.
 */
export function checkConsumerCommit(live: LiveGroup, request: CommitOffsetsRequest): Failure | undefined {
  const { memberId, generation, offsets, producer } = request;
  const { members } = live.state;
  if (generation < 0 && members.size === 0) return undefined;
  if (generation < 0 && memberId === NO_MEMBER_ID && producer !== undefined) return undefined;
  if (!members.has(memberId)) return unknownMemberFailure(live, memberId);
  const { epoch, assigned, revoking } = live.state.current(memberId);
  if (generation === epoch) return undefined;
  if (members.get(memberId)!.classic !== undefined) return failure('ILLEGAL_GENERATION');
  const isOwnedSince = ({ topicId, partition }: (typeof offsets)[number]): boolean => {
    if (topicId === undefined) return false;
    const key = partitionKey(topicId, partition);
    return (assigned.get(key) ?? revoking.get(key) ?? Infinity) <= generation;
  };
  if (generation < epoch && offsets.every(isOwnedSince)) return undefined;
  return staleEpoch(live, memberId, generation);
}

/** Members may only read offsets with their current epoch. Clients without a member ID always may. */
export function checkConsumerFetch(live: LiveGroup, memberId: MemberId, epoch: number): Failure | undefined {
  if (live.state.isShare) return wrongGroupTypeFailure(live.state.groupId, 'consumer');
  if (memberId === NO_MEMBER_ID && epoch < 0) return undefined;
  if (!live.state.members.has(memberId)) return unknownMemberFailure(live, memberId);
  return epoch === live.state.current(memberId).epoch ? undefined : staleEpoch(live, memberId, epoch);
}

function staleEpoch({ state }: LiveGroup, memberId: MemberId, epoch: number): Failure {
  const current = state.current(memberId).epoch;
  const has = current === STATIC_LEFT_EPOCH ? 'has left' : `has epoch ${current}`;
  return failure(
    'STALE_MEMBER_EPOCH',
    `Member ${memberId} of group ${state.groupId} ${has}, but the request has epoch ${epoch}.`,
  );
}

/** Returns the error for a request to a group of another type. The message follows Kafka's wording. */
export const wrongGroupTypeFailure = (groupId: GroupId, wanted: 'share' | 'consumer' | 'classic'): Failure =>
  failure('GROUP_ID_NOT_FOUND', `Group ${groupId} is not a ${wanted} group. Use another group ID.`);
