// Reads the records of a partition that have a state in a share group, up to limits in records, bytes and time.

import { isFailure, type Clock, type Failure } from '@tidemark/core';
import type { JobDescription, JobState, JobStates } from '@tidemark/queue';
import { RecordCursor, type Codecs } from '@tidemark/record';
import { CpuThrottle, type FoundRecord, type Partition, type RecordSelector } from '@tidemark/replica';
import { copyCurrentRecord, readJobBatches, sizeOfRecord } from '../job-batches.ts';

/** A partition as one share group sees it. */
export interface JobView {
  readonly partition: Partition;
  readonly jobs: JobStates;
  readonly isCommitted: boolean;
  readonly filter: RecordSelector | undefined;
}

export interface JobRange {
  /** Undefined: all unfinished records. */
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
  /** Where to continue. Undefined at the end of the range. */
  readonly nextOffset: number | undefined;
  readonly sizeBytes: number;
}

/** Exceeded by less than a record. */
const MAX_PAGE_BYTES = 1024 * 1024;
/** Small, because the records can be far apart. */
const READ_BYTES = 64 * 1024;
const PAGE_MS = 500;

export async function readJobPage(
  { clock, codecs }: { readonly clock: Clock; readonly codecs: Codecs },
  { partition, jobs: states, isCommitted, filter }: JobView,
  { state, fromOffset, endOffset, maxCount }: JobRange,
): Promise<JobPage | Failure> {
  const deadlineMs = clock.monotonicMs() + PAGE_MS;
  const end = Math.min(endOffset, partition.highWatermark);
  // The log has checked the batches.
  const cursor = new RecordCursor({ codecs, checkCrcs: false });
  const pace = new CpuThrottle(clock);
  const jobs: ListedJob[] = [];
  let sizeBytes = 0;
  const page = (nextOffset?: number): JobPage => ({ ok: true, jobs, nextOffset, sizeBytes });
  for (let at = fromOffset; ;) {
    at = states.next(state, Math.max(at, partition.log.logStartOffset));
    if (at >= end) return page();
    const read = await readJobBatches(partition, isCommitted, at, READ_BYTES);
    if (isFailure(read)) return read;
    if (read.nextOffset <= at) return page();
    // After the read, because a download is no work.
    pace.begin();
    for (const { part, from, to } of read.batches) {
      cursor.load(part.subarray(from, to), at);
      while (cursor.next() && cursor.offset < end) {
        const job = states.describe(cursor.offset);
        if (job === undefined || job.state !== (state ?? job.state)) continue;
        if (job.state === 'waiting' && filter?.matches(cursor) === false) continue;
        const record = copyCurrentRecord(cursor);
        jobs.push({ ...job, record });
        sizeBytes += sizeOfRecord(record) + (job.lastError?.length ?? 0);
        if (jobs.length >= maxCount || sizeBytes >= MAX_PAGE_BYTES) return page(cursor.offset + 1);
      }
      if (cursor.failure !== undefined) return cursor.failure;
    }
    at = read.nextOffset;
    if (clock.monotonicMs() >= deadlineMs) return page(at);
    await pace.keep();
  }
}
