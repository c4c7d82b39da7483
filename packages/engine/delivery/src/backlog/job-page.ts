// Reads one page of a share group's jobs in a given state from a partition, within limits on count, size and
// time.

import { isFailure, type Failure } from '@tidemark/core';
import type { JobDescription, JobState, JobStates } from '@tidemark/queue';
import type { FoundRecord } from '@tidemark/replica';
import { isSelected, type JobSelection } from '../scan/job-selection.ts';
import { scanRecords, type ScanSource } from '../scan/scan-records.ts';
import { copyRecord, sizeOfRecord } from '../scan/scanned-records.ts';

/** A partition as one share group sees it. */
export interface JobView extends ScanSource {
  readonly jobs: JobStates;
  readonly selection: JobSelection;
}

export interface JobRange {
  /** The state of the jobs to list. If undefined, all unfinished jobs are listed. */
  readonly state: JobState | undefined;
  readonly fromOffset: number;
  readonly endOffset: number;
  readonly maxCount: number;
}

export interface ListedJob extends JobDescription {
  readonly record: FoundRecord;
}

export interface JobPage {
  readonly ok: true;
  readonly jobs: readonly ListedJob[];
  /** The offset at which the next page starts, or undefined if this is the last page. */
  readonly nextOffset: number | undefined;
  readonly sizeBytes: number;
}

/** Size limit of a page. The page's last record can exceed it. */
const MAX_PAGE_BYTES = 1024 * 1024;
const PAGE_MS = 500;

export async function readJobPage(
  view: JobView,
  { state, fromOffset, endOffset, maxCount }: JobRange,
): Promise<JobPage | Failure> {
  const { partition, clock, jobs: states, selection } = view;
  const range = {
    // Scan without the filter, which is applied below to waiting jobs only. A record that was already
    // delivered remains a job even if the filter has changed since.
    selection: { ...selection, filter: undefined },
    from: fromOffset,
    to: Math.min(endOffset, partition.highWatermark),
    next: (offset: number) => states.next(state, offset),
    nextNeeded: (offset: number) => states.next(state, offset),
  };
  const jobs: ListedJob[] = [];
  let sizeBytes = 0;
  const isFull = (): boolean => jobs.length >= maxCount || sizeBytes >= MAX_PAGE_BYTES;
  const scanned = await scanRecords(view, range, { deadlineMs: clock.monotonicMs() + PAGE_MS }, (records) => {
    for (const cursor of records.jobs()) {
      const job = states.describe(cursor.offset);
      if (job === undefined || job.state !== (state ?? job.state)) continue;
      if (job.state === 'waiting' && !isSelected(selection, cursor)) continue;
      const record = copyRecord(cursor);
      jobs.push({ ...job, record });
      sizeBytes += sizeOfRecord(record) + (job.lastError?.length ?? 0) + (job.blockedBy?.length ?? 0);
      if (isFull()) return 'stop';
    }
    return 'continue';
  });
  if (isFailure(scanned)) return scanned;
  if (jobs.length > 0 && isFull())
    return { ok: true, jobs, nextOffset: jobs.at(-1)!.record.offset + 1, sizeBytes };
  return {
    ok: true,
    jobs,
    nextOffset: scanned.nextOffset < range.to ? scanned.nextOffset : undefined,
    sizeBytes,
  };
}
