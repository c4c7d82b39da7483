// Removes the records that a member has not acquired from its batches.

import { totalByteLength } from '@tidemark/core';
import { countRecords, type OffsetRange } from '@tidemark/queue';
import { batchBaseOffset, batchLastOffset, sliceBatch, toEmptyBatch } from '@tidemark/record';
import { fetchedBatches, type BatchTrimmer, type RecordSelector, type ScanMeter } from '@tidemark/replica';
import type { AcquiredBatches } from './share-leader-types.ts';

/**
 * Whether most records in the batches are not for the member, for example if a worker takes one of many jobs
 * that were added together.
 */
export const isMostlyUnacquired = ({ acquired, offsetCount }: AcquiredBatches): boolean =>
  2 * countRecords(acquired) < offsetCount;

/**
 * Cuts the acquired records out of their batches without decoding them. Returns undefined if a batch cannot
 * be sliced.
 */
export function sliceDelivery(delivery: AcquiredBatches): AcquiredBatches | undefined {
  const { matchesAll } = offsetSelector(delivery.acquired);
  const parts: Uint8Array[] = [];
  for (const batch of fetchedBatches(delivery)) {
    const isWhole = matchesAll(batchBaseOffset(batch), batchLastOffset(batch));
    const part = isWhole ? batch : sliceBatch(batch, delivery.acquired);
    if (part === undefined) return undefined;
    parts.push(part);
  }
  return { ...delivery, parts, sizeBytes: totalByteLength(parts) };
}

/**
 * Rebuilds the batches with only the acquired records. A corrupt batch and all later batches are left
 * unchanged, so that the member sees and reports the error.
 */
export async function trimDelivery(
  trimmer: BatchTrimmer,
  delivery: AcquiredBatches,
  meter: ScanMeter | undefined,
): Promise<AcquiredBatches> {
  const stored = [...fetchedBatches(delivery)];
  const { batches, failed, workedMs } = await trimmer.trim(stored, offsetSelector(delivery.acquired));
  const kept = failed === undefined ? batches : [...batches, ...stored.slice(failed.at)];
  // If compaction has removed all acquired records, send one empty batch. Clients acknowledge missing offsets
  // as gaps only when they read a batch.
  const parts = kept.length > 0 ? kept : stored.slice(-1).map(toEmptyBatch);
  const sizeBytes = totalByteLength(parts);
  meter?.charge(workedMs, Math.max(0, delivery.sizeBytes - sizeBytes));
  return { ...delivery, parts, sizeBytes };
}

function offsetSelector(ranges: readonly OffsetRange[]): Required<RecordSelector> {
  let next = 0;
  const matchesAll = (firstOffset: number, lastOffset: number): boolean => {
    while (next < ranges.length && ranges[next]!.lastOffset < firstOffset) next++;
    const range = ranges[next];
    return range !== undefined && range.firstOffset <= firstOffset && lastOffset <= range.lastOffset;
  };
  return { matchesAll, matches: ({ offset }) => matchesAll(offset, offset) };
}
