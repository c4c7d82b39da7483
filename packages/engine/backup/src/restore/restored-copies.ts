// Decides how a partition is restored whose log a backup has copied.

import type { RestoredCopy } from '@tidemark/controller';
import type { ObjectStore } from '@tidemark/core';
import type { PartitionReport } from '@tidemark/tiering';
import type { BackupManifest, StoredPartition } from '../backup-format.ts';
import { emptyCopy } from '../copy/copy-format.ts';
import { inspectCopy } from '../copy/stored-copies.ts';

export interface CopyPlan {
  /** Undefined if the partition never had a record. */
  readonly copy: RestoredCopy | undefined;
  readonly report: PartitionReport;
}

/** A damaged copy is restored from behind its last missing object. Rejects with ObjectStoreError. */
export async function planCopy(
  store: ObjectStore,
  manifest: BackupManifest,
  {
    partition,
    leaderEpoch,
    open,
    highWatermark,
    held,
    copy = emptyCopy(highWatermark),
  }: Pick<StoredPartition, 'copy' | 'held' | 'highWatermark' | 'leaderEpoch' | 'open'> & {
    readonly partition: number;
  },
  isSingleTopic: boolean,
): Promise<CopyPlan> {
  const { damage, intactOffset: startOffset } = await inspectCopy(store, copy);
  const { endOffset, sizeBytes } = copy;
  const committed = open.filter(({ outcome }) => outcome === 'committing');
  // A single topic has no coordinator that could end a prepared transaction.
  const undecided = open.filter(
    ({ outcome }) => outcome === 'undecided' || (outcome === 'prepared' && isSingleTopic),
  );
  const { takenMs } = held ?? manifest;
  const committedProducerIds = committed.map(({ producerId }) => producerId);
  const restored = {
    ...copy,
    startOffset,
    undecided,
    committedProducerIds,
    leaderEpoch,
    takenMs,
    isSingleTopic,
  };
  return {
    copy: endOffset === 0 ? undefined : restored,
    report: {
      partition,
      startOffset,
      endOffset: endOffset + committed.length,
      sizeBytes,
      maxTimestampMs: -1,
      writtenMs: takenMs,
      notUploadedOffsets: 0,
      unreadableOffsets: startOffset - copy.startOffset,
      expiredOffsets: 0,
      damage,
    },
  };
}
