// Selects the batches of a downloaded block, with the rules of a read from the local log.

import { isSparseView, type Offset } from '@tidemark/core';
import type { CommittedBatches, ReadOptions } from '@tidemark/log';
import { batchLastOffset, batchSizeBytes } from '@tidemark/record';
import type { LoadedBlock } from './block-cache.ts';

export const emptyRead = (offset: Offset): CommittedBatches => ({
  ok: true,
  parts: [],
  sizeBytes: 0,
  nextOffset: offset,
  aborted: [],
});

/** The block must contain `offset`. */
export function readBlock(
  { bytes, aborted }: LoadedBlock,
  offset: Offset,
  { maxBytes, upTo, atLeastOne }: ReadOptions,
): CommittedBatches {
  let from = 0;
  while (batchLastOffset(bytes, from) < offset) from += batchSizeBytes(bytes, from);
  let [to, nextOffset] = [from, offset];
  while (to < bytes.length && batchLastOffset(bytes, to) < upTo) {
    const end = to + batchSizeBytes(bytes, to);
    if (end - from > maxBytes && !(atLeastOne && to === from)) break;
    nextOffset = (batchLastOffset(bytes, to) + 1) as Offset;
    to = end;
  }
  if (to === from) return emptyRead(offset);
  const batches = bytes.subarray(from, to);
  return {
    ok: true,
    // A response would keep the whole block in memory after its eviction.
    parts: [isSparseView(batches) ? new Uint8Array(batches) : batches],
    sizeBytes: batches.length,
    nextOffset,
    aborted: aborted.filter(
      ({ firstOffset, lastOffset }) => firstOffset < nextOffset && lastOffset >= offset,
    ),
  };
}
