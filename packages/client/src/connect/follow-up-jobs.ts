// The jobs with IDs that a handler adds in its transaction. One of them can succeed the handler's own job. Others can
// turn out to be duplicates after the handler has returned, so its worker has to report that.
import { TidemarkError } from '@tidemark/core';
import { jobHeaders, jobOptionHeaders, jobOptionsOf, jobRevision } from '@tidemark/record';
import type { RecordReference } from '../admin/share-records.ts';
import type { Receipt } from '../producer/receipt.ts';
import type { JobContent } from '../queue/acknowledger.ts';
import { wasDropped, type BufferedWrite } from './transaction-buffer.ts';

const MAX_NAMED_JOBS = 10;

/** Lets a later revision take the ID of the job that the same transaction completes. */
export function namePredecessor(writes: readonly BufferedWrite[], predecessor: RecordReference): void {
  for (const write of writes) {
    const { topic, headers } = write.record;
    if (topic === predecessor.topic && jobRevision(headers) > 0)
      write.record = { ...write.record, headers: [...headers, ...jobOptionHeaders({ predecessor })] };
  }
}

/** Returns what the event log keeps about these jobs. The log line outlasts a worker that crashes after its commit. */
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

/** Returns the error for `onError` if the commit of these writes has dropped some of them. */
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
