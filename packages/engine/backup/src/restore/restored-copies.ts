// Plans the restore of a partition from the copy of its log in a backup.

import type { RestoredCopy } from '@tidemark/controller';
import type { ObjectStore } from '@tidemark/core';
import type { PartitionReport } from '@tidemark/tiering';
import type { BackupManifest, StoredPartition } from '../backup-format.ts';
import { emptyCopy } from '../copy/copy-format.ts';
import { inspectCopy } from '../copy/stored-copies.ts';

export interface CopyPlan {
  /** The copy that the partition's leader must download, or undefined if the partition never had a record. */
  readonly copy: RestoredCopy | undefined;
  readonly report: PartitionReport;
}

/**
 * Checks the objects of a partition's copy, and decides the outcome of its open transactions. Of a damaged
 * copy, only the records after the last damaged object are restored. Rejects with ObjectStoreError.
 */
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
  // When only one topic is restored, prepared transactions are rolled back too. Their coordinator state is
  // not restored, so nothing could ever end them.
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
