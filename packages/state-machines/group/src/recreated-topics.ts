// Remembers which deleted topics a group has read. If a topic with the same name is created, the group reads
// it from its start, even with auto.offset.reset=latest, because its records are newer than the group's
// subscription (compare KIP-1327).
//
// The same applies to topics that are created after the group has subscribed to them.
//
// Only the offset of partition 0 contains this information. When a topic is deleted, the group keeps this
// offset with the ID of the deleted topic. The first commit for the new topic replaces it and sets
// `isRecreated`.

import type { PartitionIndex, TimestampMs, TopicId } from '@tidemark/core';
import type { GroupId } from './group-ids.ts';
import type { CommittedOffset, GroupRecord, OffsetRecord } from './group-record.ts';
import type { OffsetPartition } from './group-request.ts';
import { offsetKey } from './offset-key.ts';
import { offsetTombstones } from './offset-tombstones.ts';

/** A deleted topic. Another topic may have the same name. */
export interface DeletedTopic {
  readonly name: string;
  /** If undefined, only offsets without a topic id are removed. */
  readonly id: TopicId | undefined;
}

type Offsets = ReadonlyMap<string, CommittedOffset>;

const firstOf = (topic: string) => ({ topic, partition: 0 as PartitionIndex });

/** Whether the group has read a deleted topic with the same name. */
export function hasReadDeletedTopic(offsets: Offsets, { topic, topicId }: OffsetPartition): boolean {
  const first = offsets.get(offsetKey(firstOf(topic)));
  if (first?.topicId === undefined || topicId === undefined) return false;
  return first.topicId !== topicId || first.isRecreated === true;
}

/**
 * The group has subscribed to the topic before it was created. Without an offset, it reads all partitions
 * from the beginning.
 */
export function initialOffsetRecords(
  groupId: GroupId,
  offsets: Offsets,
  { name, id }: { readonly name: string; readonly id: TopicId },
  commitTimestampMs: TimestampMs,
): readonly OffsetRecord[] {
  const first = firstOf(name);
  if (offsets.has(offsetKey(first))) return [];
  const value = { offset: 0, leaderEpoch: -1, metadata: '', commitTimestampMs, topicId: id };
  return [{ type: 'offset', groupId, ...first, value: { ...value, isRecreated: true } }];
}

/** Whether `initialOffsetRecords` may have returned this record. */
export function isInitialOffsetRecord(record: GroupRecord): record is OffsetRecord {
  return record.type === 'offset' && record.value?.isRecreated === true && record.value.offset === 0;
}

/**
 * Records that remove the group's offsets of a deleted topic, `maxRecords` at most. Offsets of another topic
 * with the same name stay. With `remembers`, partition 0 keeps an offset, so that the group reads the next
 * topic with this name from its start.
 */
export function deletedTopicOffsetRecords(
  groupId: GroupId,
  offsets: Offsets,
  { name, id }: DeletedTopic,
  remembers: boolean,
  maxRecords: number,
): readonly OffsetRecord[] {
  const isDeleted = ({ topicId }: CommittedOffset): boolean => topicId === undefined || topicId === id;
  const keepsFirst = remembers && id !== undefined;
  const removed = offsetTombstones(groupId, offsets, maxRecords, ({ topic, partition }, value) => {
    return topic === name && isDeleted(value) && !(keepsFirst && partition === 0);
  });
  if (!keepsFirst) return removed;
  const first = offsets.get(offsetKey(firstOf(name)));
  const another = removed[0] === undefined ? undefined : offsets.get(offsetKey(removed[0]));
  const hasRead = another !== undefined || (first !== undefined && isDeleted(first));
  if (!hasRead) return [];
  const value = withMemory((first ?? another)!, id);
  if (value === first) return removed;
  return [{ type: 'offset' as const, groupId, ...firstOf(name), value }, ...removed].slice(0, maxRecords);
}

function withMemory(offset: CommittedOffset, deletedId: TopicId): CommittedOffset {
  const { topicId, isRecreated } = offset;
  if (topicId === undefined) return { ...offset, topicId: deletedId };
  // If the IDs differ, the offset already belongs to a new topic with the same name, and only needs the flag.
  return topicId === deletedId || isRecreated === true ? offset : { ...offset, isRecreated: true };
}
