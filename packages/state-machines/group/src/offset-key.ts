// Encodes a partition as a map key. The partition number comes first, because a committed topic name may be
// any string, even with a `:`.

import type { PartitionIndex, TopicPartition } from '@tidemark/core';

export function offsetKey({ topic, partition }: TopicPartition): string {
  return `${partition}:${topic}`;
}

export function parseOffsetKey(key: string): TopicPartition {
  const colon = key.indexOf(':');
  return { topic: key.slice(colon + 1), partition: Number(key.slice(0, colon)) as PartitionIndex };
}
