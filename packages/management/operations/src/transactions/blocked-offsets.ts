// Measures what open transactions keep from consumers with `isolation.level=read_committed`.
import type { TopicPartition } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { isInternalTopic } from '@tidemark/core';
import { formatPartition } from '../partitions/partition-names.ts';
import { fetchOffsetRanges } from '../partitions/partition-selection.ts';

/**
 * The number of offsets from the first record of the producer's open transaction to the high watermark.
 * Undefined if it is unknown.
 */
export type BlockedOffsets = (partition: TopicPartition, producerId: number) => number | undefined;

/** Needs permission to read the topics. Skips internal topics, and partitions without a leader. */
export async function measureBlockedOffsets(
  admin: Admin,
  partitions: readonly TopicPartition[],
): Promise<BlockedOffsets> {
  const wanted = partitions.filter(({ topic }) => !isInternalTopic(topic));
  if (wanted.length === 0) return () => undefined;
  const distinct = [...new Map(wanted.map((each) => [formatPartition(each), each])).values()];
  const ranges = await fetchOffsetRanges(admin, distinct);
  const described = await admin.topics.describeProducers(
    distinct.filter((each) => ranges.has(formatPartition(each))),
  );
  const producers = new Map(described.map((each) => [formatPartition(each), each.producers]));
  return (partition, producerId) => {
    const name = formatPartition(partition);
    const range = ranges.get(name);
    const start =
      producers.get(name)?.find((each) => each.producerId === producerId)?.transactionStartOffset ?? -1;
    return range && (start < 0 ? 0 : Math.max(0, range.endOffset - start));
  };
}
