// Removes what only Tidemark understands from the batches of a Fetch: its control batches, such as those of
// scheduled records, and its records in `__consumer_offsets`. Contract: readers see gaps, as after
// compaction. Other batches and transaction markers are neither changed nor copied.

import { NO_LIMIT } from '@tidemark/config';
import { FIRST_OWN_KEY_VERSION, OFFSETS_TOPIC, readInt16, type Offset } from '@tidemark/core';
import type { FetchPartitionResponse } from '@tidemark/messages';
import {
  batchBaseOffset,
  batchBaseSequence,
  BatchBuilder,
  batchEnd,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchRecordCount,
  compactBatch,
  encodeEndTxnMarker,
  readBatchHeader,
  rewriteLastOffset,
  toBlankBatch,
  toGzipBlankBatch,
  type CompactedRecord,
} from '@tidemark/record';

export interface VisibleBatches {
  readonly parts: readonly Uint8Array[];
  /** The batch that follows `parts` if the read ends with hidden offsets. See `endOfGap`. */
  readonly end: Uint8Array | undefined;
}

/**
 * Whether the clients of a version of Fetch can be trusted to skip a transaction marker. Among those of
 * earlier versions, kafka-go 0.4.51 hands it to the application, and rskafka 0.6.0 cannot decode it.
 */
export const skipsMarkers = (version: number): boolean => version >= 11;

export function withoutOwnRecords(result: FetchPartitionResponse, version: number): FetchPartitionResponse {
  const visible = visibleBatches(result, version);
  return visible === undefined ? result : withBatches(result, visible);
}

export function withBatches(result: FetchPartitionResponse, visible: VisibleBatches): FetchPartitionResponse {
  const parts = visible.end === undefined ? visible.parts : [...visible.parts, visible.end];
  return { ...result, parts, sizeBytes: parts.reduce((sum, { length }) => sum + length, 0) };
}

/** Returns undefined if there is nothing to hide, which takes one look at the header of each batch. */
export function visibleBatches(result: FetchPartitionResponse, version: number): VisibleBatches | undefined {
  const isOffsetsTopic = result.topic === OFFSETS_TOPIC;
  if (!isOffsetsTopic && !result.parts.some(hasHiddenBatch)) return undefined;
  // kafkajs 2.2.4 notices only one aborted transaction for each record. If the first offset of one were
  // missing, it could deliver a record of the next.
  const aborted = skipsMarkers(version) ? result.abortedTransactions : [];
  const abortedFrom = new Set(aborted.map(({ firstOffset }) => firstOffset));
  const parts: Uint8Array[] = [];
  let gap: { readonly part: Uint8Array; readonly at: number } | undefined;
  for (const part of result.parts) {
    let keptFrom = 0;
    for (let at = 0, next: number; at < part.length; at = next) {
      next = batchEnd(part, at);
      const isRemoved = isHidden(part, at);
      gap = undefined;
      if (!isRemoved && !isOffsetsTopic) continue;
      if (keptFrom < at) parts.push(part.subarray(keptFrom, at));
      keptFrom = next;
      let shown: Uint8Array | undefined;
      if (!isRemoved) shown = withKafkaRecords(part.subarray(at, next));
      else if (abortedFrom.has(batchBaseOffset(part, at))) shown = endOfGap(part, at, version);
      if (shown !== undefined) parts.push(shown);
      if (shown === undefined || batchLastOffset(shown) < batchLastOffset(part, at)) gap = { part, at };
    }
    if (keptFrom < part.length) parts.push(part.subarray(keptFrom));
  }
  return { parts, end: gap && endOfGap(gap.part, gap.at, version) };
}

function hasHiddenBatch(part: Uint8Array): boolean {
  for (let at = 0; at < part.length; at = batchEnd(part, at)) if (isHidden(part, at)) return true;
  return false;
}

/**
 * A transaction marker is the only control batch that is transactional and has no sequence. Batches without
 * records, which scheduling, restores and cleaning leave behind, are hidden because few clients handle them
 * well.
 */
const isHidden = (part: Uint8Array, at: number): boolean =>
  batchRecordCount(part, at) === 0 ||
  (batchIsControl(part, at) && !(batchIsTransactional(part, at) && batchBaseSequence(part, at) < 0));

/**
 * Returns a batch of `__consumer_offsets` without Tidemark's own records, for which lag monitors would log
 * errors, or undefined if no record is left. No codecs are needed, because coordinators do not compress.
 */
function withKafkaRecords(batch: Uint8Array): Uint8Array | undefined {
  const seen = { lastOffset: -1, hasOwn: false };
  const isKept = ({ bytes, keyAt, keyLength, offset }: CompactedRecord): boolean => {
    const isOwn = keyLength >= 2 && readInt16(bytes, keyAt) >= FIRST_OWN_KEY_VERSION;
    if (isOwn) seen.hasOwn = true;
    else seen.lastOffset = offset;
    return !isOwn;
  };
  const rest = compactBatch(batch, { codecs: undefined, isKept, deleteHorizonMs: NO_LIMIT });
  if (!rest.ok || !seen.hasOwn) return batch;
  if (rest.kept !== 'some') return undefined;
  rewriteLastOffset(rest.bytes, seen.lastOffset as Offset);
  return rest.bytes;
}

/**
 * Returns a batch that moves readers past the last offset of the batch at `at`, and delivers nothing. No one
 * form suits all clients:
 * - From version 11 on, it is a commit marker without a producer. kafkajs 2.2.4 ignores an empty batch, and
 *   librdkafka takes it for a sign that a record is too large.
 * - Before that, it is an empty batch.
 * - In version 10, the empty batch is compressed. If a response has only an uncompressed one, kafka-go 0.4.51
 *   reads the partition again from offset 1.
 */
export function endOfGap(part: Uint8Array, at: number, version: number): Uint8Array {
  const { lastOffset, partitionLeaderEpoch: leaderEpoch, maxTimestamp } = readBatchHeader(part, at);
  const { key, value } = encodeEndTxnMarker({ type: 'commit', coordinatorEpoch: leaderEpoch });
  const builder = new BatchBuilder({ capacityBytes: 128 });
  builder.append(Math.max(0, maxTimestamp), key, value);
  const marker = builder.build({ isControl: true, baseOffset: lastOffset, leaderEpoch });
  if (skipsMarkers(version)) return marker;
  return version === 10 ? toGzipBlankBatch(marker) : toBlankBatch(marker);
}
