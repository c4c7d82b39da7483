// Sets of offsets, for messages that name records.

import type { OffsetRange } from '../format/object-keys.ts';

const MAX_NAMED_RANGES = 8;

/** Sorts the ranges, and merges ranges that overlap or touch. */
export function mergeRanges(ranges: readonly OffsetRange[]): OffsetRange[] {
  const merged: OffsetRange[] = [];
  for (const { baseOffset, endOffset } of ranges.toSorted(
    (one, other) => one.baseOffset - other.baseOffset,
  )) {
    const last = merged.at(-1);
    if (last === undefined || last.endOffset < baseOffset) merged.push({ baseOffset, endOffset });
    else merged[merged.length - 1] = { ...last, endOffset: Math.max(last.endOffset, endOffset) };
  }
  return merged;
}

/**
 * Returns at most MAX_NAMED_RANGES ranges that cover all given offsets. If there are more, the last range
 * spans all the remaining ranges, including the gaps between them.
 */
export function summarizeRanges(ranges: readonly OffsetRange[]): OffsetRange[] {
  const merged = mergeRanges(ranges);
  const rest = merged.splice(MAX_NAMED_RANGES - 1);
  return rest.length === 0
    ? merged
    : [...merged, { baseOffset: rest[0]!.baseOffset, endOffset: rest.at(-1)!.endOffset }];
}

export const rangesText = (ranges: readonly OffsetRange[]): string =>
  ranges.map(({ baseOffset, endOffset }) => `${baseOffset} to ${endOffset - 1}`).join(', ');
