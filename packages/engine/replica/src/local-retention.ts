// Applies retention to the local log of a replica. Contract: a record of a tiered topic stays until the store
// is known to have it, or until it is deleted from the topic.

import type { Offset } from '@tidemark/core';
import type { Partition } from './partition.ts';
import type { RetentionFloors } from './retention-floors.ts';

/**
 * Deletes the expired segments of the local log. `nowMs` is the wall-clock time. For a tiered topic, the
 * caller must have just verified that the object store has the records below `storedEnd`. Rejects with
 * KAFKA_STORAGE_ERROR.
 */
export async function applyLocalRetention(
  partition: Partition,
  floors: RetentionFloors,
  nowMs: number,
  storedEnd = 0,
): Promise<void> {
  const { localLog, log } = partition;
  const start = localLog.logStartOffset;
  try {
    // The committed start offset of the remote log can move past the start of the local log. The local
    // records below it count as deleted, so remove them.
    if (partition.isLeader && log.logStartOffset > start)
      await localLog.deleteRecordsBefore(log.logStartOffset);
    const updating = floors.update(partition, 'retention');
    if (updating !== undefined) await updating;
    const removableEnd = (): Offset =>
      Math.min(floors.removableEnd(partition, 'retention'), keptForUpload(partition, storedEnd)) as Offset;
    await localLog.runRetention(nowMs, removableEnd(), removableEnd);
  } finally {
    if (localLog.logStartOffset !== start) partition.logStartMoved();
  }
}

function keptForUpload(
  { settings: { tiering }, isLeader, localLog, log }: Partition,
  storedEnd: number,
): number {
  if (tiering === undefined) return Infinity;
  // Followers delete what their leader has deleted. Their own metadata may describe a remote log that no
  // longer exists.
  if (!isLeader) return localLog.logStartOffset;
  // With uploads disabled, local retention applies the topic's total limits. It must wait until no remote
  // records are left, because records expire in offset order.
  const mayHaveRemoteRecords = log.hasRemoteRecords || log.proposed !== undefined;
  if (tiering.isCopyDisabled && !mayHaveRemoteRecords) return Infinity;
  return Math.max(localLog.logStartOffset, Math.min(storedEnd, log.remoteEndOffset));
}
