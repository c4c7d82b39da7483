// Groups neighboring segments that are cleaned into one, so that a log does not consist of many small files
// (Kafka's Cleaner.groupSegmentsBySize). Contract: preserves the order. Before cleaning, a group is within
// `segment.bytes`, `segment.index.bytes` and the int32 range of relative offsets. A larger segment forms its
// own group.

import type { LogConfig } from '../log-config.ts';
import { MAX_RELATIVE_OFFSET, MAX_SEGMENT_BYTES, type Segment } from '../segment/segment.ts';

export interface GroupedSegment {
  readonly segment: Segment;
  /** The offset after the last one in the segment. */
  readonly endOffset: number;
  readonly indexBytes: number;
}

export function groupSegments(
  segments: readonly GroupedSegment[],
  config: Pick<LogConfig, 'segmentBytes' | 'segmentIndexBytes'>,
): GroupedSegment[][] {
  const maxBytes = Math.min(config.segmentBytes, MAX_SEGMENT_BYTES);
  const groups: GroupedSegment[][] = [];
  let bytes = 0;
  let indexBytes = 0;
  for (const each of segments) {
    const group = groups.at(-1);
    const isIn =
      group !== undefined &&
      bytes + each.segment.sizeBytes <= maxBytes &&
      indexBytes + each.indexBytes <= config.segmentIndexBytes &&
      each.endOffset - 1 - group[0]!.segment.baseOffset <= MAX_RELATIVE_OFFSET;
    if (isIn) group.push(each);
    else {
      groups.push([each]);
      bytes = 0;
      indexBytes = 0;
    }
    bytes += each.segment.sizeBytes;
    indexBytes += each.indexBytes;
  }
  return groups;
}
