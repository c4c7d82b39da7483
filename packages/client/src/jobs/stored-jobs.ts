// Converts the records that brokers list (unfinished, scheduled or dead letters) to `StoredJob` objects.
import { decodeUtf8, localName } from '@tidemark/core';
import type { JobState as WireState, ListedJobOutput } from '@tidemark/messages';
import {
  HELD_DUE_MS,
  jobIdOf,
  parentLinkOf,
  jobNameOf,
  jobRevision,
  readDeadLetterHeaders,
  routingKeyOf,
} from '@tidemark/record';
import { jobTopic, type JobQueue } from './job-topic.ts';
import type { JobLocation, JobRecord, JobState, StoredJob, StoredJobState } from './job-types.ts';

type Partition = Omit<JobLocation, 'offset'> & JobQueue;
type Content = {
  readonly key?: Uint8Array | null | undefined;
  readonly value?: Uint8Array | null | undefined;
  readonly headers: readonly { readonly key: string; readonly value?: Uint8Array | null | undefined }[];
};
type Listed = Content & {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly timestampMs: number;
};

export const WIRE_JOB_STATES = {
  waiting: 'JOB_STATE_WAITING',
  delayed: 'JOB_STATE_POSTPONED',
  active: 'JOB_STATE_ACTIVE',
  retrying: 'JOB_STATE_RETRYING',
  dead: 'JOB_STATE_DEAD',
} as const satisfies Record<JobState, WireState>;

/** Matches the prefix that brokers put before the worker's error text in the message of a dead letter. */
const CAUSE = /^(?:A consumer has rejected the record|The record was delivered \d+ times without success): /;

/** Converts a listed job, whose worker is known only by its member ID. */
export function toUnfinishedJob(partition: Partition, job: ListedJobOutput, nowMs: number): StoredJob {
  const { deliveryCount, memberId, remainingMs, lastError } = job;
  const states = Object.keys(WIRE_JOB_STATES) as (keyof typeof WIRE_JOB_STATES)[];
  return {
    ...storedJob(
      states.find((state) => WIRE_JOB_STATES[state] === job.state)!,
      partition,
      job.record!,
      nowMs,
    ),
    ...(job.state === WIRE_JOB_STATES.delayed && { isPostponed: true }),
    attempts: deliveryCount,
    worker: memberId === '' ? undefined : { memberId, clientId: undefined, host: undefined },
    lastError: lastError || undefined,
    ...(job.blockedBy !== '' && { blockedBy: job.blockedBy }),
    dueAt: remainingMs === undefined ? undefined : new Date(nowMs + remainingMs),
  };
}

export function toDelayedJob(
  location: JobLocation & Pick<JobRecord, 'leaderEpoch'>,
  content: Content,
  dueMs: number,
): StoredJob {
  const record = {
    ...content,
    offset: location.offset,
    leaderEpoch: location.leaderEpoch,
    timestampMs: dueMs,
  };
  const partition = { ...location, groupId: location.topic, namespace: undefined };
  if (dueMs === HELD_DUE_MS) return storedJob('waiting-children', partition, record, dueMs);
  return {
    ...storedJob('delayed', partition, record, dueMs),
    dueAt: new Date(dueMs),
  };
}

export function toDeadJob(partition: Partition, letter: Listed, nowMs: number): StoredJob {
  const job = storedJob('dead', partition, letter, nowMs);
  const origin = readDeadLetterHeaders(job.record.headers);
  const { topic, deliveryCount, message } = origin;
  return {
    ...job,
    id: jobIdOf(job.record.headers, origin),
    topic: jobTopic(partition, localName(partition.namespace, topic) ?? topic, job.record.headers),
    attempts: deliveryCount || 0,
    lastError: message.replace(CAUSE, '') || undefined,
  };
}

/** Estimates the memory that a job takes, in bytes. */
export const sizeOfJob = ({ record: { key, value, headers } }: StoredJob): number =>
  headers.reduce(
    (sum, header) => sum + 32 + header.key.length + (header.value?.length ?? 0),
    256 + (key?.length ?? 0) + (value?.length ?? 0),
  );

export function storedJob(
  state: StoredJobState,
  { topic, topicId, partition, ...queue }: Partition,
  listed: Listed,
  nowMs: number,
): StoredJob {
  const { offset, leaderEpoch, timestampMs, key = null, value = null } = listed;
  const headers = listed.headers.map((header) => ({ key: header.key, value: header.value ?? null }));
  const record: JobRecord = { topic, topicId, partition, offset, leaderEpoch, key, value, headers };
  const link = parentLinkOf(headers);
  return {
    ...(link && { parent: { queue: link.queue, id: link.id } }),
    id: jobIdOf(headers, record),
    revision: jobRevision(headers),
    name: jobNameOf(headers),
    state,
    key: key === null ? undefined : decodeUtf8(key),
    topic: jobTopic(queue, topic, headers),
    routingKey: routingKeyOf(headers),
    attempts: 0,
    worker: undefined,
    lastError: undefined,
    ageMs: timestampMs < 0 ? 0 : Math.max(0, nowMs - timestampMs),
    dueAt: undefined,
    record,
  };
}
