// The headers that identify a job of a queue. Their values are text, because every client can write that.

import { ANONYMOUS } from '@tidemark/config';
import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import { jobRevision } from './job-options.ts';
import type { RecordHeader } from './record-header.ts';

/**
 * Header with the job ID. A broker drops a record whose ID is already in use in its topic. If the header is
 * repeated, the last value counts.
 */
export const JOB_ID_HEADER = 'tidemark.job.id';
/**
 * Header with the principal that added a job with an ID. The broker overwrites a value that the client has
 * sent, and adds the header unless the client is anonymous.
 */
export const JOB_OWNER_HEADER = 'tidemark.job.owner';
/**
 * A record with this header, whatever the value, is not dropped if its job ID is in use. The record replaces
 * the earlier job in its partition, unless that job is active or finished.
 */
export const JOB_REPLACE_HEADER = 'tidemark.job.replace';
/** The bound topic from which a job has come, if a resend has copied it to the topic of its queue. */
export const JOB_TOPIC_HEADER = 'tidemark.job.topic';

/** Maximum length of a job ID, in bytes of UTF-8. */
export const MAX_JOB_ID_BYTES = 256;

export interface JobHeaders {
  readonly id: string;
  readonly revision: number;
  /** The principal that added the job. */
  readonly owner: string;
  /** Whether the job replaces the earlier one with its ID. */
  readonly isDebounced: boolean;
}

/** Undefined for a record without an ID. */
export function jobHeaders(headers: readonly RecordHeader[]): JobHeaders | undefined {
  let id: Uint8Array | null | undefined;
  let owner: Uint8Array | null = null;
  let isDebounced = false;
  for (const { key, value } of headers) {
    if (key === JOB_ID_HEADER) id = value;
    else if (key === JOB_OWNER_HEADER) owner = value;
    else if (key === JOB_REPLACE_HEADER) isDebounced = true;
  }
  if (id === undefined) return undefined;
  return {
    id: id === null ? '' : decodeUtf8(id),
    revision: jobRevision(headers),
    owner: owner === null ? ANONYMOUS : decodeUtf8(owner),
    isDebounced,
  };
}

/** Why `id` is not a job ID, as the end of a sentence. Undefined if it is valid. */
export function validateJobId(id: string): string | undefined {
  // A UTF-16 code unit takes at most 3 bytes in UTF-8, so a short ID need not be encoded to check its size.
  const sizeBytes = 3 * id.length <= MAX_JOB_ID_BYTES ? id.length : encodeUtf8(id).length;
  if (sizeBytes === 0) return `is empty, but must have 1 to ${MAX_JOB_ID_BYTES} bytes`;
  if (sizeBytes > MAX_JOB_ID_BYTES) {
    return `has ${sizeBytes} bytes, above the maximum of ${MAX_JOB_ID_BYTES}: use a hash of it`;
  }
  // Invalid Unicode is replaced by U+FFFD, so different invalid IDs would collide.
  return /[\uFFFD\p{Surrogate}]/u.test(id)
    ? 'is not valid Unicode text: encode binary IDs as hex'
    : undefined;
}
