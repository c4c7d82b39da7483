// Handles a gap between the end of the remote log and the offset from which the local log is complete. The
// usual cause is recovered metadata that does not know the latest uploads.
//
// Contract: a gap is closed by finding these uploads, by retention, or by an operator. A leader never deletes
// the records before a gap in order to close it.

import { borrowedPrefixesOf, type RemoteLogState } from '@tidemark/controller';
import { TidemarkError, type Offset } from '@tidemark/core';
import { remoteLogStateOf } from '../format/extents.ts';
import { firstValidManifest, listManifests } from '../read/stored-manifests.ts';
import type { Leadership } from './leadership.ts';

/**
 * Resolves with the state of a borrowed manifest that reaches the local log. Undefined if there is no gap, or
 * no sign that its records were uploaded. Rejects with ObjectStoreError, or with TidemarkError if the local
 * log does not continue that manifest.
 */
export async function findLostUploads(leadership: Leadership): Promise<RemoteLogState | undefined> {
  const { context, partition, state, topic } = leadership;
  const { localLog, log } = partition;
  const completeFrom = log.localCompleteFrom;
  if (completeFrom <= state.endOffset) return undefined;
  for (const prefix of borrowedPrefixesOf(topic)) {
    const stored = await firstValidManifest(
      context.store,
      await listManifests(context.store, prefix, partition.index),
    );
    if (stored === undefined || stored.manifest.endOffset < completeFrom) continue;
    const { endOffset, epochs } = stored.manifest;
    const isContinued =
      endOffset === localLog.logStartOffset ||
      (endOffset <= localLog.logEndOffset &&
        localLog.epochAt((endOffset - 1) as Offset) === epochs.at(-1)?.epoch);
    if (isContinued) return remoteLogStateOf(stored.manifest, stored.reference);
    const message = `Offsets ${state.endOffset} to ${completeFrom - 1} of ${log.name} are only in ${stored.reference.key}, which the log on the disk does not continue. Save them with "tidemark restore ${partition.topic} --as NAME". Uploads resume after you delete the records of this partition before offset ${completeFrom}, which leaves those objects in the bucket.`;
    throw new TidemarkError('KAFKA_STORAGE_ERROR', message);
  }
  return undefined;
}

/**
 * Throws TidemarkError, with advice for the operator, if offsets are missing between the remote and the local
 * log.
 */
export function assertNoGap({ partition: { index, log, topic } }: Leadership): void {
  const [from, to] = [log.remoteEndOffset, log.localCompleteFrom];
  if (to <= from) return;
  const message = `Offsets ${from} to ${to - 1} of ${log.name} are neither on the disk nor in the store. Uploads resume when the records before them have expired. To resume now, save offsets ${log.logStartOffset} to ${from - 1}, and delete them for good: delete the records of partition ${index} of ${topic} before offset ${to}.`;
  throw new TidemarkError('KAFKA_STORAGE_ERROR', message);
}
