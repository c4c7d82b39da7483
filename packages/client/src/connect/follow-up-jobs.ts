// Handles the jobs with IDs that a handler adds in its transaction.
//
// A follow-up job with a higher revision can take over the ID of the handler's own job. A follow-up job can
// also turn out to be a duplicate at commit time. The handler has returned by then, so the worker reports the
// duplicate.
import { TidemarkError } from '@tidemark/core';
import { jobHeaders, jobOptionHeaders, jobOptionsOf, jobRevision } from '@tidemark/record';
import type { RecordReference } from '../admin/share-records.ts';
import type { Receipt } from '../producer/receipt.ts';
import type { JobContent } from '../queue/acknowledger.ts';
import { wasDropped, type BufferedWrite } from './transaction-buffer.ts';

const MAX_NAMED_JOBS = 10;

/**
 * Adds a header that names the job being completed to each follow-up job with a revision in the same queue.
 * The broker then lets the follow-up take over that job's ID, although the job is not finished yet.
 */
export function namePredecessor(writes: readonly BufferedWrite[], predecessor: RecordReference): void {
  for (const write of writes) {
    const { topic, headers } = write.record;
    if (topic === predecessor.topic && jobRevision(headers) > 0)
      write.record = { ...write.record, headers: [...headers, ...jobOptionHeaders({ predecessor })] };
  }
}

/**
 * Returns what the job's completion records about its follow-up jobs: the IDs of possible successors, and a
 * log line that lists dropped duplicates. Unlike `onError`, the log line survives a crash right after the
 * commit.
 */
export function followUpContent(receipts: ReadonlyMap<BufferedWrite, Receipt>): JobContent {
  const successorIds: string[] = [];
  const dropped: BufferedWrite[] = [];
  for (const [write, { isDuplicateJob }] of receipts) {
    const { headers } = write.record;
    if (isDuplicateJob === true) dropped.push(write);
    else if (jobOptionsOf(headers)?.predecessor !== undefined)
      successorIds.push(jobHeaders(headers)?.id ?? '');
  }
  return { successorIds, logs: dropped.length === 0 ? undefined : [describeDropped(dropped)] };
}

/** Returns the error for `onError` if the commit dropped some of these jobs as duplicates. */
export function droppedJobsError(writes: readonly BufferedWrite[]): TidemarkError | undefined {
  const dropped = writes.filter(wasDropped);
  return dropped.length === 0 ? undefined : new TidemarkError('DUPLICATE_RESOURCE', describeDropped(dropped));
}

function describeDropped(dropped: readonly BufferedWrite[]): string {
  const names = dropped
    .slice(0, MAX_NAMED_JOBS)
    .map(({ record }) => `${JSON.stringify(jobHeaders(record.headers)?.id)} in ${record.topic}`);
  const more = dropped.length > names.length ? ` and ${dropped.length - names.length} more` : '';
  return `the transaction has left out the jobs whose IDs are taken: ${names.join(', ')}${more}. To use an ID again, pass a higher revision`;
}
