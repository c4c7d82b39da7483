// The keys, values and fields that the records of consumer groups (KIP-848) and share groups (KIP-932) have
// in common.

import { StoredFormat, storedTypes, type Field } from '@tidemark/codec';
import type { GroupId, MemberId } from '../group-ids.ts';
import type { OwnedPartitions } from './consumer-group-record.ts';
import { partitionKey, partitionsByTopic, type PartitionKey, type PartitionSet } from './partition-key.ts';

const { array, branded, int32, int64, string, struct, tag, topicId } = storedTypes;

export const groupKey = new StoredFormat(struct({ groupId: branded<GroupId>(string) }));
export const memberKey = new StoredFormat(
  struct({ groupId: branded<GroupId>(string), memberId: branded<MemberId>(string) }),
);

/** All values have version 0 and tagged fields. */
export const valueFormat = <R, S>(field: Field<R, S>) => new StoredFormat(field, { flexibleSince: 0 });

export const assignedTopics = array(struct({ topicId, indexes: array(int32), epochs: tag(0, array(int32)) }));

type AssignedTopics = typeof assignedTopics.types.received;

/**
 * Groups partitions by topic for storage. Assignment epochs are stored only for `OwnedPartitions`, because a
 * `PartitionSet` has none.
 */
export const toTopics = (partitions: PartitionSet | OwnedPartitions): AssignedTopics =>
  Array.from(partitionsByTopic(partitions.keys()), ([id, indexes]) => ({
    topicId: id,
    indexes,
    epochs:
      'get' in partitions ? indexes.map((index) => partitions.get(partitionKey(id, index))!) : undefined,
  }));

/** Before Kafka 4.3, partitions have no epoch of their own. They get that of the member. */
export function fromTopics(topics: AssignedTopics, memberEpoch: number): OwnedPartitions {
  const owned = new Map<PartitionKey, number>();
  for (const { topicId: id, indexes, epochs } of topics) {
    indexes.forEach((index, at) =>
      owned.set(partitionKey(id, index), epochs?.[at] ?? Math.max(memberEpoch, 0)),
    );
  }
  return owned;
}

export const targetEpochValue = valueFormat(
  struct({ epoch: int32, timestampMs: tag(0, int64) }).map<{ epoch: number; timestampMs: number }>(
    ({ epoch, timestampMs = 0 }) => ({ epoch, timestampMs }),
    (value) => value,
  ),
);

export const targetAssignmentValue = valueFormat(
  struct({ topics: assignedTopics }).map<PartitionSet>(
    ({ topics }) => new Set(fromTopics(topics, 0).keys()),
    (partitions) => ({ topics: toTopics(partitions) }),
  ),
);
