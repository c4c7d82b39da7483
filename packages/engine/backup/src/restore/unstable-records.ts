// A tiered partition uploads nothing from its oldest open transaction on, so a backup copies these records. This file joins both in a restore.
//
// The uploads can have passed a prepared transaction after the backup. Uploaded records cannot be open again, so they are rolled back in their
// place, and appended once more at the end of the log.

import type { RemoteLogState, RestoredCopy } from '@tidemark/controller';
import { isFailure, type Failure, type LeaderEpoch, type Offset } from '@tidemark/core';
import { batchLastOffsetDelta, batchSizeBytes, rewriteBatch } from '@tidemark/record';
import { isRolledBack } from '@tidemark/replica';
import type { BackupContext } from '../backup-context.ts';
import type { BackupManifest, StoredPartition } from '../backup-format.ts';
import { readChunk, readCopyIndex } from '../copy/stored-copies.ts';
import { planCopy } from './restored-copies.ts';

export interface UnstablePlan {
  /** What the leader appends after the uploaded records. */
  readonly copy?: RestoredCopy;
  readonly damage?: string;
}

/** `uploaded` describes the newest manifest of the partition. Rejects with ObjectStoreError. */
export async function planUnstableRecords(
  context: BackupContext,
  manifest: BackupManifest,
  cut: Omit<StoredPartition, 'partition' | 'topicId'>,
  uploaded: RemoteLogState,
): Promise<UnstablePlan> {
  if (cut.copy === undefined || uploaded.endOffset < cut.copy.startOffset) return {};
  const { store, downloads } = context.scanner;
  const { copy: whole, report } = await planCopy(store, manifest, { ...cut, partition: 0 }, false);
  if (whole === undefined || report.damage !== '') return { damage: report.damage };
  const transactions = cut.open.filter(
    ({ outcome, firstOffset }) => outcome === 'prepared' && firstOffset < uploaded.endOffset,
  );
  const moved = { transactions, offsetCount: 0 };
  const copy = {
    ...whole,
    startOffset: uploaded.endOffset,
    endOffset: Math.max(whole.endOffset, uploaded.endOffset),
    leaderEpoch: Math.max(whole.leaderEpoch, uploaded.epochs.at(-1)?.epoch ?? 0),
    undecided: [...whole.undecided, ...transactions],
    moved,
  };
  return downloads.run(async () => {
    for await (const batch of movedBatches(context, copy)) {
      if (isFailure(batch)) return { damage: batch.message };
      moved.offsetCount += batchLastOffsetDelta(batch) + 1;
    }
    return { copy };
  });
}

/** Yields the batches of the moved transactions with their new offsets. A failure is the last value. Rejects with ObjectStoreError. */
export async function* movedBatches(
  { codecs, scanner: { store } }: BackupContext,
  copy: RestoredCopy,
): AsyncGenerator<Uint8Array | Failure> {
  const { endOffset, moved } = copy;
  if (moved === undefined || moved.transactions.length === 0) return;
  const tail = { cutOffset: endOffset, endOffset, undecided: moved.transactions, isProgress: false };
  let offset = endOffset + copy.committedProducerIds.length;
  const chunks = await readCopyIndex(store, copy);
  if (isFailure(chunks)) {
    yield chunks;
    return;
  }
  for (const chunk of chunks) {
    const bytes = await readChunk(store, copy, chunk);
    if (isFailure(bytes)) {
      yield bytes;
      return;
    }
    for (let at = 0; at < bytes.length; at += batchSizeBytes(bytes, at)) {
      const batch = bytes.subarray(at, at + batchSizeBytes(bytes, at));
      if (!isRolledBack(batch, tail, codecs)) continue;
      rewriteBatch(batch, 0, offset as Offset, copy.leaderEpoch as LeaderEpoch);
      offset += batchLastOffsetDelta(batch) + 1;
      yield batch;
    }
  }
}
