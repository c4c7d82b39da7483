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
import type { Queue } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import {
  errorDetailFromThrown,
  type AddJobResult,
  type AddJobsRequestOutput,
  type AddJobsResponse,
  type NewJobOutput,
} from '@tidemark/messages';
import { invalidRequest } from '../invalid-request.ts';
import { jobsBytes, toAddOptions } from './new-job.ts';
import { addWithin } from './queue-call.ts';
import type { JobData } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';

export const addJobs = defineRequest({
  name: 'AddJobs',
  // The handler charges the jobs itself. This pays for the call's way through the queue client.
  cost: () => 3 * HANDLER_BYTES,
  allow: allowAuthenticated,
  async handle(
    context: QueueServiceContext,
    { queue, jobs }: AddJobsRequestOutput,
    call: ApiCall,
  ): Promise<AddJobsResponse> {
    if (jobs.length === 0) throw invalidRequest('the request has no jobs; send at least one');
    const errors: TidemarkError[] = [];
    const failed = (thrown: unknown): AddJobResult => {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      errors.push(context.queueGateway.isClosed ? shuttingDownError() : callerError(thrown));
      return { error: errorDetailFromThrown(errors.at(-1)!) };
    };
    const work = longWork(context, call.caller);
    const results = await addWithin(context, call, { queue, bytes: jobsBytes(jobs) }, async (opened) =>
      Promise.all(await work.map(jobs, (job) => add(opened, job, call).catch(failed))),
    );
    // If every job failed, the whole call fails. Prefer an error that means "outcome unknown", because any
    // other status would promise the caller that no job was stored.
    if (errors.length === jobs.length) throw errors.find(mayBeStored) ?? errors[0]!;
    return { results };
  },
});

const mayBeStored = ({ error }: TidemarkError): boolean =>
  error === 'REQUEST_TIMED_OUT' ||
  error === 'NETWORK_EXCEPTION' ||
  error === 'NOT_ENOUGH_REPLICAS_AFTER_APPEND';

async function add(queue: Queue<JobData>, job: NewJobOutput, { caller }: ApiCall): Promise<AddJobResult> {
  const { data } = job;
  const added = await queue.add(data.length === 0 ? undefined : data, toAddOptions(job));
  caller.connection?.addWritten(queue.name, data.length);
  // A repeated retry ID gets the result of its first attempt.
  const duplicate = job.id !== '' && added.isDuplicate === true;
  return { duplicate, id: added.id, replaced: added.hasReplaced === true };
}
