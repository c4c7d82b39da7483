// A thinned local log of a tiered partition lacks records that the store has. Its reader may pass a gap only
// if it needs no offset in that gap.

import { totalByteLength, type Offset, type OffsetInterval } from '@tidemark/core';
import type { ReadBatches } from '@tidemark/log';
import { batchLastOffset, forEachRecord, readBatchHeader, type Codecs } from '@tidemark/record';
import { fetchedBatches } from './fetch/read-batches.ts';

/**
 * Cuts a read that began at `offset` before the first gap that contains an offset which the reader needs.
 * Returns undefined if no batch is left.
 */
export function beforeNeededGap<R extends ReadBatches>(
  read: R,
  offset: number,
  isNeeded: (from: number, to: number) => boolean,
  codecs: Codecs,
): R | undefined {
  const parts: Uint8Array[] = [];
  let nextOffset = offset as Offset;
  for (const batch of fetchedBatches(read)) {
    if (gapsUpToEnd(batch, nextOffset, codecs).some(([from, to]) => from < to && isNeeded(from, to))) break;
    parts.push(batch);
    nextOffset = (batchLastOffset(batch) + 1) as Offset;
  }
  return parts.length === 0 ? undefined : { ...read, parts, nextOffset, sizeBytes: totalByteLength(parts) };
}

/**
 * The offsets without a record from `from` to the end of the batch. Records that cannot be decoded count as
 * missing.
 */
function gapsUpToEnd(batch: Uint8Array, from: number, codecs: Codecs): readonly OffsetInterval[] {
  const { baseOffset, lastOffset, recordCount } = readBatchHeader(batch);
  if (recordCount > lastOffset - baseOffset) return [[from, baseOffset]];
  const gaps: OffsetInterval[] = [];
  let expected = from;
  forEachRecord(batch, { codecs }, ({ offset }) => {
    gaps.push([expected, offset]);
    expected = Math.max(expected, offset + 1);
  });
  return [...gaps, [expected, lastOffset + 1]];
}
