// Tiered storage uploads a partition only up to its oldest open transaction, so a backup copies the remaining
// (unstable) records itself. This file joins the uploads and that copy during a restore.
//
// A prepared transaction needs special handling:
// 1. The transaction is prepared, and so still open, when the backup is taken.
// 2. The transaction ends, and tiered storage uploads its records.
// 3. The restore must reopen the transaction, but uploaded records cannot belong to an open transaction.
//
// The restore therefore "moves" the records: it rolls them back at their original offsets, and appends them
// again at the end of the log.

import type { RemoteLogState, RestoredCopy } from '@tidemark/controller';
import { isFailure, type Failure, type LeaderEpoch, type Offset } from '@tidemark/core';
import { batchEnd, batchLastOffsetDelta, rewriteBatch } from '@tidemark/record';
import { isRolledBack } from '@tidemark/replica';
import type { BackupContext } from '../backup-context.ts';
import type { BackupManifest, StoredPartition } from '../backup-format.ts';
import { readChunk, readCopyIndex } from '../copy/stored-copies.ts';
import { planCopy } from './restored-copies.ts';

export interface UnstablePlan {
  /** The part of the backup's copy that the leader appends after the records in tiered storage. */
  readonly copy?: RestoredCopy;
  readonly damage?: string;
}

/**
 * Plans which copied records a restored tiered partition needs in addition to its uploads. `uploaded` is the
 * partition's newest state in tiered storage. Rejects with ObjectStoreError.
 */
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

/**
 * Yields the batches of the prepared transactions that the restore appends again at the end of the log, with
 * their new offsets. After a damaged object, the generator yields the failure and stops. Rejects with
 * ObjectStoreError.
 */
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
    for (let at = 0; at < bytes.length; at = batchEnd(bytes, at)) {
      const batch = bytes.subarray(at, batchEnd(bytes, at));
      if (!isRolledBack(batch, tail, codecs)) continue;
      rewriteBatch(batch, 0, offset as Offset, copy.leaderEpoch as LeaderEpoch);
      offset += batchLastOffsetDelta(batch) + 1;
      yield batch;
    }
  }
}
