// CommitOffsets, OffsetDelete, DeleteGroups and offset expiry. They only return records; the offsets are
// stored in the shard's timeline.

import { failure, type Failure, type ShardTime, type TopicId, type TopicPartition } from '@tidemark/core';
import { CONSUMER_PROTOCOL_TYPE, type ClassicGroup } from '../classic-group.ts';
import { NO_MEMBER_ID, type GroupId } from '../group-ids.ts';
import type { GroupContext } from '../group-output.ts';
import type { CommittedOffset, GroupRecord } from '../group-record.ts';
import type {
  CommitOffsetsRequest,
  DeleteOffsetsRequest,
  GroupResult,
  OffsetPartition,
} from '../group-request.ts';
import type { GroupSettings } from '../group-settings.ts';
import { offsetKey } from '../offset-key.ts';
import { offsetTombstones } from '../offset-tombstones.ts';
import type { PendingOffsets } from '../pending-offsets.ts';
import { hasReadDeletedTopic } from '../recreated-topics.ts';
import { checkOffset } from '../request-check.ts';
import { checkGeneration } from './heartbeat.ts';

type Offsets = ReadonlyMap<string, CommittedOffset>;

const DONE: GroupResult = { ok: true };

/**
 * Whether the offset may belong to the topic with this id. An offset without an id matches any topic of its
 * name.
 */
export function offsetMatchesTopicId(
  { topicId }: Pick<CommittedOffset, 'topicId'>,
  wanted: TopicId | undefined,
): boolean {
  return topicId === undefined || wanted === undefined || topicId === wanted;
}

/** The offset of a deleted topic with the same name is not returned. */
export function storedOffset(offsets: Offsets, partition: OffsetPartition): CommittedOffset | undefined {
  const stored = offsets.get(offsetKey(partition));
  return stored !== undefined && offsetMatchesTopicId(stored, partition.topicId) ? stored : undefined;
}

export const isConditionalCommit = ({ offsets }: CommitOffsetsRequest): boolean =>
  offsets.some(({ expected }) => expected !== undefined);

/** Returns the error for an unknown group, with the same message as Kafka. */
export const groupNotFound = (groupId: GroupId): Failure =>
  failure('GROUP_ID_NOT_FOUND', `Group ${groupId} not found.`);

/** What the rules for offsets need to know of a group with either protocol. */
export interface OffsetsOwner {
  readonly groupId: GroupId;
  readonly state: string;
  /** Empty if the group never had a member. */
  readonly protocolType: string;
  readonly stateTimestampMs: number;
  readonly members: { readonly size: number };
  readonly pendingMembers: { readonly size: number };
  /** Undefined if a member's subscription cannot be decoded. */
  subscribedTopics(): ReadonlySet<string> | undefined;
}

export function isDeletable({ state, pendingMembers }: OffsetsOwner): boolean {
  return state === 'Empty' && pendingMembers.size === 0;
}

/**
 * If the group does not exist (`group` is undefined), only accepts commits without a generation, which create
 * the group.
 */
export function commitOffsets(
  group: ClassicGroup | undefined,
  request: CommitOffsetsRequest,
  offsets: Offsets,
  pending: PendingOffsets,
  context: GroupContext,
): void {
  const { requestId, memberId } = request;
  const error = checkCommit(group, request);
  if (error !== undefined) {
    context.replies.push({ type: 'commitOffsets', requestId, response: error });
    return;
  }
  const member = group?.members.get(memberId);
  if (group !== undefined && member === undefined) group.hasOutsideCommits = true;
  if (member?.isNew === false) member.deadlineMs = context.time.nowMs + member.sessionTimeoutMs;
  storeOffsets(request, offsets, pending, context);
}

/** Stores the offsets of a commit that the group has accepted. `stored` are the group's offsets so far. */
export function storeOffsets(
  request: CommitOffsetsRequest,
  stored: Offsets,
  pending: PendingOffsets,
  context: GroupContext,
): void {
  const partitions = writeOffsets(request, stored, pending, context);
  context.replies.push({
    type: 'commitOffsets',
    requestId: request.requestId,
    response: { ok: true, partitions },
  });
}

/**
 * The error for a commit from a member that a seek has removed. It needs its own check, because an empty
 * group accepts commits without a generation, and Kafka's Java consumer sends such a commit from
 * `onPartitionsLost`, with its member ID.
 */
const FENCED_BY_SEEK = failure(
  'UNKNOWN_MEMBER_ID',
  'An operator has moved the group. The member must join again before it commits.',
);

/** Adds the records of the offsets to the output. Returns the result of each offset. */
export function writeOffsets(
  request: CommitOffsetsRequest,
  stored: Offsets,
  pending: PendingOffsets,
  context: GroupContext,
): readonly (TopicPartition & { readonly outcome: GroupResult })[] {
  const { groupId, memberId, generation, producer, offsets, retentionMs } = request;
  const { isSeek = false, ifAbsent = false } = request;
  const isForwardOnly = ifAbsent || request.isForwardOnly === true;
  const { time, settings } = context;
  const expiry =
    retentionMs === undefined
      ? {}
      : { expireTimestampMs: Math.max(0, Math.min(time.timestampMs + retentionMs, Number.MAX_SAFE_INTEGER)) };
  return offsets.map((requested) => {
    const { topic, partition, topicId, offset, leaderEpoch, metadata } = requested;
    const wrong = checkOffset(requested, settings);
    if (wrong !== undefined) return { topic, partition, outcome: wrong };
    const isMoved = isSeek || (generation < 0 && stored.get(offsetKey(requested))?.isMoved === true);
    if (isMoved && memberId !== NO_MEMBER_ID) return { topic, partition, outcome: FENCED_BY_SEEK };
    const current = isForwardOnly ? storedOffset(stored, requested) : undefined;
    if (current !== undefined && (ifAbsent || current.offset > offset)) {
      // The offset is written again, so that the response waits until it is committed.
      context.records.push({ type: 'offset', groupId, topic, partition, value: current });
      return { topic, partition, outcome: DONE };
    }
    const commitTimestampMs = time.timestampMs;
    const isRecreated = partition === 0 && hasReadDeletedTopic(stored, requested);
    const value = {
      offset,
      leaderEpoch,
      metadata,
      commitTimestampMs,
      topicId,
      ...expiry,
      ...(isRecreated ? { isRecreated } : {}),
      ...(isMoved ? { isMoved } : {}),
    };
    if (producer === undefined) {
      context.records.push({ type: 'offset', groupId, topic, partition, value });
      // A skip or a forward-only commit must not take the group back behind the results of an open
      // transaction. At the same offset, the metadata of the later commit counts.
      const replacedTo =
        requested.skipFrom === undefined && !isForwardOnly ? Infinity : offset + Number(metadata !== '');
      context.records.push(...pending.tombstones(groupId, requested, replacedTo));
    } else {
      const { producerId, producerEpoch } = producer;
      const topicPartition = { groupId, topic, partition, producerId };
      context.records.push({
        type: 'pendingOffset',
        ...topicPartition,
        value: { producerEpoch, offset: value },
      });
    }
    return { topic, partition, outcome: DONE };
  });
}

/** Same rules as Kafka's `ClassicGroup.validateOffsetCommit`. */
function checkCommit(group: ClassicGroup | undefined, request: CommitOffsetsRequest): Failure | undefined {
  const { memberId, instanceId, generation, groupId, producer } = request;
  if (isConditionalCommit(request))
    return failure('UNKNOWN_MEMBER_ID', `Group ${groupId} has no member with the consumer protocol.`);
  const isTransactional = producer !== undefined;
  const isOutside = generation < 0 && memberId === NO_MEMBER_ID && instanceId === undefined;
  if (group === undefined) {
    if (generation < 0) return undefined;
    return isTransactional ? failure('ILLEGAL_GENERATION') : groupNotFound(groupId);
  }
  if (generation < 0 && group.state === 'Empty') return undefined;
  // Older producers do not name the member, so Kafka accepts that for every transaction.
  if (isOutside && isTransactional) return undefined;
  if (isOutside) {
    const message = `Group ${groupId} has members. Only they can commit its offsets.`;
    return failure('UNKNOWN_MEMBER_ID', message);
  }
  const error = group.checkMember(memberId, instanceId) ?? checkGeneration(group, generation);
  if (error !== undefined || isTransactional) return error;
  // The consumed records belong to the previous generation's assignment.
  return group.state === 'CompletingRebalance' ? failure('REBALANCE_IN_PROGRESS') : undefined;
}

export function deleteOffsets(
  group: OffsetsOwner,
  request: DeleteOffsetsRequest,
  offsets: Offsets,
  pending: PendingOffsets,
  context: GroupContext,
): void {
  const { requestId, groupId } = request;
  const isConsumers = group.protocolType === CONSUMER_PROTOCOL_TYPE;
  if (group.state !== 'Empty' && !isConsumers) {
    context.replies.push({ type: 'deleteOffsets', requestId, response: failure('NON_EMPTY_GROUP') });
    return;
  }
  const isSubscribed = subscription(group);
  const partitions = request.partitions.map(({ topic, partition }) => {
    if (isSubscribed(topic)) return { topic, partition, outcome: failure('GROUP_SUBSCRIBED_TO_TOPIC') };
    // This includes the offset of a deleted topic with the same name, so that `auto.offset.reset` applies
    // again.
    if (offsets.has(offsetKey({ topic, partition }))) {
      context.records.push({ type: 'offset', groupId, topic, partition, value: undefined });
    }
    context.records.push(...pending.tombstones(groupId, { topic, partition }));
    return { topic, partition, outcome: DONE };
  });
  context.replies.push({ type: 'deleteOffsets', requestId, response: { ok: true, partitions } });
}

/**
 * Returns a function that tests whether the group subscribes to a topic. Always true if a subscription cannot
 * be decoded.
 */
function subscription(group: OffsetsOwner): (topic: string) => boolean {
  if (group.members.size === 0) return () => false;
  const topics = group.subscribedTopics();
  return (topic) => topics?.has(topic) ?? true;
}

/** Tombstones for the group and all of its offsets. */
export function groupTombstones(groupId: GroupId, offsets: Offsets): readonly GroupRecord[] {
  return [...offsetTombstones(groupId, offsets), { type: 'group', groupId, value: undefined }];
}

/**
 * Tombstones for offsets older than `offsets.retention.minutes` (KIP-211). For an empty group, the period
 * starts when it became empty or at the commit, whichever is later. For topics without subscribers, and
 * groups that never had members, it starts at the commit. Offsets of subscribed topics do not expire, and
 * nothing expires during a rebalance. An empty group without offsets is removed too. An offset with its own
 * retention time expires when that ends instead. Returns at most `maxRecords` offsets at once.
 */
export function expiredOffsetTombstones(
  group: OffsetsOwner,
  offsets: Offsets,
  time: ShardTime,
  settings: GroupSettings,
  maxRecords: number,
): readonly GroupRecord[] {
  const { groupId, state, protocolType } = group;
  const isSimple = protocolType === '';
  const isEmpty = state === 'Empty' && group.pendingMembers.size === 0;
  const isReadable = protocolType === CONSUMER_PROTOCOL_TYPE && state === 'Stable';
  if (!isEmpty && !isReadable) return [];
  const isSubscribed = subscription(group);
  const expired = offsetTombstones(
    groupId,
    offsets,
    maxRecords,
    ({ topic }, { commitTimestampMs, expireTimestampMs }) => {
      const emptySinceMs = isEmpty && !isSimple ? group.stateTimestampMs : -1;
      // A commit from a non-member after the group became empty restarts the period.
      const sinceMs = Math.max(emptySinceMs, commitTimestampMs);
      return (
        !isSubscribed(topic) &&
        time.timestampMs >= (expireTimestampMs ?? sinceMs + settings.offsetsRetentionMs)
      );
    },
  );
  if (expired.length >= maxRecords) return expired;
  const isGone = isEmpty && expired.length === offsets.size;
  return isGone ? [...expired, { type: 'group', groupId, value: undefined }] : expired;
}
