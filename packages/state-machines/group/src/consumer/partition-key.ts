// A partition as a key of maps and sets. Partitions are identified by topic ID, so that a recreated topic has
// other partitions.

import type { Brand, PartitionIndex, TopicId, TopicIdPartition } from '@tidemark/core';

export type PartitionKey = Brand<string, 'PartitionKey'>;

export type PartitionSet = ReadonlySet<PartitionKey>;

export const NO_PARTITIONS: PartitionSet = new Set();

export const partitionKey = (topicId: TopicId, partition: number): PartitionKey =>
  `${partition}:${topicId}` as PartitionKey;

export function parsePartitionKey(key: PartitionKey): TopicIdPartition {
  const colon = key.indexOf(':');
  return {
    topicId: key.slice(colon + 1) as TopicId,
    partition: Number(key.slice(0, colon)) as PartitionIndex,
  };
}

/**
 * The partitions of each topic in ascending order. The order of the topics does not depend on that of the
 * keys.
 */
export function partitionsByTopic(keys: Iterable<PartitionKey>): ReadonlyMap<TopicId, readonly number[]> {
  const topics = new Map<TopicId, number[]>();
  for (const key of keys) {
    const { topicId, partition } = parsePartitionKey(key);
    const partitions = topics.get(topicId);
    if (partitions === undefined) topics.set(topicId, [partition]);
    else partitions.push(partition);
  }
  for (const partitions of topics.values()) partitions.sort((one, other) => one - other);
  return new Map([...topics].sort(([one], [other]) => (one < other ? -1 : 1)));
}
