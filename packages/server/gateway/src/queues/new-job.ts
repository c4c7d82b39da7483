// Converts a job of a request into the options of the client library, and estimates its memory.

import { fieldInRange } from '@tidemark/api';
import type { MemoryBytes } from '@tidemark/async';
import type { AddOptions } from '@tidemark/client';
import { ownHeaders } from '@tidemark/client/internal';
import { encodeUtf8 } from '@tidemark/core';
import type { HeaderOutput, NewJobOutput } from '@tidemark/messages';
import {
  MAX_DELAY_MS,
  MAX_JOB_ATTEMPTS,
  MAX_JOB_DURATION_MS,
  validateJobId,
  type RecordHeader,
} from '@tidemark/record';
import { invalidRequest } from '../invalid-request.ts';

/** Estimated memory overhead of each pending job and of each header, on top of their content. */
const JOB_BYTES = 400;
const HEADER_BYTES = 100;
/** The latest time that a `Date` can hold. */
const MAX_DATE_MS = 8.64e15;

/**
 * Converts a job of a request into the options of `Queue.add`. Throws INVALID_REQUEST for input that the
 * conversion would silently drop, and for invalid times, whose options have other names. The client library
 * validates everything else. If `retryHeader` is given, the job gets its retry ID in that header.
 */
export function toAddOptions(job: NewJobOutput, retryHeader?: string): AddOptions {
  const { id, key, priority, delayMs, deliverAtMs, backoffDelaysMs } = job;
  checkTimes(job);
  return {
    id: id || undefined,
    revision: job.revision || undefined,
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
    headers: headersWithRetryId(job, retryHeader),
  };
}

function headersWithRetryId({ retryId, headers: given }: NewJobOutput, key?: string): AddOptions['headers'] {
  const headers = toHeaders(given);
  if (retryId === '') return headers;
  const reason = validateJobId(retryId);
  if (reason !== undefined) throw invalidRequest(`retry_id ${reason}`);
  return key === undefined ? headers : [...(headers ?? []), { key, value: encodeUtf8(retryId) }];
}

function checkTimes(job: NewJobOutput): void {
  const { backoffMs, backoffDelaysMs, debounceMs } = job;
  if (backoffMs !== undefined && backoffDelaysMs.length > 0)
    throw invalidRequest('both backoff_ms and backoff_delays_ms are set; set only one');
  if (backoffDelaysMs.length > MAX_JOB_ATTEMPTS)
    throw invalidRequest(
      `backoff_delays_ms has ${backoffDelaysMs.length} delays; use up to ${MAX_JOB_ATTEMPTS}`,
    );
  if (debounceMs !== undefined && (job.id === '' || job.revision !== 0))
    throw invalidRequest('debounce_ms needs the id of the job to replace, and no revision');
  fieldInRange('delay_ms', job.delayMs ?? 0, 0, MAX_DELAY_MS);
  fieldInRange('debounce_ms', debounceMs ?? 0, 0, MAX_DELAY_MS);
  fieldInRange('deliver_at_ms', job.deliverAtMs ?? 0, 0, MAX_DATE_MS);
  fieldInRange('timeout_ms', job.timeoutMs, 0, MAX_JOB_DURATION_MS);
  fieldInRange('backoff_ms', backoffMs ?? 0, 0, MAX_JOB_DURATION_MS);
  for (const ms of backoffDelaysMs) fieldInRange('an entry of backoff_delays_ms', ms, 0, MAX_JOB_DURATION_MS);
}

/**
 * Converts the headers of a request for the client library. Throws INVALID_REQUEST for a reserved header,
 * which the library would silently drop.
 */
export function toHeaders(given: readonly HeaderOutput[]): readonly RecordHeader[] | undefined {
  if (given.length === 0) return undefined;
  const headers = given.map(({ key, value }) => ({ key, value: value ?? null }));
  const kept = ownHeaders(headers);
  const dropped = headers.find(({ key }, at) => key !== kept[at]?.key);
  if (dropped === undefined) return headers;
  throw invalidRequest(
    `the header ${dropped.key.slice(0, 100)} is reserved for the ID, the options or the caller of a job; remove it`,
  );
}

/** Returns the memory that these jobs take until they are stored, besides the request. */
export function jobsBytes(jobs: readonly NewJobOutput[]): MemoryBytes {
  let heapBytes = 0;
  let bufferBytes = 0;
  for (const { data, id, retryId, key, name, backoffDelaysMs, headers } of jobs) {
    heapBytes += JOB_BYTES + headers.length * HEADER_BYTES;
    bufferBytes +=
      data.length + id.length + retryId.length + key.length + name.length + 10 * backoffDelaysMs.length;
    for (const header of headers) bufferBytes += header.key.length + (header.value?.length ?? 0);
  }
  return { heapBytes, bufferBytes };
}

export const totalBytes = ({ heapBytes, bufferBytes }: MemoryBytes): number => heapBytes + bufferBytes;
