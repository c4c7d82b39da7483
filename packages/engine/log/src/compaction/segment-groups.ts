// Groups neighboring segments that are cleaned into one, so that a log does not consist of many small files
// (Kafka's Cleaner.groupSegmentsBySize). Contract: preserves the order. Before cleaning, a group is within
// `segment.bytes`, `segment.index.bytes` and the int32 range of relative offsets. A larger segment forms its
// own group, and so does one that is much larger than its neighbors.

import type { LogConfig } from '../log-config.ts';
import { MAX_RELATIVE_OFFSET, MAX_SEGMENT_BYTES, type Segment } from '../segment/segment.ts';

/** A segment up to this size is cheap enough to copy for any merge. */
const SMALL_BYTES = 256 * 1024;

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
  return groups.flatMap(splitAtLargeSegment);
}

/**
 * Takes a segment out of its group if it has more than two thirds of the bytes. Otherwise every cleaning
 * would copy it only to append a few records. It is merged once its neighbors have grown.
 */
function splitAtLargeSegment(group: GroupedSegment[]): GroupedSegment[][] {
  const bytes = group.reduce((sum, { segment }) => sum + segment.sizeBytes, 0);
  const at = group.findIndex(({ segment }) => segment.sizeBytes > Math.max(SMALL_BYTES, (2 * bytes) / 3));
  if (at < 0) return group.length === 0 ? [] : [group];
  return [
    ...splitAtLargeSegment(group.slice(0, at)),
    [group[at]!],
    ...splitAtLargeSegment(group.slice(at + 1)),
  ];
}
