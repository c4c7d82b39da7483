// Collects consecutive reads of the local log into a segment. Each read becomes a block.

import type { RemoteLogState } from '@tidemark/controller';
import { invariant, joinBytes } from '@tidemark/core';
import type { CommittedBatches } from '@tidemark/log';
import {
  batchBaseOffset,
  batchEnd,
  batchIsControl,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  batchRecordCount,
  crc32cOfParts,
  isScheduledBatch,
  readBatchHeader,
} from '@tidemark/record';
import { joinRanges } from '../format/extents.ts';
import {
  encodeObject,
  indexCodec,
  type Block,
  type Extent,
  type Manifest,
} from '../format/object-formats.ts';
import { TransactionTracker } from './transaction-summary.ts';

export interface UploadedSegment {
  readonly extent: Extent;
  readonly epochs: RemoteLogState['epochs'];
  readonly transactions: TransactionTracker;
  /** The offset after the segment's last batch of scheduled records, or 0 if there is none. */
  readonly scheduledEndOffset: number;
}

/** Returns the `scheduledEndOffset` of a manifest that adds the segments `uploaded` to `previous`. */
export const scheduledEndOffsetOf = (
  previous: Manifest | undefined,
  uploaded: readonly UploadedSegment[],
): number =>
  uploaded.reduce((end, each) => Math.max(end, each.scheduledEndOffset), previous?.scheduledEndOffset ?? 0);

/**
 * A read from the log's tail cache returns one buffer per append. If a read has more buffers than this, they
 * are joined, because one copy is cheaper than writing each separately.
 */
const MAX_PARTS = 8;
/** The limit of the format. Records can have later timestamps, which lose precision in a number anyway. */
const MAX_TIMESTAMP_MS = Number.MAX_SAFE_INTEGER - 1;

export class SegmentBuilder {
  readonly #parts: Uint8Array[] = [];
  readonly #blocks: Block[] = [];
  readonly #epochs: RemoteLogState['epochs'][number][] = [];
  readonly #transactions = new TransactionTracker();
  #hasUntimed = false;
  #scheduledEndOffset = 0;
  endOffset: number;
  sizeBytes = 0;

  constructor(baseOffset: number) {
    this.endOffset = baseOffset;
  }

  /** The read must have batches. They are not copied. */
  add({
    parts,
    sizeBytes,
    nextOffset,
    aborted,
  }: Pick<CommittedBatches, 'aborted' | 'nextOffset' | 'parts' | 'sizeBytes'>): void {
    let maxTimestampMs = -1;
    let lastOffset = -1;
    for (const part of parts) {
      for (let at = 0; at < part.length; at = batchEnd(part, at)) {
        lastOffset = batchLastOffset(part, at);
        const epoch = batchLeaderEpoch(part, at);
        if (epoch > (this.#epochs.at(-1)?.epoch ?? -1))
          this.#epochs.push({ epoch, startOffset: batchBaseOffset(part, at) });
        if (batchRecordCount(part, at) === 0) continue;
        this.#transactions.addBatch(part, at, aborted);
        if (batchIsControl(part, at) && isScheduledBatch(readBatchHeader(part, at)))
          this.#scheduledEndOffset = lastOffset + 1;
        const timestampMs = Math.min(batchMaxTimestamp(part, at), MAX_TIMESTAMP_MS);
        this.#hasUntimed ||= timestampMs < 0;
        maxTimestampMs = Math.max(maxTimestampMs, timestampMs);
      }
    }
    const { endOffset } = this;
    invariant(
      endOffset <= lastOffset && lastOffset + 1 === nextOffset,
      'a block follows the previous one, and ends with its last batch',
      { endOffset, lastOffset, nextOffset },
    );
    const stored = parts.length > MAX_PARTS ? [joinBytes(parts, sizeBytes)] : parts;
    const range = { baseOffset: endOffset, endOffset: nextOffset, sizeBytes, maxTimestampMs };
    this.#blocks.push({ ...range, position: this.sizeBytes, crc: crc32cOfParts(stored), aborted });
    this.#parts.push(...stored);
    this.endOffset = nextOffset;
    this.sizeBytes += sizeBytes;
  }

  /** `nowMs` is the wall clock. */
  finish(
    key: string,
    nowMs: number,
  ): { readonly parts: readonly Uint8Array[]; readonly segment: UploadedSegment } {
    const index = encodeObject(indexCodec, this.#blocks);
    const range = joinRanges(this.#blocks);
    const newestMs = Math.max(range.maxTimestampMs, this.#hasUntimed ? Math.ceil(nowMs) : 0);
    const extent = { ...range, key, level: 0, indexBytes: index.length, newestMs };
    return {
      parts: [...this.#parts, index],
      segment: {
        extent,
        epochs: this.#epochs,
        transactions: this.#transactions,
        scheduledEndOffset: this.#scheduledEndOffset,
      },
    };
  }
}
