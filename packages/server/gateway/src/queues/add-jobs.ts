// QueueService.AddJobs

import { fieldInRange, allowAuthenticated, defineRequest, type ApiCall } from '@tidemark/api';
import type { AddOptions, Queue } from '@tidemark/client';
import type { AddJobResult, AddJobsRequestOutput, AddJobsResponse, NewJobOutput } from '@tidemark/messages';
import { CALL_BYTES, expectedError, respondWithin } from './queue-call.ts';
import type { JobData } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';

/** The memory of a pending job or of a header, in addition to its bytes. */
const JOB_BYTES = 400;
const HEADER_BYTES = 100;

export const addJobs = defineRequest({
  name: 'AddJobs',
  allow: allowAuthenticated,
  recordBytes: requestBytes,
  handle(
    context: QueueServiceContext,
    request: AddJobsRequestOutput,
    call: ApiCall,
  ): Promise<AddJobsResponse> {
    const { queue, jobs, timeoutMs } = request;
    const { queueGateway } = context;
    const bytes = requestBytes(request);
    const failed = (thrown: unknown): AddJobResult => ({ error: expectedError(context, thrown) });
    return respondWithin(context, call, bytes, async () => {
      const sendTimeout = fieldInRange('timeout_ms', timeoutMs, 100, 120_000);
      const results = await queueGateway.call(call.caller, { queue, sendTimeout }, (opened) =>
        queueGateway.limitPending(queue, bytes, () =>
          Promise.all(jobs.map((job) => add(opened, job, call).catch(failed))),
        ),
      );
      return { error: results.find(({ error }) => error !== undefined)?.error ?? null, results };
    });
  },
});

export function addOptionsOf(job: NewJobOutput): AddOptions {
  const { id, key, priority, delayMs, deliverAtMs, headers, backoffDelaysMs } = job;
  return {
    id: id || undefined,
    key: key || undefined,
    priority,
    name: job.name || undefined,
    attempts: job.attempts,
    backoff: backoffDelaysMs.length > 0 ? backoffDelaysMs : job.backoffMs,
    jitter: job.jitter,
    timeout: job.timeoutMs || undefined,
    delay: delayMs,
    debounce: job.debounceMs,
    at: deliverAtMs === undefined ? undefined : new Date(deliverAtMs),
    headers: headers.map((header) => ({ key: header.key, value: header.value ?? null })),
  };
}

async function add(queue: Queue<JobData>, job: NewJobOutput, { caller }: ApiCall): Promise<AddJobResult> {
  const { data } = job;
  const added = await queue.add(data.length === 0 ? undefined : data, addOptionsOf(job));
  caller.connection?.addWritten(queue.name, data.length);
  return { duplicate: added.isDuplicate === true, id: added.id, replaced: added.hasReplaced === true };
}

function requestBytes({ jobs }: AddJobsRequestOutput): number {
  return jobsBytes(jobs);
}

/** The memory of a call that adds these jobs. */
export function jobsBytes(jobs: readonly NewJobOutput[]): number {
  let bytes = CALL_BYTES;
  for (const { data, id, key, name, backoffDelaysMs, headers } of jobs) {
    bytes += JOB_BYTES + data.length + id.length + key.length + name.length + 10 * backoffDelaysMs.length;
    for (const header of headers) bytes += HEADER_BYTES + header.key.length + (header.value?.length ?? 0);
  }
  return bytes;
}
