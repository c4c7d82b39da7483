// The calls of QueueService that count, find, cancel, run, list, resend and discard jobs. None of them
// creates a queue.

import { fieldInRange } from '@tidemark/api';
import type { Queue } from '@tidemark/client';
import { closeDeadJobs } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import type {
  CancelJobRequestOutput,
  CancelJobResponse,
  DiscardJobsRequestOutput,
  FindJobRequestOutput,
  FindJobResponse,
  GetJobCountsResponse,
  ListQueueJobsRequestOutput,
  ListQueueJobsResponse,
  ResendJobsRequestOutput,
  ResendJobsResponse,
  RunJobNowRequestOutput,
  RunJobNowResponse,
} from '@tidemark/messages';
import { parseMaxMessageBytes } from '../max-message-bytes.ts';
import { fitJob, fitJobs, jobInfoMessage, parseJobState, parseReference } from './job-messages.ts';
import { completedJobMessage, foundJobMessage } from './job-result-messages.ts';
import { defineQueueCall, PAGE_BYTES } from './queue-call.ts';
import type { JobData } from './queue-client.ts';

const MAX_JOBS = 1_000;

const CANCEL_OUTCOMES = {
  cancelled: 'CANCEL_OUTCOME_CANCELLED',
  finished: 'CANCEL_OUTCOME_FINISHED',
  'not-found': 'CANCEL_OUTCOME_NOT_FOUND',
} as const;

export const getJobCounts = defineQueueCall(
  'GetJobCounts',
  0,
  async (queue): Promise<GetJobCountsResponse> => {
    const { isUpperBound = false, ...counts } = await queue.counts();
    return { ...counts, upperBound: isUpperBound };
  },
);

export const findJob = defineQueueCall(
  'FindJob',
  PAGE_BYTES,
  async (queue, { id, maxMessageBytes }: FindJobRequestOutput): Promise<FindJobResponse> => {
    const maxBytes = parseMaxMessageBytes('max_message_bytes', maxMessageBytes);
    const job = await queue.find(id);
    return { job: job === undefined ? null : fitJob(foundJobMessage(job), maxBytes) };
  },
);

export const cancelJob = defineQueueCall(
  'CancelJob',
  0,
  async (queue, { id }: CancelJobRequestOutput): Promise<CancelJobResponse> => ({
    outcome: CANCEL_OUTCOMES[await queue.cancel(id)],
  }),
);

export const runJobNow = defineQueueCall(
  'RunJobNow',
  PAGE_BYTES,
  async (queue, { id }: RunJobNowRequestOutput): Promise<RunJobNowResponse> => ({
    found: await queue.runNow(id),
  }),
);

export const listQueueJobs = defineQueueCall(
  'ListQueueJobs',
  PAGE_BYTES,
  async (queue, request: ListQueueJobsRequestOutput): Promise<ListQueueJobsResponse> => {
    const { state, limit, after } = request;
    const maxBytes = parseMaxMessageBytes('max_message_bytes', request.maxMessageBytes);
    const listed = parseJobState(state);
    const page = { limit: fieldInRange('limit', limit, 1, MAX_JOBS), maxBytes: PAGE_BYTES };
    if (listed === 'completed') {
      const completed = await queue.list(listed, {
        ...page,
        after: after === '' ? undefined : { position: after },
      });
      return { jobs: fitJobs(completed.map(completedJobMessage), maxBytes) };
    }
    const jobs = await queue.list(listed, {
      ...page,
      after: after === '' ? undefined : parseReference(after),
    });
    return { jobs: fitJobs(jobs.map(jobInfoMessage), maxBytes) };
  },
);

export const resendJobs = defineQueueCall(
  'ResendJobs',
  PAGE_BYTES,
  (queue, request: ResendJobsRequestOutput) => close(queue, 'resend', request),
);

export const discardJobs = defineQueueCall(
  'DiscardJobs',
  PAGE_BYTES,
  (queue, request: DiscardJobsRequestOutput) => close(queue, 'discard', request),
);

async function close(
  queue: Queue<JobData>,
  action: 'discard' | 'resend',
  { references, all }: ResendJobsRequestOutput,
): Promise<ResendJobsResponse> {
  if (all ? references.length > 0 : references.length === 0 || references.length > MAX_JOBS) {
    const text = `the request has ${references.length} references, and \`all\` is ${all}; set either 1 to ${MAX_JOBS} references or \`all\``;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  const closing = all
    ? queue[`${action}All`]()
    : closeDeadJobs(queue, action, references.map(parseReference));
  return { count: await closing };
}
