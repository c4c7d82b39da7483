// The short paths for adding a job, for awaiting its result, and for following the events of jobs.

import { TidemarkError } from '@tidemark/core';
import { queueService } from '@tidemark/grpc';
import type { NewJob, QueueJobEventOutput } from '@tidemark/messages';
import { invalidRequest, quoted, type Reply } from '../errors.ts';
import { END_ID, idOf } from '../event-stream.ts';
import type { HandlerCalls } from '../handler-calls.ts';
import { jsonReply, plainBody, type Plan } from '../plan.ts';
import { endedJobJson, jobEventJson, jobJson } from './json-forms.ts';
import { duration, flag, integer, requireAtMostOne, text, time } from './parameters.ts';
import { headerName, headerParameters, idInHeader, storedHeaders } from './request-headers.ts';
import { eventsPlan, resumeParameters } from './resuming.ts';
import { defineRoute, type RouteRequest } from './route.ts';

const { AddJobs, FindJob, WaitForJob, WatchJobs } = queueService;
/** The states and the types of events that end a job. */
const FINAL = /_(COMPLETED|DEAD|CANCELLED)$/;

export const addJob = defineRoute({
  name: 'addJob',
  method: 'POST',
  path: '/v1/queues/{queue}/jobs',
  kind: 'write',
  rpc: AddJobs.path,
  doc: 'Adds one job, whose data is the body. It creates a missing queue.',
  parameters: {
    id: text(
      'The job is dropped if the queue has an unfinished job with this ID, or one that was added within its deduplication window.',
    ),
    id_header: headerName(
      'The header of this request that has the `id`, for a webhook whose URL is fixed. A request without it is rejected.',
    ),
    key: text('Jobs with the same key run one after the other.'),
    name: text('The kind of job, for workers and operators.'),
    priority: integer(0, 9, 'Jobs with higher priorities run first. The default is 4.'),
    delay: duration('366d', 'The job is due after this time.'),
    at: time('The job is due at this time.'),
    debounce: duration(
      '366d',
      'The job is due after this time, and replaces a waiting job with the same ID.',
    ),
    attempts: integer(1, 100, "The job is dead after this many attempts. The default is the queue's option."),
    backoff: duration(
      '7d',
      "The wait after the first failure, which doubles with each further one. The default is the queue's option.",
    ),
    timeout: duration('7d', "An attempt fails after this time. The default is the worker's limit."),
    ...headerParameters,
  },
  plan({ names: [queue = ''], query, headers, maxRequestBytes }) {
    const { id_header: idHeader, key = '', name = '', timeout: timeoutMs = 0 } = query;
    requireAtMostOne(query, 'id', 'id_header');
    requireAtMostOne(query, 'delay', 'at', 'debounce');
    const id = idHeader === undefined ? (query.id ?? '') : idInHeader(headers, idHeader);
    if (id === undefined)
      throw invalidRequest(
        `the request lacks the header ${quoted(idHeader!)}, which id_header names; send it`,
      );
    const job: NewJob = { id, key, name, timeoutMs, retryId: idInHeader(headers, 'idempotency-key') ?? '' };
    job.headers = storedHeaders(query, headers);
    if (query.priority !== undefined) job.priority = query.priority;
    if (query.delay !== undefined) job.delayMs = query.delay;
    if (query.at !== undefined) job.deliverAtMs = query.at;
    if (query.debounce !== undefined) job.debounceMs = query.debounce;
    if (query.attempts !== undefined) job.attempts = query.attempts;
    if (query.backoff !== undefined) job.backoffMs = query.backoff;
    return {
      rpc: AddJobs.path,
      body: plainBody(maxRequestBytes),
      async run(calls, body) {
        job.data = body;
        // Without `retry_age_ms`, a call fails as a whole if its only job fails.
        const added = (await calls.unary(AddJobs, { queue, jobs: [job] })).results[0]!;
        const location = `/v1/queues/${encodeURIComponent(queue)}/jobs/${encodeURIComponent(added.id)}`;
        const json = JSON.stringify({ id: added.id, duplicate: added.duplicate, replaced: added.replaced });
        return jsonReply(json, 200, { location });
      },
    };
  },
});

export const getJob = defineRoute({
  name: 'getJob',
  method: 'GET',
  path: '/v1/queues/{queue}/jobs/{id}',
  kind: 'read',
  doc: 'Returns a job with its state, progress and result.',
  parameters: {
    wait: duration(
      '5m',
      'Waits up to this long until the job is completed, dead or cancelled. If it is not, the status is 202.',
    ),
  },
  plan: ({ names: [queue = '', id = ''], query: { wait: waitMs } }) => ({
    rpc: (waitMs ? WaitForJob : FindJob).path,
    waitMs,
    run: (calls) => findJob(calls, { queue, id }, waitMs),
  }),
});

async function findJob(
  calls: HandlerCalls,
  request: { readonly queue: string; readonly id: string },
  waitMs: number | undefined,
): Promise<Reply> {
  let ended: QueueJobEventOutput | null | undefined;
  if (waitMs) {
    await calls.stream(
      WaitForJob,
      request,
      (message, written) => {
        ended ??= message.ended;
        queueMicrotask(written);
      },
      waitMs,
    );
  }
  const { job } = await calls.unary(FindJob, request);
  const isFinal = job !== null && FINAL.test(job.state);
  if (ended && !isFinal) return jsonReply(endedJobJson(ended));
  if (job !== null) return jsonReply(jobJson(job), isFinal || waitMs === undefined ? 200 : 202);
  throw new TidemarkError(
    'RESOURCE_NOT_FOUND',
    `queue ${request.queue} has no job ${quoted(request.id)}; check the ID, and for how long the queue keeps finished jobs`,
  );
}

function planWatch(input: RouteRequest<typeof resumeParameters>, awaitsJob = false): Plan {
  const [queue = '', id = ''] = input.names;
  return eventsPlan(
    WatchJobs.path,
    input,
    (calls, resumeToken, events) =>
      calls.stream(WatchJobs, { queue, id, resumeToken }, ({ kind, event, resumeToken: token }, written) => {
        // A watch that resumed after the last event of its job would wait for ever.
        const isLast = id !== '' && event && FINAL.test(event.type) && !event.hasSuccessor;
        if (event) events.send({ id: isLast ? END_ID : idOf(token), json: jobEventJson(event) }, written);
        else if (kind === 'heartbeat') events.heartbeat(written);
        else events.send({ name: kind, id: idOf(token), json: '{}' }, written);
      }),
    awaitsJob,
  );
}

export const watchJob = defineRoute({
  name: 'watchJob',
  method: 'GET',
  path: '/v1/queues/{queue}/jobs/{id}/events',
  kind: 'events',
  doc: 'Sends the events of one job as server-sent events, from its first to its final one.',
  parameters: {
    ...resumeParameters,
    follow: flag(
      'If the job does not exist yet, tells an EventSource to try again, instead of responding with 404.',
    ),
  },
  plan: (input) => planWatch(input, input.query.follow),
});

export const watchQueue = defineRoute({
  name: 'watchQueue',
  method: 'GET',
  path: '/v1/queues/{queue}/events',
  kind: 'events',
  doc: 'Sends the events of all jobs of a queue as server-sent events, from now on.',
  parameters: resumeParameters,
  plan: (input) => planWatch(input),
});
