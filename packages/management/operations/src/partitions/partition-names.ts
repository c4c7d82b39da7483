// Names of partitions and records, as keys and in messages. Pure functions.
import type { TopicPartition } from '@tidemark/client';

/** Formats partitions like `orders 0-3,7; users 1`. */
export function formatPartitions(partitions: readonly TopicPartition[]): string {
  const topics = new Map<string, number[]>();
  for (const { topic, partition } of partitions) topics.set(topic, [...(topics.get(topic) ?? []), partition]);
  return [...topics]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([topic, indexes]) => `${topic} ${runs(indexes.sort((one, other) => one - other)).join(',')}`)
    .join('; ');
}

function runs(sorted: readonly number[]): readonly string[] {
  const texts: string[] = [];
  for (let at = 0; at < sorted.length;) {
    let last = at;
    while (sorted[last + 1] === sorted[last]! + 1) last++;
    texts.push(last === at ? String(sorted[at]) : `${sorted[at]!}-${sorted[last]!}`);
    at = last + 1;
  }
  return texts;
}

export const formatPartition = ({ topic, partition }: TopicPartition): string => `${topic}:${partition}`;

export interface RecordAddress extends TopicPartition {
  readonly offset: number;
}

export const formatRecordAddress = ({ topic, partition, offset }: RecordAddress): string =>
  `${topic}:${partition}:${offset}`;
