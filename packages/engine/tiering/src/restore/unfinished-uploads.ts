// A source cluster can be lost after it has uploaded segments, but before it has written their manifest. This
// file writes that manifest, so that a restore includes their records.
//
// Contract: to the source, the new manifest looks like the leftover of a failed upload round. Segments
// contain only committed records, whether or not a manifest lists them.

import { MalformedRecord } from '@tidemark/codec';
import { EMPTY_REMOTE_LOG } from '@tidemark/controller';
import type { Offset, ObjectStore, Prng } from '@tidemark/core';
import { BATCH_HEADER_BYTES, batchLastOffset, batchSizeBytes, crc32cOfParts } from '@tidemark/record';
import { remoteLogStateOf } from '../format/extents.ts';
import {
  decodeObject,
  encodeObject,
  indexCodec,
  manifestCodec,
  type Manifest,
} from '../format/object-formats.ts';
import {
  folderOf,
  objectKey,
  parseObjectKey,
  type ObjectName,
  type OffsetRange,
} from '../format/object-keys.ts';
import { downloadChecked } from '../read/checked-download.ts';
import { DamagedObjectError } from '../read/read-errors.ts';
import { firstValidManifest, listManifests } from '../read/stored-manifests.ts';
import { listSizes } from '../store-listing.ts';
import { ManifestDraft } from '../write/manifest-draft.ts';
import { scheduledEndOffsetOf, SegmentBuilder, type UploadedSegment } from '../write/segment-builder.ts';
import { TransactionTracker } from '../write/transaction-summary.ts';
import type { BucketScanner, Generation } from './bucket-scanner.ts';

interface StoredSegment extends ObjectName, OffsetRange {
  readonly key: string;
  readonly sizeBytes: number;
}

/**
 * Maximum number of segments that one call adds to a partition. It bounds the size of the new manifest if the
 * partition has lost all of its manifests.
 */
const MAX_SEGMENTS = 4_096;

/** Adds the segments that continue the newest manifest. Rejects with ObjectStoreError. */
export async function finishUploads(
  scanner: BucketScanner,
  prng: Prng,
  { prefix, topic, writtenMs }: Generation,
  partition: number,
): Promise<void> {
  const { store } = scanner;
  const listed = await listManifests(store, prefix, partition);
  const stored = await firstValidManifest(store, listed);
  const previous = stored?.manifest;
  const candidates = await listSegments(store, prefix, partition);
  const uploaded: UploadedSegment[] = [];
  let version = listed[0] === undefined ? 1 : parseObjectKey(listed[0].key)!.version + 1;
  let leaderEpoch = previous?.leaderEpoch ?? 0;
  let endOffset = previous?.endOffset ?? candidates[0]?.baseOffset;
  for (const candidate of candidates) {
    if (candidate.baseOffset !== endOffset || uploaded.length === MAX_SEGMENTS) continue;
    const segment = await scanner.downloads.run(() => readSegment(store, candidate, writtenMs));
    if (segment === undefined) continue;
    uploaded.push(segment);
    version = Math.max(version, candidate.version);
    leaderEpoch = Math.max(leaderEpoch, candidate.leaderEpoch);
    ({ endOffset } = candidate);
  }
  if (uploaded.length === 0) return;

  const state = stored === undefined ? EMPTY_REMOTE_LOG : remoteLogStateOf(stored.manifest, stored.reference);
  const content = new ManifestDraft(state, previous?.extents ?? [], uploaded).finish(0);
  // Transaction markers identify topics by ID, and only the source cluster knew all their names. A commit
  // that involves a topic not named in the previous manifest is recorded as having unknown partitions.
  const names = new Map(previous?.transactions.shared.map((each) => [each.topicId, each.topic]));
  const trackers = uploaded.map(({ transactions }) => transactions);
  for (const tracker of trackers) tracker.doubtTopics((topicId) => !names.has(topicId));
  const manifest: Manifest = {
    ...content,
    topic: previous?.topic ?? topic,
    transactions: TransactionTracker.summarize(
      previous?.transactions,
      trackers,
      content.startOffset,
      (topicId) => names.get(topicId),
    ),
    thinnedEnd: previous?.thinnedEnd ?? 0,
    scheduledEndOffset: scheduledEndOffsetOf(previous, uploaded),
    partition,
    version,
    leaderEpoch,
    writtenMs: previous?.writtenMs ?? writtenMs,
    highWatermark: Math.max(previous?.highWatermark ?? 0, content.endOffset),
  };
  const key = objectKey(
    folderOf(prefix, partition, 'manifests'),
    { version, leaderEpoch, sequence: 0 },
    prng,
  );
  await store.put(key, [encodeObject(manifestCodec, manifest)]);
}

/** Lists the stored segments by ascending base offset. For equal base offsets, the longest comes first. */
async function listSegments(
  store: ObjectStore,
  prefix: string,
  partition: number,
): Promise<readonly StoredSegment[]> {
  return [...(await listSizes(store, folderOf(prefix, partition, 'segments')))]
    .flatMap(([key, sizeBytes]) => {
      const name = parseObjectKey(key);
      return name?.offsets === undefined || sizeBytes === 0
        ? []
        : [{ ...name, ...name.offsets, key, sizeBytes }];
    })
    .sort((one, other) => one.baseOffset - other.baseOffset || other.endOffset - one.endOffset);
}

/** Downloads a segment and rebuilds its manifest entry. Resolves with undefined if the object is damaged. */
async function readSegment(
  store: ObjectStore,
  segment: StoredSegment,
  uploadedMs: number,
): Promise<UploadedSegment | undefined> {
  const { key, sizeBytes } = segment;
  try {
    return await downloadChecked(
      key,
      () => store.get(key, 0, sizeBytes),
      (bytes) => rebuildEntry(segment, bytes, uploadedMs),
    );
  } catch (cause) {
    if (cause instanceof DamagedObjectError) return undefined;
    throw cause;
  }
}

/**
 * Without a manifest, the position of the index can be found only by walking through the batches. Throws
 * MalformedRecord.
 */
function rebuildEntry(
  { key, sizeBytes, baseOffset, endOffset }: StoredSegment,
  bytes: Uint8Array,
  uploadedMs: number,
): UploadedSegment {
  let at = 0;
  for (let next = baseOffset; next < endOffset; at += batchSizeBytes(bytes, at)) {
    if (at + BATCH_HEADER_BYTES > sizeBytes || batchSizeBytes(bytes, at) < BATCH_HEADER_BYTES)
      throw new MalformedRecord(`has no batch at position ${at}`);
    next = batchLastOffset(bytes, at) + 1;
  }
  const builder = new SegmentBuilder(baseOffset);
  for (const block of decodeObject(indexCodec, bytes.subarray(at))) {
    const parts = [bytes.subarray(block.position, block.position + block.sizeBytes)];
    if (crc32cOfParts(parts) !== block.crc) throw new MalformedRecord('does not match its CRC');
    builder.add({
      parts,
      sizeBytes: block.sizeBytes,
      nextOffset: block.endOffset as Offset,
      aborted: block.aborted,
    });
  }
  return builder.finish(key, uploadedMs).segment;
}
