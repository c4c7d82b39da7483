// Estimates the number of bytes between an offset and the end of a log, without reading from the disk.

import type { SegmentList } from './segment-list.ts';

export interface SizeFrom {
  /** A lower bound: the total size of the segments that begin at or after the offset. */
  readonly minBytes: number;
  readonly estimatedBytes: number;
  readonly includesClosedSegment: boolean;
}

export function sizeFrom(segments: SegmentList, offset: number, endOffset: number): SizeFrom {
  let [minBytes, partialBytes] = [0, 0];
  for (
    let index = Math.max(0, segments.floorIndex(offset));
    index < segments.count && offset < endOffset;
    index++
  ) {
    const { baseOffset, sizeBytes, indexes } = segments.at(index)!;
    const segmentEnd = segments.endOffsetOf(index, endOffset);
    if (baseOffset >= offset) minBytes += sizeBytes;
    else if (indexes !== undefined) partialBytes = sizeBytes - indexes.offsets.lookup(offset);
    else partialBytes = Math.ceil((sizeBytes * (segmentEnd - offset)) / (segmentEnd - baseOffset));
  }
  return {
    minBytes,
    estimatedBytes: minBytes + partialBytes,
    includesClosedSegment: offset < segments.active.baseOffset,
  };
}
