// Implements QueueService.AddJobs.

import {
  allowAuthenticated,
  callerError,
  defineRequest,
  longWork,
  HANDLER_BYTES,
  shuttingDownError,
  type ApiCall,
} from '@tidemark/api';
import type { LongWork } from '@tidemark/async';
import type { Queue } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import {
  errorDetailFromThrown,
  type AddJobResult,
  type AddJobsRequestOutput,
  type AddJobsResponse,
  type NewJobOutput,
} from '@tidemark/messages';
import { RECORD_ID_HEADER } from '@tidemark/record';
import { invalidRequest } from '../invalid-request.ts';
import { jobsBytes, toAddOptions } from './new-job.ts';
import { addWithin } from './queue-call.ts';
import type { JobData } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';
import { RetryWindow } from './retry-window.ts';

export const addJobs = defineRequest({
  name: 'AddJobs',
  // The handler charges the jobs itself. This pays for the call's way through the queue client.
  cost: () => 3 * HANDLER_BYTES,
  allow: allowAuthenticated,
  async handle(
    context: QueueServiceContext,
    { queue, jobs, retryAgeMs }: AddJobsRequestOutput,
    call: ApiCall,
  ): Promise<AddJobsResponse> {
    if (jobs.length === 0) throw invalidRequest('the request has no jobs; send at least one');
    const errors: TidemarkError[] = [];
    const failed = (thrown: unknown): AddJobResult => {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      errors.push(context.queueGateway.isClosed ? shuttingDownError() : callerError(thrown));
      return { error: errorDetailFromThrown(errors.at(-1)!) };
    };
    // Below this level, a leader may reject a whole batch for one job with both IDs.
    const allowsBothIds = context.metadata.image.allows('jobWithRecordId');
    const hasRecordId = ({ id, retryId }: NewJobOutput) => retryId !== '' && (id === '' || allowsBothIds);
    const window = new RetryWindow(context, queue, retryAgeMs);
    const leftMs = (job: NewJobOutput): number =>
      window.leftMs({ hasUniqueId: job.id !== '' && !isDebounced(job), hasRecordId: hasRecordId(job) });
    const limitMs = jobs.reduce((least, job) => Math.min(least, leftMs(job) || Infinity), Infinity);
    const { refusal } = window;
    const work = longWork(context, call.caller);
    const results = await addWithin(context, call, { queue, bytes: jobsBytes(jobs), limitMs }, (opened) =>
      addAll(jobs, work, (job) =>
        leftMs(job) === 0
          ? Promise.resolve({ error: refusal })
          : add(opened, job, hasRecordId(job), call).catch(failed),
      ),
    );
    // If every job failed, the whole call fails. Prefer an error that means "outcome unknown", because any
    // other status would promise the caller that no job was stored.
    if (results.every(({ error }) => error != null && error !== refusal))
      throw errors.find(mayBeStored) ?? errors[0]!;
    return { results };
  },
});

const MAY_BE_STORED: readonly string[] = [
  'REQUEST_TIMED_OUT',
  'NETWORK_EXCEPTION',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
];
const mayBeStored = ({ error }: TidemarkError): boolean => MAY_BE_STORED.includes(error);
const isDebounced = ({ debounceMs }: NewJobOutput): boolean => debounceMs !== undefined;

/**
 * Adds the jobs in their order. Of the debounced jobs with one ID and key, only the last is sent. If the
 * leader dropped the others instead, it would not know their retry IDs, and their retries would replace the
 * last one.
 */
async function addAll(
  jobs: readonly NewJobOutput[],
  work: LongWork,
  addOne: (job: NewJobOutput) => Promise<AddJobResult>,
): Promise<AddJobResult[]> {
  const nameOf = ({ id, key }: NewJobOutput): string => JSON.stringify([id, key || id]);
  const debounced = jobs.filter((job) => isDebounced(job) && job.retryId !== '');
  const last = new Map(debounced.map((job) => [nameOf(job), job]));
  const superseded = new Set(debounced.filter((job) => last.get(nameOf(job)) !== job));
  const sent = superseded.size === 0 ? jobs : jobs.filter((job) => !superseded.has(job));
  const results = await Promise.all(await work.map(sent, addOne));
  if (superseded.size === 0) return results;
  const resultOf = new Map(sent.map((job, at) => [job, results[at]!]));
  const resultOfSuperseded = async (job: NewJobOutput): Promise<AddJobResult> => {
    const { error } = resultOf.get(last.get(nameOf(job))!)!;
    if (error == null) return { id: job.id, duplicate: true };
    // A job that was rejected for good replaces nothing.
    return error.retriable === true || MAY_BE_STORED.includes(error.name!) ? { error } : addOne(job);
  };
  return Promise.all(await work.map(jobs, async (job) => resultOf.get(job) ?? resultOfSuperseded(job)));
}

async function add(
  queue: Queue<JobData>,
  job: NewJobOutput,
  hasRecordId: boolean,
  { caller }: ApiCall,
): Promise<AddJobResult> {
  const { data } = job;
  const options = toAddOptions(job, hasRecordId ? RECORD_ID_HEADER : undefined);
  const added = await queue.add(data.length === 0 ? undefined : data, options);
  caller.connection?.addWritten(queue.name, data.length);
  return { duplicate: added.isDuplicate === true, id: added.id, replaced: added.hasReplaced === true };
}
