// Lets the leaders of partitions count records. The difference of two offsets would include transaction
// markers, and aborted and compacted records.
import { partitionName } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type { CountRecordsResultOutput } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls, LeaderRequest } from '../metadata/leader-calls.ts';

export interface RecordsToCount extends TopicPartition {
  readonly fromOffset: number;
}

export interface RecordCount extends TopicPartition {
  /**
   * The number of committed records. Records of open transactions are excluded, but committed records after
   * them are included.
   */
  readonly count: number;
  /**
   * True if `count` may be too high, because the leader read only the first records and assumed one record
   * for each later offset.
   */
  readonly isUpperBound: boolean;
  /** The offset of the first counted record. Absent if the leader did not read that record. */
  readonly firstOffset?: number | undefined;
  readonly firstTimestampMs?: number | undefined;
  readonly lastStableOffset: number;
  readonly highWatermark: number;
}

/** The offsets from which one partition is counted. */
interface CountedPartition extends TopicPartition {
  readonly fromOffsets: Set<number>;
}

/** The results of one partition, by the offset from which they count. */
interface PartitionCounts extends TopicPartition, Pick<CountRecordsResultOutput, 'error'> {
  readonly counts: ReadonlyMap<number, CountRecordsResultOutput>;
}

export async function countRecordsOf(
  calls: LeaderCalls,
  targets: readonly RecordsToCount[],
  apiTimeoutMs: number,
): Promise<readonly RecordCount[]> {
  const partitions = new Map<string, CountedPartition>();
  for (const { topic, partition, fromOffset } of targets) {
    const name = partitionName(topic, partition);
    if (!partitions.has(name)) partitions.set(name, { topic, partition, fromOffsets: new Set() });
    partitions.get(name)!.fromOffsets.add(fromOffset);
  }
  const results = await calls.call([...partitions.values()], countAtLeader, apiTimeoutMs);
  const byName = new Map(results.map((each) => [partitionName(each.topic, each.partition), each.counts]));
  return targets
    .map(({ topic, partition, fromOffset }) => byName.get(partitionName(topic, partition))!.get(fromOffset)!)
    .map(({ error: _error, topicId: _topicId, ...count }) => count);
}

const countAtLeader: LeaderRequest<CountedPartition, PartitionCounts> = async (channel, led, timeoutMs) => {
  const partitions = led.flatMap(({ topic, partition, fromOffsets }) =>
    Array.from(fromOffsets, (fromOffset) => ({ topic, partition, fromOffset })),
  );
  const { results } = await channel.unary(logService.CountRecords, { partitions }, { timeoutMs });
  let next = 0;
  return {
    results: led.map(({ topic, partition, fromOffsets }) => {
      const counts = new Map(Array.from(fromOffsets, (fromOffset) => [fromOffset, results[next++]!]));
      const error = [...counts.values()].find((each) => each.error !== null)?.error ?? null;
      return { topic, partition, error, counts };
    }),
  };
};
