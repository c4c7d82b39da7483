// Finds the newest manifest of a partition, and checks by listing that its objects exist with their sizes. No
// segment is downloaded.

import { EMPTY_REMOTE_LOG, type RemoteLogState } from '@tidemark/controller';
import type { LeaderEpoch, ObjectStore } from '@tidemark/core';
import { remoteLogStateOf, storedBytes } from '../format/extents.ts';
import { pageCodec, type Extent, type TransactionSummary } from '../format/object-formats.ts';
import { firstValidManifest, listManifests, readIfIntact } from '../read/stored-manifests.ts';
import { listSizes } from '../store-listing.ts';
import type { PartitionReport } from './restore-types.ts';

export interface InspectedPartition {
  /** The leader epoch for the restored partition. It is higher than the epoch of any stored record. */
  readonly leaderEpoch: LeaderEpoch;
  readonly state: RemoteLogState;
  readonly report: PartitionReport;
  readonly transactions?: TransactionSummary;
  readonly scheduledEndOffset?: number;
}

const WITHOUT_MANIFEST: Omit<PartitionReport, 'partition'> = {
  startOffset: 0,
  endOffset: 0,
  sizeBytes: 0,
  maxTimestampMs: -1,
  writtenMs: -1,
  notUploadedOffsets: 0,
  unreadableOffsets: 0,
  expiredOffsets: 0,
  damage: 'there is no valid manifest',
};

/**
 * Reports what a restore of the partition would contain. Segments older than the wall-clock time `expiryMs`
 * count as expired. Rejects with ObjectStoreError.
 */
export async function inspectPartition(
  store: ObjectStore,
  prefix: string,
  partition: number,
  expiryMs: number,
): Promise<InspectedPartition> {
  const listed = await listManifests(store, prefix, partition);
  const stored = await firstValidManifest(store, listed);
  if (stored === undefined)
    return {
      leaderEpoch: 0 as LeaderEpoch,
      state: EMPTY_REMOTE_LOG,
      report: { partition, ...WITHOUT_MANIFEST },
    };
  const { manifest, reference } = stored;
  let damage = reference === listed[0] ? '' : `the newest manifest, ${listed[0]!.key}, is damaged`;
  let { startOffset } = manifest;
  let expiredEnd = startOffset;
  let unreadableOffsets = 0;
  for await (const { extent, isIntact } of checkExtents(store, manifest.extents)) {
    if (isIntact && extent.level > 0) continue;
    const from = Math.max(extent.baseOffset, startOffset);
    if (from <= Math.max(expiredEnd, startOffset) && extent.newestMs < expiryMs)
      expiredEnd = extent.endOffset;
    if (isIntact) continue;
    unreadableOffsets += extent.endOffset - from;
    damage = `${extent.key}, with offsets ${from} to ${extent.endOffset - 1}, is missing or damaged`;
    // Skip a missing extent only at the start of the log. Moving the start offset past a later gap would
    // delete the intact records before the gap.
    if (from === startOffset) startOffset = extent.endOffset;
  }
  const state = { ...remoteLogStateOf(manifest, reference), startOffset };
  const { endOffset, sizeBytes, maxTimestampMs } = state;
  return {
    leaderEpoch: (manifest.leaderEpoch + 1) as LeaderEpoch,
    state,
    transactions: manifest.transactions,
    scheduledEndOffset: manifest.scheduledEndOffset,
    report: {
      partition,
      startOffset,
      endOffset,
      sizeBytes,
      maxTimestampMs,
      writtenMs: manifest.writtenMs,
      notUploadedOffsets: Math.max(0, manifest.highWatermark - endOffset),
      unreadableOffsets,
      expiredOffsets: Math.max(0, expiredEnd - startOffset),
      damage,
    },
  };
}

/**
 * Yields the segments and pages in order, each page before its content. `folders` caches the sizes of listed
 * objects.
 */
export async function* checkExtents(
  store: ObjectStore,
  extents: readonly Extent[],
  folders = new Map<string, ReadonlyMap<string, number>>(),
): AsyncGenerator<{ readonly extent: Extent; readonly isIntact: boolean }> {
  for (const extent of extents) {
    const { key, level } = extent;
    const folder = key.slice(0, key.lastIndexOf('/') + 1);
    if (!folders.has(folder)) folders.set(folder, await listSizes(store, folder));
    const sizeBytes = storedBytes(extent);
    const exists = folders.get(folder)!.get(key) === sizeBytes;
    const page = exists && level > 0 ? await readIfIntact(store, pageCodec, { key, sizeBytes }) : undefined;
    yield { extent, isIntact: level === 0 ? exists : page !== undefined };
    if (page !== undefined) yield* checkExtents(store, page, folders);
  }
}
