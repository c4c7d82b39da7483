// Positions in a partition, and the offsets that they resolve to. Pure.

export type OffsetSpec =
  | { readonly kind: 'start' }
  | { readonly kind: 'end' }
  | { readonly kind: 'exact'; readonly offset: number }
  | { readonly kind: 'after-start'; readonly count: number }
  | { readonly kind: 'before-end'; readonly count: number }
  | { readonly kind: 'timestamp'; readonly timestampMs: number };

export interface PartitionRange {
  /** The first offset in the partition. */
  readonly startOffset: number;
  /** The high watermark: the offset after the last readable record. */
  readonly endOffset: number;
}

export interface StartingOffset {
  /** The offset to fetch from, always within the partition's range. */
  readonly offset: number;
  /**
   * Skip records below this offset. Differs from `offset` only for an exact offset beyond the end of the log.
   */
  readonly skipBelow: number;
  /** Number of requested records that the partition no longer contains. */
  readonly missing: number;
}

/**
 * Resolves the position to start reading from. `timestampOffset` is the server's result for a timestamp.
 * Undefined means that there is no record at or after that time, so that reading starts at the end.
 */
export function startingOffset(
  spec: OffsetSpec,
  range: PartitionRange,
  timestampOffset: number | undefined,
): StartingOffset {
  const within = (offset: number): number => Math.min(Math.max(offset, range.startOffset), range.endOffset);
  const at = (offset: number): StartingOffset => ({ offset, skipBelow: offset, missing: 0 });
  switch (spec.kind) {
    case 'start':
      return at(range.startOffset);
    case 'end':
      return at(range.endOffset);
    case 'after-start':
      return at(within(range.startOffset + spec.count));
    case 'before-end':
      return at(within(range.endOffset - spec.count));
    case 'timestamp':
      return at(within(timestampOffset ?? range.endOffset));
    case 'exact':
      return {
        offset: within(spec.offset),
        skipBelow: Math.max(spec.offset, range.startOffset),
        missing: Math.max(range.startOffset - spec.offset, 0),
      };
  }
}
