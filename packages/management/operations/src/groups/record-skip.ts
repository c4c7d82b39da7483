// Skips one record in a group.
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { undefinedOnError } from '../operation-context.ts';
import type { RecordAddress } from '../partitions/partition-names.ts';

/**
 * Like `Admin.groups.skip`, but a consumer group may also pass transaction markers and aborted or deleted
 * records before the record.
 */
export async function skipGroupRecord(admin: Admin, groupId: string, record: RecordAddress): Promise<void> {
  try {
    await admin.groups.skip(groupId, record);
  } catch (error) {
    const isAhead = error instanceof TidemarkError && error.error === 'INVALID_REQUEST';
    if (!isAhead || (await undefinedOnError(isNextRecord(admin, groupId, record))) !== true) throw error;
    const { topic, partition, offset } = record;
    const [moved] = await admin.groups.seek(groupId, [{ topic, partition, to: offset + 1 }], {
      forwardOnly: true,
    });
    if (moved!.error !== undefined) throw moved!.error;
  }
}

async function isNextRecord(
  admin: Admin,
  groupId: string,
  { topic, partition, offset }: RecordAddress,
): Promise<boolean> {
  const [committed] = await admin.groups.listOffsets(groupId, [{ topic, partition }]);
  const [counted] = await admin.topics.countRecords([
    { topic, partition, fromOffset: Math.max(0, committed?.offset ?? 0) },
  ]);
  // The records of an open transaction are not counted, but may still be committed.
  return counted!.firstOffset === offset && offset < counted!.lastStableOffset;
}
