// The headers that identify a job of a queue. Their values are text, because every client can write that.

import { ANONYMOUS } from '@tidemark/config';
import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import { jobRevision } from './job-options.ts';
import type { RecordHeader } from './record-header.ts';

/** A broker drops a record whose ID is taken in its topic. If a record has several, the last one counts. */
export const JOB_ID_HEADER = 'tidemark.job.id';
/** The principal that has added a job with an ID. The broker replaces that of a client, and adds it unless the client is anonymous. */
export const JOB_OWNER_HEADER = 'tidemark.job.owner';
/** With any value: the record is not dropped if its ID is taken. It replaces the earlier job in its partition, unless that is active or finished. */
export const JOB_REPLACE_HEADER = 'tidemark.job.replace';
/** The bound topic from which a job has come, if a resend has copied it to the topic of its queue. */
export const JOB_TOPIC_HEADER = 'tidemark.job.topic';

/** In UTF-8. */
export const MAX_JOB_ID_BYTES = 256;

export interface JobHeaders {
  readonly id: string;
  readonly revision: number;
  /** A principal. */
  readonly owner: string;
}

/** Undefined for a record without an ID. */
export function jobHeaders(headers: readonly RecordHeader[]): JobHeaders | undefined {
  let id: Uint8Array | null | undefined;
  let owner: Uint8Array | null = null;
  for (const { key, value } of headers) {
    if (key === JOB_ID_HEADER) id = value;
    else if (key === JOB_OWNER_HEADER) owner = value;
  }
  if (id === undefined) return undefined;
  return {
    id: id === null ? '' : decodeUtf8(id),
    revision: jobRevision(headers),
    owner: owner === null ? ANONYMOUS : decodeUtf8(owner),
  };
}

/** Why `id` is not a job ID, as the end of a sentence. Undefined if it is valid. */
export function validateJobId(id: string): string | undefined {
  // A character has at most 3 bytes for each of its code units.
  const sizeBytes = 3 * id.length <= MAX_JOB_ID_BYTES ? id.length : encodeUtf8(id).length;
  if (sizeBytes === 0) return `is empty, but must have 1 to ${MAX_JOB_ID_BYTES} bytes`;
  if (sizeBytes > MAX_JOB_ID_BYTES) {
    return `has ${sizeBytes} bytes, above the maximum of ${MAX_JOB_ID_BYTES}: use a hash of it`;
  }
  // Different invalid values would become the same text.
  return /[\uFFFD\p{Surrogate}]/u.test(id)
    ? 'is not valid Unicode text: encode binary IDs as hex'
    : undefined;
}
