// Converts jobs between the client library and the messages of QueueService.

import type { FoundJob, JobInfo, QueueJob } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import type {
  DeliveredJob,
  Header,
  JobInfo as JobInfoMessage,
  QueueJobStateOutput,
} from '@tidemark/messages';
import { jobOptionsOf } from '@tidemark/record';
import { maxEncodedBytes } from '../max-message-bytes.ts';
import type { JobData } from './queue-client.ts';

type JobState = FoundJob['state'];
type JobReference = {
  readonly record: Pick<JobInfo['record'], 'leaderEpoch' | 'offset' | 'partition' | 'topic' | 'topicId'>;
};

export const STATES = {
  'waiting-children': 'QUEUE_JOB_STATE_WAITING_CHILDREN',
  waiting: 'QUEUE_JOB_STATE_WAITING',
  delayed: 'QUEUE_JOB_STATE_DELAYED',
  active: 'QUEUE_JOB_STATE_ACTIVE',
  retrying: 'QUEUE_JOB_STATE_RETRYING',
  dead: 'QUEUE_JOB_STATE_DEAD',
  completed: 'QUEUE_JOB_STATE_COMPLETED',
  cancelled: 'QUEUE_JOB_STATE_CANCELLED',
} as const satisfies Record<JobState, QueueJobStateOutput>;

const REFERENCE = /^([\w.-]{1,249}):([\w-]{1,36}):(\d{1,9}):(\d{1,15}):(-1|\d{1,10})$/;

/**
 * Converts the state in a list request to the client library's name. Throws INVALID_REQUEST if the state is
 * unspecified or cancelled, because neither can be listed.
 */
export function parseJobState(state: QueueJobStateOutput): Exclude<JobState, 'cancelled'> {
  const found = (Object.keys(STATES) as JobState[]).find((each) => STATES[each] === state);
  if (found !== undefined && found !== 'cancelled') return found;
  throw new TidemarkError('INVALID_REQUEST', `state is ${state}; use for example QUEUE_JOB_STATE_DEAD`);
}

/**
 * Parses a job reference of the form `topic:topicId:partition:offset:leaderEpoch`. Throws INVALID_REQUEST if
 * it is malformed.
 */
export function parseReference(reference: string): JobReference {
  const [, topic, topicId = '', partition, offset, leaderEpoch] = REFERENCE.exec(reference) ?? [];
  if (topic !== undefined && Number(leaderEpoch) < 2 ** 31)
    return {
      record: {
        topic,
        topicId,
        partition: Number(partition),
        offset: Number(offset),
        leaderEpoch: Number(leaderEpoch),
      },
    };
  const text = `${JSON.stringify(reference.slice(0, 100))} is not a reference; use the field \`reference\` of a job from FindJob or ListQueueJobs`;
  throw new TidemarkError('INVALID_REQUEST', text);
}

export function jobInfoMessage(job: FoundJob<JobData> | JobInfo<JobData>): JobInfoMessage {
  const { data, id, key = '', attempts, topic, lastError = '', ageMs, dueAt, record } = job;
  return {
    reference: [record.topic, record.topicId, record.partition, record.offset, record.leaderEpoch].join(':'),
    state: STATES[job.state],
    ...(data && { data }),
    id,
    key,
    name: job.name ?? '',
    revision: job.revision,
    attempts,
    headers: headerMessages(record.headers),
    topic,
    lastError,
    blockedBy: job.blockedBy ?? '',
    ageMs,
    ...(dueAt && { dueAtMs: dueAt.getTime() }),
    ...(job.parent && { parent: job.parent }),
  };
}

/** Leaves out the content of a job that does not fit into a message of `maxBytes`. */
export function fitJob(job: JobInfoMessage, maxBytes: number): JobInfoMessage {
  const omittedBytes = maxEncodedBytes(job);
  if (omittedBytes <= maxBytes) return job;
  const withoutRecord = { ...job, omittedBytes, data: new Uint8Array(), key: '', headers: [] };
  if (maxEncodedBytes(withoutRecord) <= maxBytes) return withoutRecord;
  return { ...withoutRecord, result: new Uint8Array(), failures: [], logs: [], children: null };
}

/** Returns the first jobs that fit into a message of `maxBytes` together. */
export function fitJobs(jobs: readonly JobInfoMessage[], maxBytes: number): JobInfoMessage[] {
  let bytes = 0;
  return jobs
    .map((job) => fitJob(job, maxBytes))
    .filter((job) => (bytes += maxEncodedBytes(job)) <= maxBytes);
}

export function deliveredJobMessage(deliveryId: Uint8Array, job: QueueJob<JobData>): DeliveredJob {
  const { data, id, key = '', attempt, topic, record } = job;
  return {
    deliveryId,
    ...(data && { data }),
    id,
    key,
    name: job.name ?? '',
    revision: job.revision,
    attempt,
    lastAttempt: job.isLastAttempt,
    timeoutMs: jobOptionsOf(record.headers)?.timeoutMs ?? 0,
    headers: headerMessages(record.headers),
    topic,
  };
}

const headerMessages = (headers: JobInfo['record']['headers']): Header[] =>
  headers.map(({ key, value }) => ({ key, ...(value && { value }) }));
