// Counts the records of a log from its batch headers, to decide how far one cleaning goes and how much memory
// it needs. Records are numbered by counting, because the offsets of a compacted log can be far apart.
//
// Contract: all boundaries lie between batches. A batch is dirty if its last offset is.

import { readBatchHeader, type BatchHeader } from '@tidemark/record';
import type { Segment } from '../segment/segment.ts';
import type { CleanableRange } from './cleanable-range.ts';
import type { SegmentRewriter } from './segment-rewriter.ts';

/** Consecutive batches for whose records the cleaner has one bit each at the same time. */
export interface RecordWindow {
  readonly firstOffset: number;
  endOffset: number;
  records: number;
  /** The number of its records that are in clean batches. They come first. */
  cleanRecords: number;
}

export interface CleaningPlan {
  /** The dirty records below this offset replace older ones. Later records wait for the next cleaning. */
  readonly mappedEnd: number;
  /** The number of dirty records below `mappedEnd`. */
  readonly dirtyRecords: number;
  /** The windows cover all batches that end below `mappedEnd`. */
  readonly windows: readonly Readonly<RecordWindow>[];
  /** The memory for the bits of one window and for the keys. */
  readonly memoryBytes: number;
}

/** A single batch may exceed the limits, so that every cleaning makes progress. */
export interface PlanLimits {
  readonly memoryBytes: number;
  readonly windowRecords: number;
  readonly dirtyRecords: number;
  /** Whether the record IDs of the segment are still needed, see held-record-ids.ts. */
  readonly holdsRecordIds: (segment: Segment) => boolean;
}

/** The plan is incomplete if the rewriter was interrupted. */
export async function planCleaning(
  rewriter: SegmentRewriter,
  { segments, firstDirtyOffset, endOffset }: CleanableRange,
  limits: PlanLimits,
): Promise<CleaningPlan> {
  const windows: RecordWindow[] = [];
  let mappedEnd = endOffset;
  let dirtyRecords = 0;
  const count = (segment: Segment, header: BatchHeader, isHeld: boolean): void => {
    const { baseOffset, lastOffset, recordCount } = header;
    const isDirty = lastOffset >= firstDirtyOffset;
    if (isDirty) {
      if (isHeld) segment.hasRecordIds = true;
      if (isHeld || (dirtyRecords > 0 && dirtyRecords + recordCount > limits.dirtyRecords)) {
        mappedEnd = Math.max(firstDirtyOffset, baseOffset);
        return;
      }
      dirtyRecords += recordCount;
    }
    let window = windows.at(-1);
    if (window === undefined || window.records + recordCount > limits.windowRecords) {
      window = { firstOffset: baseOffset, endOffset: baseOffset, records: 0, cleanRecords: 0 };
      windows.push(window);
    }
    window.endOffset = lastOffset + 1;
    window.records += recordCount;
    if (!isDirty) window.cleanRecords += recordCount;
  };
  const visit = (segment: Segment, batch: Uint8Array): Promise<void> | undefined => {
    const header = readBatchHeader(batch);
    const mayBeHeld =
      header.lastOffset >= firstDirtyOffset && !header.isControl && limits.holdsRecordIds(segment);
    const isHeld = mayBeHeld && rewriter.batches.hasRecordIds(batch);
    if (isHeld instanceof Promise) return isHeld.then((held) => count(segment, header, held));
    count(segment, header, isHeld);
    return undefined;
  };
  const isDone = (): boolean => mappedEnd < endOffset;
  for (const segment of segments) await rewriter.eachBatch(segment, (batch) => visit(segment, batch), isDone);
  return { mappedEnd, dirtyRecords, windows, memoryBytes: limits.memoryBytes };
}
