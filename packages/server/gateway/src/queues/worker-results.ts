// Translates the result messages of a gRPC worker into what the client library expects from a job handler: a
// return value or a thrown error.

import { fieldInRange, callerError } from '@tidemark/api';
import {
  Postpone,
  RetryAfter,
  UnrecoverableError,
  type Tidemark,
  type TransactionBuffer,
} from '@tidemark/client';
import {
  CommitRejected,
  EncodedJson,
  JobReleased,
  type AttemptEnd,
  type RemoteAttempt,
} from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import {
  errorDetailFromThrown,
  type CompleteJobOutput,
  type ConfirmedResult,
  type JobReportOutput,
  type JobResultOutput,
} from '@tidemark/messages';
import { JOB_LIMITS } from '@tidemark/record';
import { invalidRequest } from '../invalid-request.ts';
import { jobsBytes, toAddOptions, toHeaders, totalBytes } from './new-job.ts';
import { AS_BYTES, type JobData } from './queue-client.ts';

export type JobOutcome = Pick<JobResultOutput, 'completed' | 'failed' | 'released'>;

export const RELEASED: JobOutcome = { released: { delayMs: 0 } };

const MAX_DELAY_MS = 7 * 24 * 60 * 60_000;
/** Small requests are views into the chunks that the transport reads, which have up to this size. */
const CHUNK_BYTES = 64 * 1024;

class JobFailed extends Error {}
class JobUnrecoverable extends UnrecoverableError {}

/** Throws INVALID_REQUEST unless the result has exactly one outcome with valid retry options. */
function checkOutcome({ completed, failed, released }: JobOutcome): void {
  if ([completed, failed, released].filter(Boolean).length !== 1)
    throw invalidRequest('a result needs exactly one outcome; set completed, failed or released');
  fieldInRange('delay_ms', (failed ?? released)?.delayMs ?? 0, 0, MAX_DELAY_MS);
  if (failed?.unrecoverable === true && failed.delayMs !== undefined)
    throw invalidRequest('both delay_ms and unrecoverable are set; set only one');
}

/**
 * Reports a worker's outcome the way a local job handler would: returns the value of a completed job, and
 * throws the matching error for a failed or released job. An invalid outcome fails the attempt.
 */
export function applyOutcome(tidemark: Tidemark, { writer }: RemoteAttempt, outcome: JobOutcome): unknown {
  checkOutcome(outcome);
  const { completed, failed, released } = outcome;
  if (released) throw released.delayMs === 0 ? new JobReleased() : new Postpone(released.delayMs);
  if (failed) {
    const { delayMs, stack, unrecoverable } = failed;
    const cause = failed.error || 'the worker has reported a failure without a reason';
    if (unrecoverable === true) throw Object.assign(new JobUnrecoverable(cause), { stack });
    throw Object.assign(delayMs === undefined ? new JobFailed(cause) : new RetryAfter(delayMs, { cause }), {
      stack,
    });
  }
  const { jobs, records, value } = completed!;
  try {
    if (jobs.length + records.length > 0) addFollowUps(tidemark, writer.transaction, completed!);
  } catch (error) {
    throw new CommitRejected(error);
  }
  return value.length === 0 ? undefined : new EncodedJson(value);
}

function addFollowUps(
  tidemark: Tidemark,
  transaction: TransactionBuffer,
  { jobs, records }: CompleteJobOutput,
): void {
  // Add the jobs before the records, so that a job's index in the transaction equals its index in
  // `CompleteJob.jobs`. The confirmation reports duplicates by that index.
  for (const { queue, job } of jobs) {
    if (job === null) throw invalidRequest('a follow-up job has only a queue; set its field `job`');
    if (job.debounceMs !== undefined)
      throw invalidRequest('a follow-up job cannot have debounce_ms; use AddJobs');
    if (job.retryId !== '')
      throw invalidRequest('a follow-up job is stored once without retry_id; remove it');
    const data = job.data.length === 0 ? undefined : job.data;
    void tidemark.queue<JobData>(queue, AS_BYTES).add(data, { ...toAddOptions(job), transaction });
  }
  for (const { topic, key, value, headers } of records) {
    const options = { key: key || undefined, headers: toHeaders(headers), transaction };
    void tidemark.topic<JobData>(topic, AS_BYTES).send(value, options);
  }
}

/**
 * Passes a worker's progress and log lines on to the running attempt. Throws INVALID_REQUEST for invalid
 * progress.
 */
export function applyReport({ writer }: RemoteAttempt, { progress, logs }: JobReportOutput): void {
  for (const line of logs) writer.log(line.length > JOB_LIMITS.logLineBytes ? cutLine(line) : line);
  if (progress.length > 0) writer.progress(new EncodedJson(new Uint8Array(progress)));
}

/** Copies the beginning of a line, because a slice would keep the whole string in memory. */
const cutLine = (line: string): string => Buffer.from(line.slice(0, JOB_LIMITS.logLineBytes)).toString();

/**
 * Returns a result or report that does not keep a large request in memory. Its bytes are views into that
 * request, but only their own size is charged.
 */
export const detached = <Part extends JobReportOutput | JobResultOutput>(part: Part): Part =>
  part.deliveryId.buffer.byteLength > CHUNK_BYTES ? (copied(part) as Part) : part;

function copied(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (Array.isArray(value)) return value.map(copied);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, copied(field)]));
}

export function toConfirmation({ thrown, unstored, duplicateJobs }: AttemptEnd): ConfirmedResult {
  if (duplicateJobs.length > 0) return { duplicateJobs };
  // Both errors mean that the worker no longer held the job's lock. The leader responds with INVALID_REQUEST
  // if the job is back to waiting for its first delivery.
  if (unstored?.error === 'INVALID_RECORD_STATE' || unstored?.error === 'INVALID_REQUEST')
    return { alreadyEnded: true };
  if (unstored !== undefined) return errorConfirmation(unstored);
  const isReported =
    thrown instanceof JobFailed || thrown instanceof RetryAfter || thrown instanceof JobUnrecoverable;
  if (thrown === undefined || isReported) return {};
  if (thrown instanceof CommitRejected) return errorConfirmation(thrown.cause);
  return errorConfirmation(thrown instanceof UnrecoverableError ? invalidRequest(thrown.message) : thrown);
}

const errorConfirmation = (cause: unknown): ConfirmedResult => ({
  error: errorDetailFromThrown(callerError(TidemarkError.wrap(cause))),
});

/** Estimates the memory that the content of a result holds until it is stored. */
export function outcomeBytes({ completed, failed }: JobOutcome): number {
  if (!completed) return failed ? failed.error.length + failed.stack.length : 0;
  const { value, jobs, records } = completed;
  let bytes =
    value.length + (jobs.length === 0 ? 0 : totalBytes(jobsBytes(jobs.flatMap(({ job }) => job ?? []))));
  for (const record of records) {
    bytes += 400 + record.key.length + (record.value?.length ?? 0);
    for (const header of record.headers) bytes += 100 + header.key.length + (header.value?.length ?? 0);
  }
  return bytes;
}

export const reportBytes = ({ progress, logs }: JobReportOutput): number =>
  logs.reduce((bytes, line) => bytes + 32 + line.length, 400 + progress.length);
