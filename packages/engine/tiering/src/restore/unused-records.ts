// The records below the prefixes of a source that a restored topic does not keep. A take-over deletes them.
// Contract: a segment is left out only if the source had deleted its records, or if the topic has the same
// ones. Rejects with ObjectStoreError or TidemarkError.

import { EMPTY_REMOTE_LOG, type RemoteLogState } from '@tidemark/controller';
import { encodeUtf8, TidemarkError, type ObjectStore } from '@tidemark/core';
import { crc32cOfParts } from '@tidemark/record';
import { listMarkers } from '../commit-markers.ts';
import { manifestCodec, type Extent } from '../format/object-formats.ts';
import { folderOf, parseObjectKey, type OffsetRange } from '../format/object-keys.ts';
import { firstValidManifest, listManifests, readIfIntact } from '../read/stored-manifests.ts';
import { listPartitions, listSizes } from '../store-listing.ts';
import type { BucketScanner } from './bucket-scanner.ts';
import { mergeRanges, rangesText, summarizeRanges } from './offset-ranges.ts';
import { checkExtents } from './partition-inspection.ts';

export interface RestoredLogs {
  /** The prefixes that the source topic owned, beginning with the one that it wrote to. */
  readonly prefixes: readonly string[];
  readonly stateOf: (partition: number) => RemoteLogState | undefined;
  /** Retention deletes segments that are older than this time, or beyond this size. */
  readonly expiryMs: number;
  readonly retentionBytes: number;
}

export interface UnusedRecords {
  readonly partition: number;
  /**
   * Offsets that are below the start of the restored partition, or will be after the next run of retention.
   */
  readonly expired: readonly OffsetRange[];
  /**
   * Offsets in segments that the topic's manifest does not list. They come from later uploads, from an upload
   * round that wrote no manifest, or from a diverged copy of the cluster.
   */
  readonly unlisted: readonly OffsetRange[];
  /** A checksum of the keys of the unlisted segments. */
  readonly checksum: number;
}

const MAX_NAMED_PARTITIONS = 100;

/**
 * Returns an entry for each partition that has unused records. The partitions are listed from the bucket,
 * because the source can have more partitions than the restored topic.
 */
export async function findUnusedRecords(
  scanner: BucketScanner,
  logs: RestoredLogs,
): Promise<readonly UnusedRecords[]> {
  const partitions = new Set<number>();
  for (const prefix of logs.prefixes)
    for (const partition of await listPartitions(scanner.store, prefix)) partitions.add(partition);
  const found = await scanner.mapPartitions(
    [...partitions].sort((one, other) => one - other),
    (partition) => findInPartition(scanner.store, logs, partition),
  );
  return found.filter(({ expired, unlisted }) => expired.length + unlisted.length > 0);
}

/** For example `partition 0: 5 to 9; partition 2: 0 to 3`. Empty if there are none. */
export function unusedOffsetsText(unused: readonly UnusedRecords[], kind: 'expired' | 'unlisted'): string {
  const texts = unused
    .filter((each) => each[kind].length > 0)
    .map((each) => `partition ${each.partition}: ${rangesText(each[kind])}`);
  const more = texts.splice(MAX_NAMED_PARTITIONS).length;
  return [...texts, ...(more > 0 ? [`${more} more partitions`] : [])].join('; ');
}

async function findInPartition(
  store: ObjectStore,
  logs: RestoredLogs,
  partition: number,
): Promise<UnusedRecords> {
  const state = logs.stateOf(partition) ?? EMPTY_REMOTE_LOG;
  // Walk the manifest before listing the segments, so that the listings include everything that the source
  // uploads during the walk.
  const { kept, startOffset } = await keptSegments(store, logs, state);
  const keptKeys = new Set(kept.map(({ key }) => key));
  const newest = await firstValidManifest(store, await listManifests(store, logs.prefixes[0]!, partition));
  const [expired, unlisted, keys] = [[] as OffsetRange[], [] as OffsetRange[], [] as Uint8Array[]];
  for (const prefix of logs.prefixes) {
    // After a conflict, two copies of the cluster can have stored different records at the same offset. A
    // segment then cannot be dismissed as a duplicate or as deleted because of its offsets.
    const isContested = (await listMarkers(store, prefix, partition)).conflictKey !== undefined;
    const covered = mergeRanges(kept.filter(({ key }) => key.startsWith(prefix)));
    for (const key of (await listSizes(store, folderOf(prefix, partition, 'segments'))).keys()) {
      const name = parseObjectKey(key);
      if (name?.offsets === undefined || keptKeys.has(key)) continue;
      const { baseOffset, endOffset } = name.offsets;
      const epochEnd = state.epochs.find(({ epoch }) => epoch > name.leaderEpoch)?.startOffset ?? Infinity;
      const isCopy =
        endOffset <= epochEnd &&
        covered.some((each) => each.baseOffset <= baseOffset && endOffset <= each.endOffset);
      if (!isContested && (isCopy || endOffset <= (newest?.manifest.startOffset ?? 0))) continue;
      if (endOffset <= startOffset) expired.push(name.offsets);
      else {
        unlisted.push(name.offsets);
        keys.push(encodeUtf8(key));
      }
    }
  }
  return {
    partition,
    expired: summarizeRanges(expired),
    unlisted: summarizeRanges(unlisted),
    checksum: crc32cOfParts(keys),
  };
}

/** The intact segments of the remote log, and its start, after the next run of retention. */
async function keptSegments(
  store: ObjectStore,
  { expiryMs, retentionBytes }: RestoredLogs,
  state: RemoteLogState,
): Promise<{ readonly kept: readonly Extent[]; readonly startOffset: number }> {
  let { startOffset, sizeBytes: remainingBytes } = state;
  if (state.manifest === undefined || startOffset === state.endOffset) return { kept: [], startOffset };
  const manifest = await readIfIntact(store, manifestCodec, state.manifest);
  if (manifest === undefined) {
    const message = `${state.manifest.key} is missing or damaged, so the records of the topic are not known. Try again, and check "tidemark cluster health".`;
    throw new TidemarkError('KAFKA_STORAGE_ERROR', message);
  }
  const kept: Extent[] = [];
  for await (const { extent, isIntact } of checkExtents(store, manifest.extents)) {
    if (isIntact && extent.level > 0) continue;
    remainingBytes -= extent.sizeBytes;
    if (extent.baseOffset <= startOffset && (extent.newestMs < expiryMs || remainingBytes >= retentionBytes))
      startOffset = Math.max(startOffset, extent.endOffset);
    if (isIntact && extent.endOffset > startOffset) kept.push(extent);
  }
  return { kept, startOffset };
}
