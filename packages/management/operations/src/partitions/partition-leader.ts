// Explains the state of one partition, and elects its leader.
import type { TopicPartition } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import {
  explainPartition,
  type PartitionExplanation,
} from '../partition-explanation/partition-explanation.ts';
import { TidemarkError } from '@tidemark/core';
import { noSuchPartition } from './partition-selection.ts';

export async function diagnosePartition(
  admin: Admin,
  { topic, partition }: TopicPartition,
  timeoutMs: number,
): Promise<PartitionExplanation> {
  const statuses = await admin.topics.describePartitions([topic], { timeoutMs });
  const status = statuses.find((each) => each.partition === partition);
  if (status === undefined) throw noSuchPartition(topic, partition, statuses.length);
  return explainPartition(status);
}

/**
 * Returns the leader after the election, or -1 if there is none yet. An unclean election can lose records.
 */
export async function electPartitionLeader(
  admin: Admin,
  { topic, partition }: TopicPartition,
  type: 'preferred' | 'unclean',
): Promise<number> {
  const [outcome] = await admin.cluster.electLeaders(type, [{ topic, partition }]);
  if (outcome === undefined) throw new TidemarkError('UNKNOWN_SERVER_ERROR', 'the answer is empty');
  if (outcome.error !== undefined && outcome.error.error !== 'ELECTION_NOT_NEEDED') throw outcome.error;
  const found = await admin.topics.describe(topic);
  return found.partitions.find((each) => each.partition === partition)?.leaderId ?? -1;
}
