// Decides how much of the expired part of a log is worth thinning (rewriting without the records that are no
// longer needed), on a disk or in the object store.
//
// Contract: a pass begins at the start of the log. At least half of the bytes that it reads are expected to
// be removed, or have never been thinned. So the total work is proportional to the bytes written, no matter
// how long a backlog remains.

import type { OffsetSet } from '@tidemark/core';

export interface ExpiredRange {
  readonly baseOffset: number;
  readonly endOffset: number;
  readonly sizeBytes: number;
}

export interface ThinningSets {
  readonly needed: OffsetSet;
  /**
   * The offsets that may still have a record. Earlier passes have removed the records at all other offsets.
   */
  readonly present: OffsetSet;
}

/** Returns how many of the first ranges to thin. */
export function countWorthThinning(
  expired: readonly ExpiredRange[],
  { needed, present }: ThinningSets,
): number {
  // If no expired record after the first needed one can be removed, thinning is unnecessary. Ordinary
  // retention handles the earlier records by moving the log start offset.
  if (needed.complement().next(needed.first) >= (expired.at(-1)?.endOffset ?? 0)) return 0;
  const kept = needed.intersection(present);
  let [count, readBytes, dirtyBytes] = [0, 0, 0];
  for (const [index, { baseOffset, endOffset, sizeBytes }] of expired.entries()) {
    const before = present.count(baseOffset, endOffset);
    const removed = before - kept.count(baseOffset, endOffset);
    readBytes += sizeBytes;
    if (removed === 0) continue;
    // The sizes of individual records are unknown, and a few large removable records can lie among many small
    // needed ones. So a range that was never thinned counts with its full size, unless it reaches into the
    // unread backlog (`needed.completeFrom`). Other ranges count in proportion to their removable records.
    const isFirstPass = before === endOffset - baseOffset && endOffset <= needed.completeFrom;
    dirtyBytes += isFirstPass ? sizeBytes : (sizeBytes * removed) / before;
    if (2 * dirtyBytes >= readBytes) count = index + 1;
  }
  return count;
}

/** The value of `present` after a pass up to `endOffset`. */
export const presentAfter = ({ needed, present }: ThinningSets, endOffset: number): OffsetSet =>
  present.intersection(needed.withAllFrom(endOffset));
