// Converts results and events from the client library to the messages of QueueService. Results and progress
// stay the bytes that the worker has sent.

import type { CompletedJob, FoundJob, JobEvent, JobFailure } from '@tidemark/client';
import type { JobFailure as FailureMessage, JobInfo, QueueJobEvent } from '@tidemark/messages';
import { jobInfoMessage, STATES } from './job-messages.ts';
import type { JobData } from './queue-client.ts';

const TYPES = {
  completed: 'QUEUE_JOB_EVENT_TYPE_COMPLETED',
  failed: 'QUEUE_JOB_EVENT_TYPE_FAILED',
  progress: 'QUEUE_JOB_EVENT_TYPE_PROGRESS',
  log: 'QUEUE_JOB_EVENT_TYPE_LOG',
  dead: 'QUEUE_JOB_EVENT_TYPE_DEAD',
  cancelled: 'QUEUE_JOB_EVENT_TYPE_CANCELLED',
} as const;

const jsonBytes = (json: unknown): Uint8Array => (json instanceof Uint8Array ? json : new Uint8Array());

const timestampFields = (job: Pick<FoundJob, 'addedAt' | 'finishedAt' | 'startedAt'>) => ({
  ...(job.addedAt && { addedAtMs: job.addedAt.getTime() }),
  ...(job.startedAt && { startedAtMs: job.startedAt.getTime() }),
  ...(job.finishedAt && { finishedAtMs: job.finishedAt.getTime() }),
});

const failureMessage = ({ attempt, error, stack = '', worker, at, retryAt }: JobFailure): FailureMessage => ({
  attempt,
  error,
  stack,
  worker,
  failedAtMs: at.getTime(),
  ...(retryAt && { retryAtMs: retryAt.getTime() }),
});

const childrenMessage = ({ total, ended, waitingFor }: NonNullable<FoundJob['children']>) => ({
  total,
  ended,
  waitingFor: waitingFor.map(({ queue, id, state, lastError = '', progress }) => ({
    queue,
    id,
    lastError,
    progress: jsonBytes(progress),
    ...(state && { state: STATES[state] }),
  })),
});

export const foundJobMessage = (job: FoundJob<JobData>): JobInfo => ({
  ...jobInfoMessage(job),
  ...timestampFields(job),
  result: jsonBytes(job.result),
  progress: jsonBytes(job.progress),
  failures: job.failures.map(failureMessage),
  logs: job.logs.map(({ line }) => line),
  ...(job.children && { children: childrenMessage(job.children) }),
});

export const completedJobMessage = (job: CompletedJob): JobInfo => ({
  reference: job.position,
  state: 'QUEUE_JOB_STATE_COMPLETED',
  id: job.id,
  name: job.name ?? '',
  attempts: job.attempts,
  result: jsonBytes(job.result),
  ...timestampFields(job),
});

export function eventMessage(event: Exclude<JobEvent, { type: 'gap' }>): QueueJobEvent {
  const { id, name = '', attempt, at } = event;
  const common = { type: TYPES[event.type], id, name, attempt, timeMs: at.getTime() };
  switch (event.type) {
    case 'completed':
      return { ...common, result: jsonBytes(event.result), hasSuccessor: event.hasSuccessor === true };
    case 'failed':
      return { ...common, failure: failureMessage(event) };
    case 'progress':
      return { ...common, progress: jsonBytes(event.progress) };
    case 'log':
      return { ...common, line: event.line };
    case 'dead':
      return { ...common, reason: event.reason, error: event.error };
    case 'cancelled':
      return { ...common, reason: event.reason };
  }
}
