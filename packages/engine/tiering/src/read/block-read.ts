// Selects the batches of downloaded blocks, with the rules of a read from the local log.

import { type BufferLease, type BufferPool, type Offset, releaseBytes } from '@tidemark/core';
import type { CommittedBatches, ReadOptions } from '@tidemark/log';
import { batchEnd, batchLastOffset } from '@tidemark/record';
import type { LoadedRun } from './block-cache.ts';

/**
 * Batches that make up less than 1/8 of their run's buffer are copied. Otherwise a small response would keep
 * the whole buffer in memory.
 */
const MAX_SHARED_FRACTION = 8;

export const emptyRead = (offset: Offset): CommittedBatches => ({
  ok: true,
  parts: [],
  sizeBytes: 0,
  nextOffset: offset,
  aborted: [],
});

/** The run must contain `offset`. */
export function readRun(
  { bytes, aborted }: LoadedRun,
  offset: Offset,
  { maxBytes, upTo, atLeastOne, lease }: ReadOptions,
  buffers: BufferPool,
): CommittedBatches {
  let from = 0;
  while (batchLastOffset(bytes, from) < offset) from = batchEnd(bytes, from);
  let [to, nextOffset] = [from, offset];
  while (to < bytes.length && batchLastOffset(bytes, to) < upTo) {
    const end = batchEnd(bytes, to);
    if (end - from > maxBytes && !(atLeastOne && to === from)) break;
    nextOffset = (batchLastOffset(bytes, to) + 1) as Offset;
    to = end;
  }
  if (to === from) return emptyRead(offset);
  const batches = bytes.subarray(from, to);
  return {
    ok: true,
    parts: [lend(batches, lease, buffers)],
    sizeBytes: batches.length,
    nextOffset,
    aborted: aborted.filter(
      ({ firstOffset, lastOffset }) => firstOffset < nextOffset && lastOffset >= offset,
    ),
  };
}

function lend(batches: Uint8Array, lease: BufferLease | undefined, buffers: BufferPool): Uint8Array {
  if (lease === undefined) return batches.slice();
  const isShared = batches.length * MAX_SHARED_FRACTION >= batches.buffer.byteLength;
  const lent = isShared ? batches : buffers.copy(batches);
  lease.retain(lent);
  if (!isShared) releaseBytes(lent);
  return lent;
}
