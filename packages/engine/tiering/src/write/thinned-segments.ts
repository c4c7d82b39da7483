// Uploads the batches that are left of some extents. Contract: the new segments cover the same offsets, so
// the manifest gets no gap. Rejects with ObjectStoreError or TidemarkError.

import { TidemarkError, type Offset } from '@tidemark/core';
import type { AbortedTransaction } from '@tidemark/log';
import { BatchBuilder, readBatchHeader, toBlankBatch } from '@tidemark/record';
import { joinRanges } from '../format/extents.ts';
import type { Extent } from '../format/object-formats.ts';
import type { Leadership } from './leadership.ts';
import type { ObjectUploader } from './object-uploader.ts';
import { SegmentBuilder } from './segment-builder.ts';

export interface KeptBatch {
  readonly batch: Uint8Array;
  /** The aborted transactions of the read that returned the batch. */
  readonly aborted: readonly AbortedTransaction[];
}

/** `kept` are in ascending order, and end within the consecutive extents `replaced`. */
export async function uploadThinned(
  { context: { buffers, settings }, partition: { log } }: Leadership,
  uploader: ObjectUploader,
  replaced: readonly Extent[],
  kept: AsyncIterable<KeptBatch>,
): Promise<readonly Extent[]> {
  const { baseOffset, endOffset } = joinRanges(replaced);
  const newestMs = Math.max(...replaced.map((extent) => extent.newestMs));
  const extents: Extent[] = [];
  let builder = new SegmentBuilder(baseOffset);
  let block = emptyBlock();
  const add = async ({ batch, aborted }: KeptBatch): Promise<void> => {
    const { producerId, lastOffset } = readBatchHeader(batch);
    // Copy the batch, because a view would keep the buffer of the whole read in memory.
    block.parts.push(new Uint8Array(batch));
    block.sizeBytes += batch.length;
    // List only the aborted transaction that this batch belongs to. Thinning may have removed the markers of
    // other transactions, and a reader would then skip all later records of their producers.
    for (const each of aborted) {
      if (each.producerId === producerId && each.firstOffset <= lastOffset && lastOffset < each.lastOffset)
        block.aborted.set(each.lastOffset, each);
    }
    const isLast = lastOffset === endOffset - 1;
    if (!isLast && block.sizeBytes < settings.blockBytes) return;
    builder.add({ ...block, aborted: [...block.aborted.values()], nextOffset: (lastOffset + 1) as Offset });
    block = emptyBlock();
    if (!isLast && builder.sizeBytes + settings.blockBytes <= settings.objectBytes) return;
    extents.push(
      (await uploader.putBuilt(builder, extents.at(-1)?.endOffset ?? baseOffset, newestMs)).extent,
    );
    builder = new SegmentBuilder(lastOffset + 1);
  };
  if (!(await buffers.acquire(settings.objectBytes)))
    throw new TidemarkError(
      'THROTTLING_QUOTA_EXCEEDED',
      'Other uploads use all buffers. The next round tries again.',
    );
  try {
    for await (const each of kept) await add(each);
    const last = (endOffset - 1) as Offset;
    if (builder.endOffset <= last) await add({ batch: blankBatch(last, log.epochAt(last)), aborted: [] });
    return extents;
  } finally {
    buffers.release(settings.objectBytes);
  }
}

const emptyBlock = () => ({
  parts: [] as Uint8Array[],
  sizeBytes: 0,
  aborted: new Map<number, AbortedTransaction>(),
});

/** A reader needs a batch at the end of a segment to move on to the next one. */
function blankBatch(baseOffset: number, leaderEpoch: number | undefined): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 128 });
  builder.append(0, null, null);
  return toBlankBatch(builder.build({ baseOffset, leaderEpoch }));
}
