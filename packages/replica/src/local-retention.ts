// Applies retention to the local log of a replica. Contract: a record of a tiered topic stays until its upload is committed.

import type { Offset } from '@tidemark/core';
import type { Partition } from './partition.ts';
import type { RetentionFloors } from './retention-floors.ts';

/** `nowMs` is the wall clock. Rejects with KAFKA_STORAGE_ERROR. */
export async function applyLocalRetention(
  partition: Partition,
  floors: RetentionFloors,
  nowMs: number,
): Promise<void> {
  const { localLog, log } = partition;
  const start = localLog.logStartOffset;
  try {
    // The start of the remote log can pass that of the local one.
    if (partition.isLeader && log.logStartOffset > start)
      await localLog.deleteRecordsBefore(log.logStartOffset);
    const updating = floors.update(partition, 'retention');
    if (updating !== undefined) await updating;
    const removableEnd = (): Offset =>
      Math.min(floors.removableEnd(partition, 'retention'), keptForUpload(partition)) as Offset;
    await localLog.runRetention(nowMs, removableEnd(), removableEnd);
  } finally {
    if (localLog.logStartOffset !== start) partition.logStartMoved();
  }
}

function keptForUpload({ settings: { tiering }, isLeader, localLog, log }: Partition): number {
  if (tiering === undefined) return Infinity;
  // Followers delete what their leader has deleted. Their own metadata may describe a remote log that no longer exists.
  if (!isLeader) return localLog.logStartOffset;
  // Without uploads, the local limits are the total ones. Records expire in order, so the remote ones go first.
  const mayHaveRemoteRecords = log.hasRemoteRecords || log.proposed !== undefined;
  return tiering.isCopyDisabled && !mayHaveRemoteRecords ? Infinity : log.remoteEndOffset;
}
