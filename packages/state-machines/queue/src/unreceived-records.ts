// Finds the records that an earlier leader locked for a member but never sent, by comparing the locks with
// the member's own list of its records.
//
// Locks created by the current leader are never included, so a list that arrives late cannot end a newer
// delivery.

import type { AcquisitionLocks } from './acquisition-locks.ts';
import type { AcquiredRange, OffsetRange } from './acquisition.ts';
import { ACQUIRED, UNSTARTED_FLAG, type RecordStates } from './record-states.ts';

/**
 * Returns the member's inherited, unstarted locks that are missing from `held`. The `held` ranges may overlap
 * and be in any order.
 */
export function unreceivedRecords(
  states: RecordStates,
  locks: AcquisitionLocks,
  member: string,
  held: readonly OffsetRange[],
  nowMs: number,
): readonly AcquiredRange[] {
  const inherited: AcquiredRange[] = [];
  for (const { id, ranges, isInherited, deadlineMs } of locks.ofMember(member)) {
    // Leave an expired lock to `tick`, which flags its records as possibly having crashed their member, and
    // allows a late acknowledgement. Releasing the records here would prevent both.
    if (!isInherited || deadlineMs <= nowMs) continue;
    for (let at = 0; at < ranges.length; at += 2) {
      states.eachRun(ranges[at]!, ranges[at + 1]!, ({ first, last, state, lockOrDelay, count, flags }) => {
        if (state === ACQUIRED && lockOrDelay === id && (flags & UNSTARTED_FLAG) !== 0)
          inherited.push({ firstOffset: first, lastOffset: last, deliveryCount: count });
      });
    }
  }
  return subtract(inherited.sort(byOffset), [...held].sort(byOffset));
}

const byOffset = (one: OffsetRange, other: OffsetRange): number => one.firstOffset - other.firstOffset;

function subtract(ranges: readonly AcquiredRange[], removed: readonly OffsetRange[]): AcquiredRange[] {
  const rest: AcquiredRange[] = [];
  let [at, firstOffset] = [0, 0];
  for (const range of ranges) {
    firstOffset = Math.max(firstOffset, range.firstOffset);
    for (; at < removed.length && removed[at]!.firstOffset <= range.lastOffset; at++) {
      const gap = removed[at]!;
      if (gap.firstOffset > firstOffset)
        rest.push({ ...range, firstOffset, lastOffset: gap.firstOffset - 1 });
      firstOffset = Math.max(firstOffset, gap.lastOffset + 1);
    }
    if (firstOffset <= range.lastOffset) rest.push({ ...range, firstOffset });
  }
  return rest;
}
