// Asks the leaders of a share group's partitions whether its dead letters are paused.
import type { TopicPartition } from '@tidemark/client';
import type { Admin, ShareRecordInfo } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';

export type PausedDeadLetters = TopicPartition & NonNullable<ShareRecordInfo['pausedDeadLetters']>;

/** Partitions whose leader cannot be queried are omitted. */
export async function pausedDeadLetters(
  admin: Admin,
  groupId: string,
  partitions: readonly (TopicPartition & { readonly startOffset: number; readonly lag: number })[],
): Promise<readonly PausedDeadLetters[]> {
  // Records count as lag until their dead letter is stored.
  const behind = partitions.filter(({ lag }) => lag > 0);
  const found = await Promise.all(
    behind.map(async ({ topic, partition, startOffset: offset }) => {
      try {
        const { pausedDeadLetters: paused } = await admin.groups.describeShareRecord(groupId, {
          topic,
          partition,
          offset,
        });
        return paused === undefined ? [] : [{ topic, partition, ...paused }];
      } catch (error) {
        if (error instanceof TidemarkError) return [];
        throw error;
      }
    }),
  );
  return found.flat();
}
