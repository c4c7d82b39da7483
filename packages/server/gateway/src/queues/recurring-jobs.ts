// QueueService.PutRecurringJob, DeleteRecurringJob and ListRecurringJobs.

import { allowAuthenticated, defineRequest, perEntry, type ApiCall } from '@tidemark/api';
import type { CronOptions } from '@tidemark/client';
import { cronPage } from '@tidemark/client/internal';
import type {
  DeleteRecurringJobRequestOutput,
  DeleteRecurringJobResponse,
  ListRecurringJobsRequestOutput,
  ListRecurringJobsResponse,
  NewJobOutput,
  PutRecurringJobRequestOutput,
  PutRecurringJobResponse,
} from '@tidemark/messages';
import { invalidRequest } from '../invalid-request.ts';
import { jobsBytes, toAddOptions } from './new-job.ts';
import { addWithin, defineQueueCall, PAGE_BYTES } from './queue-call.ts';
import type { QueueServiceContext } from './queue-gateway.ts';

const MAX_LISTED = 1_000;

export const putRecurringJob = defineRequest({
  name: 'PutRecurringJob',
  cost: perEntry,
  allow: allowAuthenticated,
  async handle(
    context: QueueServiceContext,
    { queue, name, cron, timeZone, job }: PutRecurringJobRequestOutput,
    call: ApiCall,
  ): Promise<PutRecurringJobResponse> {
    const options = { ...(job && toCronOptions(job)), timeZone: timeZone || undefined };
    const data = job?.data.length ? job.data : undefined;
    const bytes = jobsBytes(job === null ? [] : [job]);
    const next = await addWithin(context, call, { queue, bytes }, (opened) =>
      opened.cron(name, cron, data, options),
    );
    return { nextAtMs: next.getTime() };
  },
});

export const deleteRecurringJob = defineQueueCall(
  'DeleteRecurringJob',
  0,
  async (queue, { name }: DeleteRecurringJobRequestOutput): Promise<DeleteRecurringJobResponse> => ({
    found: await queue.removeCron(name),
  }),
);

export const listRecurringJobs = defineQueueCall(
  'ListRecurringJobs',
  PAGE_BYTES,
  async (queue, { after }: ListRecurringJobsRequestOutput): Promise<ListRecurringJobsResponse> => ({
    schedules: (await cronPage(queue, { after, limit: MAX_LISTED })).map(
      ({ name, expression, timeZone, nextAt }) => ({
        name,
        cron: expression,
        timeZone,
        nextAtMs: nextAt.getTime(),
      }),
    ),
  }),
);

function toCronOptions(job: NewJobOutput): CronOptions {
  const { id, revision, delay, debounce, at, ...options } = toAddOptions(job);
  if (job.retryId !== '' || (id ?? revision ?? delay ?? debounce ?? at) !== undefined)
    throw invalidRequest(
      'a recurring job cannot have id, retry_id, revision or a due time, because each run is a new job; remove them',
    );
  return options;
}
