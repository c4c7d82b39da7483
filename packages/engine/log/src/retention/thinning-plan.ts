// Decides how much of the expired part of a log is worth thinning, on a disk or in the object store.
//
// Contract: a pass begins at the start of the log. At least half of the bytes that it reads are expected to
// go, or have never been thinned. So the work is proportional to what was written, however long a backlog
// stays.

import type { OffsetSet } from '@tidemark/core';

export interface ExpiredRange {
  readonly baseOffset: number;
  readonly endOffset: number;
  readonly sizeBytes: number;
}

export interface ThinningSets {
  readonly needed: OffsetSet;
  /** Earlier passes have removed all other records. */
  readonly present: OffsetSet;
}

/** Returns how many of the first ranges to thin. */
export function countWorthThinning(
  expired: readonly ExpiredRange[],
  { needed, present }: ThinningSets,
): number {
  // If no record after the first needed one can go, it is enough that retention moves the start of the log.
  if (needed.complement().next(needed.first) >= (expired.at(-1)?.endOffset ?? 0)) return 0;
  const kept = needed.intersection(present);
  let [count, readBytes, dirtyBytes] = [0, 0, 0];
  for (const [index, { baseOffset, endOffset, sizeBytes }] of expired.entries()) {
    const before = present.count(baseOffset, endOffset);
    const removed = before - kept.count(baseOffset, endOffset);
    readBytes += sizeBytes;
    if (removed === 0) continue;
    // The sizes of the records are not known, and a few large finished ones can be among many small needed
    // ones. So a range counts fully for its first pass, unless it has the beginning of an unread backlog.
    const isFirstPass = before === endOffset - baseOffset && endOffset <= needed.completeFrom;
    dirtyBytes += isFirstPass ? sizeBytes : (sizeBytes * removed) / before;
    if (2 * dirtyBytes >= readBytes) count = index + 1;
  }
  return count;
}

/** The value of `present` after a pass up to `endOffset`. */
export const presentAfter = ({ needed, present }: ThinningSets, endOffset: number): OffsetSet =>
  present.intersection(needed.withAllFrom(endOffset));
