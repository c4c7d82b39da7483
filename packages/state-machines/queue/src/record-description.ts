// What a share group knows about single records, for operators.

import type { AcquisitionLocks } from './acquisition-locks.ts';
import {
  ACKNOWLEDGED,
  ACQUIRED,
  ARCHIVED,
  AVAILABLE,
  BLOCKED,
  DEAD,
  WAITING,
  type RecordState,
  type RecordStates,
} from './record-states.ts';
import type { LockedRange } from './revoked-locks.ts';

/**
 * The state of a record as shown to operators. `passed` means that the record is before the group's start
 * offset: it was acknowledged, archived, or written before the group began.
 */
export type DescribedRecordState =
  | 'available'
  | 'acquired'
  | 'waiting'
  | 'blocked'
  | 'acknowledged'
  | 'archived'
  | 'passed';

export interface RecordDescription {
  readonly state: DescribedRecordState;
  /** How often the record was delivered. Finished records do not keep their count and report 0. */
  readonly deliveryCount: number;
  /** The member that has locked the record. */
  readonly member?: string | undefined;
  /** When the lock expires, or when the record can be delivered again, in monotonic ms. */
  readonly deadlineMs?: number | undefined;
}

const NAMES: Readonly<Record<RecordState, DescribedRecordState>> = {
  [AVAILABLE]: 'available',
  [ACQUIRED]: 'acquired',
  [ACKNOWLEDGED]: 'acknowledged',
  [WAITING]: 'waiting',
  [ARCHIVED]: 'archived',
  [DEAD]: 'archived',
  [BLOCKED]: 'blocked',
};

export function describeRecord(
  states: RecordStates,
  locks: AcquisitionLocks,
  offset: number,
): RecordDescription {
  if (offset < states.start) return { state: 'passed', deliveryCount: 0 };
  // The group has not read this far yet.
  if (offset >= states.end) return { state: 'available', deliveryCount: 0 };
  const { state, count, lockOrDelay } = states.runAt(offset, offset);
  const described = { state: NAMES[state], deliveryCount: count };
  if (state !== ACQUIRED && state !== WAITING) return described;
  const { member, deadlineMs } = locks.get(lockOrDelay);
  return { ...described, member, deadlineMs };
}

export function lockedRanges(
  states: RecordStates,
  locks: AcquisitionLocks,
  firstOffset: number,
  endOffset: number,
): readonly LockedRange[] {
  const ranges: LockedRange[] = [];
  for (const { first, last, state, lockOrDelay } of states.runsFrom(firstOffset, true)) {
    if (first >= endOffset) break;
    if (state !== ACQUIRED) continue;
    ranges.push({
      member: locks.get(lockOrDelay).member!,
      firstOffset: first,
      lastOffset: Math.min(last, endOffset - 1),
    });
  }
  return ranges;
}
