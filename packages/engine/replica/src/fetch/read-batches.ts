// The batches of a read from the log: which of them have records for share groups, and the bytes of those
// that were delivered.

import type { Offset } from '@tidemark/core';
import {
  AbortedFilter,
  batchBaseOffset,
  batchEnd,
  batchEndTxnMarker,
  batchIsControl,
  batchLastOffset,
} from '@tidemark/record';
import type { AcquiredRange, DeliverableBatch } from '@tidemark/queue';
import type { FetchOutcome } from '../requests.ts';

export interface ReadBatch extends DeliverableBatch {
  /** The part that contains the batch, and its position there. */
  readonly part: Uint8Array;
  readonly from: number;
  readonly to: number;
}

/** What was read from the log. */
export interface LogRead {
  /** The offset at which the read began. */
  readonly firstOffset: number;
  /** The offset after everything that was read. */
  readonly endOffset: number;
  /** The batches with records that can be delivered. */
  readonly batches: readonly ReadBatch[];
}

export function* fetchedBatches({ parts }: Pick<FetchOutcome, 'parts'>): Iterable<Uint8Array> {
  for (const part of parts) {
    for (let at = 0; at < part.length;) {
      const end = batchEnd(part, at);
      yield part.subarray(at, end);
      at = end;
    }
  }
}

/**
 * Returns the batches of a read, except those of aborted transactions and control batches. If `withMarkers`
 * is true, transaction markers are included.
 */
export function deliverableBatches(
  { parts, aborted }: FetchOutcome,
  withMarkers = false,
): readonly ReadBatch[] {
  const batches: ReadBatch[] = [];
  const filter = aborted.length === 0 ? undefined : new AbortedFilter(aborted);
  for (const part of parts) {
    let to = 0;
    while (to < part.length) {
      const from = to;
      to = batchEnd(part, from);
      const isAborted = filter?.isAborted(part, from) === true;
      const isMarker = withMarkers && batchEndTxnMarker(part, from) !== undefined;
      if (isAborted || (batchIsControl(part, from) && !isMarker)) continue;
      const firstOffset: Offset = batchBaseOffset(part, from);
      batches.push({ firstOffset, lastOffset: batchLastOffset(part, from), isMarker, part, from, to });
    }
  }
  return batches;
}

/**
 * The bytes of the batches that contain acquired records, and the number of their offsets. Neighboring
 * batches stay in one piece.
 */
export function acquiredBatchBytes(
  batches: readonly ReadBatch[],
  acquired: readonly AcquiredRange[],
): { readonly parts: readonly Uint8Array[]; readonly offsetCount: number } {
  const chunks: { part: Uint8Array; from: number; to: number }[] = [];
  let next = 0;
  let offsetCount = 0;
  for (const { firstOffset, lastOffset, part, from, to } of batches) {
    while (next < acquired.length && acquired[next]!.lastOffset < firstOffset) next++;
    if (next === acquired.length) break;
    if (acquired[next]!.firstOffset > lastOffset) continue;
    offsetCount += lastOffset + 1 - firstOffset;
    const last = chunks.at(-1);
    if (last?.part === part && last.to === from) last.to = to;
    else chunks.push({ part, from, to });
  }
  return { parts: chunks.map(({ part, from, to }) => part.subarray(from, to)), offsetCount };
}
