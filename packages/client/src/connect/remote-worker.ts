// A worker whose handler passes each job on to another process. The broker runs one for each stream of ProcessJobs.
import type { Offset, TidemarkError } from '@tidemark/core';
import { jobOptionsOf } from '@tidemark/record';
import { ConsumerRecord, deserializersOf } from '../consumer/consumer-record.ts';
import type { ResumedRecord } from '../queue/lock-takeover.ts';
import type { JobDemand } from '../queue/share-fetcher.ts';
import type { ShareRecord, SuspendOptions } from '../queue/share-record.ts';
import { jobRequestHeaders, jobRequestOf, type JobRequest } from '../queue/request-headers.ts';
import type { JobAttempt } from './job-attempt.ts';

type JobRecord = ConsumerRecord<string, Uint8Array>;

/** This is all that another broker needs to continue an attempt. */
export interface ResumableJob extends ResumedRecord {
  /** When the attempt has begun, in ms since the Unix epoch. */
  readonly startedAtMs: number;
  readonly timeoutMs: number;
  readonly request?: JobRequest | undefined;
}

export interface RemoteAttempt {
  readonly record: JobRecord;
  readonly writer: JobAttempt;
  readonly signal: AbortSignal;
}

export interface AttemptEnd {
  /** What has failed the attempt, if anything. */
  readonly thrown: unknown;
  /** Why the result or the failure was not stored. */
  readonly unstored: TidemarkError | undefined;
  /** The indexes of the writes that the commit has dropped because their IDs are taken. */
  readonly duplicateJobs: number[];
}

/** The other process. It starts each job that it gets, because it gets one only for a free slot. */
export interface RemoteWorker extends JobDemand {
  /** This member now holds the lock of a resumed job. The promise settles like that of the handler. */
  onResumed(job: ResumableJob, attempt: RemoteAttempt): Promise<unknown>;
  /** The attempt of a resumed job had ended already. */
  onNotResumed(job: ResumableJob): void;
  /** The result of a job waits for a limit of the cluster. It can be called again for the same job. */
  onBlocked(record: JobRecord): void;
  /** The handler of a job has ended, and its result is stored or has failed. */
  onHandled(record: JobRecord, end: AttemptEnd): void;
}

export interface RemoteOptions {
  readonly worker: RemoteWorker;
  /** See `RemoteMember` for this field and the next two. */
  readonly memberId: string;
  readonly onFenced: () => void;
  readonly resume?: { readonly formerMemberId: string; readonly jobs: readonly ResumableJob[] } | undefined;
}

/** Closing the client ends it. */
export interface RemoteProcessing {
  /** Must be called when the worker may be able to take more jobs. */
  slotsChanged(): void;
  /** Stops, and leaves the running jobs locked. Never rejects. */
  suspend(options: SuspendOptions): Promise<void>;
}

/** A handler rejects with it to give its job back without using an attempt. */
export class JobReleased extends Error {}

/** The client library writes shorter IDs. Other producers can write any header. */
const MAX_REQUESTER_ID = 64;

export function toResumableJob(
  { record, locked }: ShareRecord<string, Uint8Array>,
  startedAtMs: number,
  maxProcessingMs: number,
): ResumableJob {
  const { topic, partition, offset, headers } = record;
  const { topicId, deliveryCount, recordEpoch } = locked;
  const timeoutMs = jobOptionsOf(headers)?.timeoutMs ?? maxProcessingMs;
  const found = jobRequestOf(headers);
  const isRequest =
    found !== undefined &&
    Buffer.byteLength(found.requesterId) <= MAX_REQUESTER_ID &&
    Number.isSafeInteger(found.expiresAtMs) &&
    found.expiresAtMs >= 0;
  return {
    topic,
    topicId,
    partition,
    offset,
    deliveryCount,
    recordEpoch,
    startedAtMs,
    timeoutMs,
    request: isRequest ? found : undefined,
  };
}

/** The worker has the content of a resumed job, so its record needs only the headers that affect the result. */
export function toResumedRecord({ topic, partition, offset, recordEpoch, request }: ResumableJob): JobRecord {
  const headers = request === undefined ? [] : [...jobRequestHeaders(request)];
  const content = { headerCount: headers.length, headers: () => headers, key: () => null, value: () => null };
  return new ConsumerRecord(
    topic,
    partition,
    { offset: offset as Offset, timestampMs: -1, leaderEpoch: recordEpoch, ...content },
    deserializersOf({}),
  );
}
