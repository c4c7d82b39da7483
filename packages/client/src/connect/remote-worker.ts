// A worker whose handler passes each job on to another process. The broker runs one for each stream of
// ProcessJobs.
import type { Offset, TidemarkError } from '@tidemark/core';
import { jobOptionsOf } from '@tidemark/record';
import { ConsumerRecord, deserializersOf } from '../consumer/consumer-record.ts';
import type { ResumedRecord } from '../queue/lock-takeover.ts';
import type { JobDemand } from '../queue/share-fetcher.ts';
import type { ShareRecord, SuspendOptions } from '../queue/share-record.ts';
import { jobRequestHeaders, jobRequestOf, type JobRequest } from '../queue/request-headers.ts';
import type { JobAttempt } from './job-attempt.ts';

type JobRecord = ConsumerRecord<string, Uint8Array>;

type LockedJob = ShareRecord<string, Uint8Array>;

/** The part of a locked job that describes its attempt. A test can make one up. */
export interface JobDelivery extends Pick<LockedJob, 'deliveryCount' | 'record' | 'signal'> {
  readonly locked: Pick<LockedJob['locked'], 'deliveryCount' | 'deliveryLimit' | 'recordEpoch' | 'topicId'>;
}

/** Everything that another broker needs to take over a running attempt after the worker reconnects. */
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
  /** The error that failed the attempt, or undefined. */
  readonly thrown: unknown;
  /** The reason why the broker did not store the attempt's outcome, or undefined if it was stored. */
  readonly unstored: TidemarkError | undefined;
  /** The indexes of the writes that the commit has dropped because their IDs are taken. */
  readonly duplicateJobs: number[];
}

/**
 * Represents the process that runs the jobs. It receives a job only when it has a free slot, so it starts
 * every job at once.
 */
export interface RemoteWorker extends JobDemand {
  /**
   * Called when this member has taken over the lock of a job that the worker is still running. The returned
   * promise takes the place of the handler's result.
   */
  onResumed(job: ResumableJob, attempt: RemoteAttempt): Promise<unknown>;
  /** Called for a job that cannot be resumed because its attempt has already ended. */
  onNotResumed(job: ResumableJob): void;
  /**
   * Called when a job's result cannot be stored yet because the cluster is at a limit. One job can cause
   * several calls.
   */
  onBlocked(record: JobRecord): void;
  /** Called when an attempt is over and storing its outcome has succeeded or failed. */
  onHandled(record: JobRecord, end: AttemptEnd): void;
}

export interface RemoteOptions {
  readonly worker: RemoteWorker;
  /** Translates an error of this library into the worker's terms, before it is stored with a job. */
  readonly reword: (text: string) => string;
  /**
   * The fixed ID with which the worker joins the share group. `RemoteMember` also explains the fields
   * that follow.
   */
  readonly memberId: string;
  readonly holdsJobs: boolean;
  readonly onFenced: () => void;
  readonly resume?:
    | {
        readonly formerMemberId: string;
        readonly jobs: readonly ResumableJob[];
        readonly onTakenOver: () => void;
      }
    | undefined;
}

/** Controls a running remote worker. It has no `close`, because it ends when its client is closed. */
export interface RemoteProcessing {
  /** Must be called when the worker may be able to take more jobs. */
  slotsChanged(): void;
  /**
   * Stops the worker but leaves its running jobs locked, so that it can resume them on another stream. Never
   * rejects.
   */
  suspend(options: SuspendOptions): Promise<void>;
}

/** A handler throws this error to return its job to the queue without using an attempt. */
export class JobReleased extends Error {}

/**
 * The longest requester ID, in bytes, that a `ResumableJob` keeps. This library writes shorter IDs, but other
 * producers can put anything into the header.
 */
const MAX_REQUESTER_ID = 64;

export function toResumableJob(
  { record, locked }: JobDelivery,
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

/**
 * Builds a placeholder record for a resumed job. The remote worker already has the job's data, so the record
 * needs only the headers that affect how its result is handled.
 */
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
