// Counts the committed records from an offset to the end of a partition: the lag of a consumer group.
//
// Contract: keeps no state and reads a limited part of the log, never from the object store. Each offset
// after that part counts as a record.

import { isFailure, type Failure } from '@tidemark/core';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { checkLeaderCaughtUp, scanRecords, type ScanBudget, type ScanSource } from '../scan/scan-records.ts';

export interface RecordCount {
  readonly ok: true;
  readonly count: number;
  readonly isUpperBound: boolean;
  readonly first: { readonly offset: number; readonly timestampMs: number } | undefined;
  readonly lastStableOffset: number;
  readonly highWatermark: number;
  /** Number of bytes read from the log, which can exceed the budget's `maxBytes` by one batch. */
  readonly readBytes: number;
}

export async function countCommittedRecords(
  source: ScanSource,
  from: number,
  budget: Pick<ScanBudget, 'maxBytes' | 'throttle'>,
): Promise<RecordCount | Failure> {
  const error = checkLeaderCaughtUp(source.partition);
  if (error !== undefined) return error;
  const { highWatermark, lastStableOffset } = source.partition;
  let count = 0;
  let first: RecordCount['first'];
  const range = { selection: COMMITTED_RECORDS, from, to: highWatermark };
  const scanned = await scanRecords(source, range, { ...budget, waitsForStore: 'never' }, (records) => {
    count += records.countJobs();
    const [job] = first === undefined ? records.jobs() : [];
    first ??= job && { offset: job.offset, timestampMs: job.timestampMs };
    return 'continue';
  });
  if (isFailure(scanned)) return scanned;
  const unread = highWatermark - scanned.nextOffset;
  return {
    ok: true,
    count: count + unread,
    isUpperBound: unread > 0,
    first,
    lastStableOffset,
    highWatermark,
    readBytes: scanned.readBytes,
  };
}
