// Waits until all replicas of some topics are in sync, and until all their records are committed.
import type { Admin } from '@tidemark/client/admin';
import { eventually } from '../../test/eventually.ts';

/** Number of partitions with fewer than `replicationFactor` in-sync replicas. */
export async function notInSync(
  admin: Admin,
  topics: readonly string[],
  replicationFactor: number,
): Promise<number> {
  const described = await admin.topics.describeMany(topics);
  const isWhole = ({ inSyncReplicas }: { readonly inSyncReplicas: readonly number[] }): boolean =>
    inSyncReplicas.length === replicationFactor;
  return described.reduce((sum, { error, partitions }) => {
    if (error !== undefined) throw error;
    return sum + partitions.filter((partition) => !isWhole(partition)).length;
  }, 0);
}

export async function fullIsr(
  admin: Admin,
  topics: readonly string[],
  replicationFactor: number,
  withinMs: number,
): Promise<void> {
  await eventually(
    'every replica in sync',
    async () => ((await notInSync(admin, topics, replicationFactor)) === 0 ? true : undefined),
    withinMs,
  );
}

/**
 * With acks=1, records are committed and readable some time after their acknowledgement. Call this when all
 * producers have stopped.
 */
export async function committedToTheEnd(
  admin: Admin,
  topics: readonly string[],
  partitions: number,
  withinMs: number,
): Promise<void> {
  await eventually(
    'everything committed',
    async () => {
      const { replicas } = await admin.topics.describeReplicas(topics);
      const leaders = replicas.filter(({ isLeader }) => isLeader);
      const isCommitted = leaders.every(({ highWatermark, logEndOffset }) => highWatermark === logEndOffset);
      return isCommitted && leaders.length === topics.length * partitions ? true : undefined;
    },
    withinMs,
  );
}
