// Explains the state of one partition, and elects its leader.
import type { TopicPartition } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import {
  explainPartition,
  type PartitionExplanation,
} from '../partition-explanation/partition-explanation.ts';
import { TidemarkError } from '@tidemark/core';
import { noSuchPartition } from './partition-selection.ts';
import { electUncleanly } from './unclean-election.ts';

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
 * Elects the preferred leader. With the explanation of the partition as `unclean`, elects its best candidate
 * instead, which can lose records. Returns the leader after the election, or -1 if there is none yet.
 */
export async function electPartitionLeader(
  admin: Admin,
  { topic, partition }: TopicPartition,
  unclean?: PartitionExplanation,
): Promise<number> {
  if (unclean === undefined) {
    const [outcome] = await admin.cluster.electLeaders('preferred', [{ topic, partition }]);
    if (outcome === undefined) throw new TidemarkError('UNKNOWN_SERVER_ERROR', 'the answer is empty');
    if (outcome.error !== undefined && outcome.error.error !== 'ELECTION_NOT_NEEDED') throw outcome.error;
  } else await electUncleanly(admin, [unclean]);
  const found = await admin.topics.describe(topic);
  return found.partitions.find((each) => each.partition === partition)?.leaderId ?? -1;
}
