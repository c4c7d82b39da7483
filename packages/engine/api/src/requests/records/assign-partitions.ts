// Assigns the records of a write without a producer session to the partitions of their topic.

import type { TopicImage } from '@tidemark/controller';
import type { TopicRecordsOutput } from '@tidemark/messages';
import type { Caller } from '../../access/caller.ts';
import { longWork } from '../../scheduling.ts';
import { RECORDS_PER_FLUSH } from './leader-router.ts';
import {
  partitionRecords,
  partitionRecordsInTurns,
  spreadPartition,
  type PartitionRecords,
} from './new-records.ts';
import type { RecordsContext } from './record-writers.ts';

/** A large write takes several turns of the event loop. Throws like `partitionRecords`. */
export function assignPartitions(
  context: RecordsContext,
  caller: Caller,
  write: TopicRecordsOutput,
  { topic, allowsIds }: { readonly topic: TopicImage; readonly allowsIds: boolean },
): PartitionRecords[] | Promise<PartitionRecords[]> {
  const partitioning = {
    partitionCount: topic.partitions.length,
    keylessPartition: availablePartition(topic, context.recordWriters.router.turn),
    allowsIds,
  };
  return write.records.length > RECORDS_PER_FLUSH
    ? partitionRecordsInTurns(longWork(context, caller), write, partitioning)
    : partitionRecords(write, partitioning);
}

/**
 * Chooses the partition for records without a key, preferring partitions that have a leader. Calls that the
 * router flushes together (the same `turn`) get the same partition, so that they can share a batch.
 */
function availablePartition({ partitions }: TopicImage, turn: number): number {
  const chosen = spreadPartition(turn, partitions.length);
  if (partitions[chosen]!.leader >= 0) return chosen;
  const available = partitions.filter(({ leader }) => leader >= 0);
  return available[spreadPartition(turn, available.length)]?.partition ?? chosen;
}
