// Finds the uploads that recovered metadata lacks, for a detached partition whose local log starts above its remote end.

import { borrowedPrefixesOf, type RemoteLogState } from '@tidemark/controller';
import { TidemarkError, type Offset } from '@tidemark/core';
import { remoteLogStateOf } from '../format/extents.ts';
import { firstValidManifest, listManifests } from '../read/stored-manifests.ts';
import type { Leadership } from './leadership.ts';

/**
 * Resolves with the state of a borrowed manifest that reaches the local log. Undefined if there is no gap, or no sign that its records were
 * uploaded. Rejects with ObjectStoreError, or with TidemarkError if the local log does not continue that manifest.
 */
export async function findLostUploads(leadership: Leadership): Promise<RemoteLogState | undefined> {
  const { context, partition, state, topic } = leadership;
  const { localLog, log } = partition;
  const localStart = localLog.logStartOffset;
  if (localStart <= state.endOffset) return undefined;
  for (const prefix of borrowedPrefixesOf(topic)) {
    const stored = await firstValidManifest(
      context.store,
      await listManifests(context.store, prefix, partition.index),
    );
    if (stored === undefined || stored.manifest.endOffset < localStart) continue;
    const { endOffset, epochs } = stored.manifest;
    const isContinued =
      endOffset === localStart ||
      (endOffset <= localLog.logEndOffset &&
        localLog.epochAt((endOffset - 1) as Offset) === epochs.at(-1)?.epoch);
    if (isContinued) return remoteLogStateOf(stored.manifest, stored.reference);
    const message = `Offsets ${state.endOffset} to ${localStart - 1} of ${log.name} are only in ${stored.reference.key}, which the log on the disk does not continue. Save them with "tidemark restore ${partition.topic} --as NAME". Uploads resume after you delete the records of this partition before offset ${localStart}, which leaves those objects in the bucket.`;
    throw new TidemarkError('KAFKA_STORAGE_ERROR', message);
  }
  return undefined;
}
