// The partitions of a transaction, by topic. Values are never changed, so that two states can share them.

import type { PartitionIndex, TopicPartition } from '@tidemark/core';

export type TransactionPartitions = ReadonlyMap<string, ReadonlySet<PartitionIndex>>;

export const NO_PARTITIONS: TransactionPartitions = new Map<string, ReadonlySet<PartitionIndex>>();

export function hasPartition(
  partitions: TransactionPartitions,
  { topic, partition }: TopicPartition,
): boolean {
  return partitions.get(topic)?.has(partition) ?? false;
}

export function withPartitions(
  partitions: TransactionPartitions,
  added: readonly TopicPartition[],
): TransactionPartitions {
  const topics = new Map(partitions);
  const copies = new Map<string, Set<PartitionIndex>>();
  for (const { topic, partition } of added) {
    const known = topics.get(topic);
    if (known?.has(partition) === true) continue;
    const copy = copies.get(topic) ?? new Set(known);
    copies.set(topic, copy.add(partition));
    topics.set(topic, copy);
  }
  return topics;
}

export function listPartitions(partitions: TransactionPartitions): readonly TopicPartition[] {
  return [...partitions].flatMap(([topic, indexes]) =>
    [...indexes].map((partition) => ({ topic, partition })),
  );
}
