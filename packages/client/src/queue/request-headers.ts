// The headers that `Queue.request` adds to a job, so that the worker knows whether a caller waits for it.
import { Buffer } from 'node:buffer';
import { EXPIRATION_HEADER } from '@tidemark/core';
import type { RecordHeader } from '@tidemark/record';

/** The value is the ID under which the caller reads the event log of the queue (`JobEventLog.readerId`). */
const REQUESTER_ID = 'tidemark.requester.id';

/** What a job of `Queue.request` says about its caller. */
export interface JobRequest {
  readonly requesterId: string;
  /** When the caller stops waiting, in ms since the Unix epoch. */
  readonly expiresAtMs: number;
}

export const jobRequestHeaders = ({ requesterId, expiresAtMs }: JobRequest): readonly RecordHeader[] => [
  { key: REQUESTER_ID, value: Buffer.from(requesterId) },
  { key: EXPIRATION_HEADER, value: Buffer.from(`${expiresAtMs}`) },
];

/**
 * Returns undefined unless the job is a request. A resent request has lost its expiry header and counts as an
 * ordinary job, because no caller waits for it.
 */
export function jobRequestOf(headers: readonly RecordHeader[]): JobRequest | undefined {
  const requesterId = headerValue(headers, REQUESTER_ID)?.toString();
  if (requesterId === undefined) return undefined;
  const expiresAtMs = readExpiry(headers);
  return Number.isNaN(expiresAtMs) ? undefined : { requesterId, expiresAtMs };
}

/**
 * Removes the headers that `jobRequestHeaders` has added. A job that is not a request keeps its expiry
 * header.
 */
export function withoutRequestHeaders(headers: readonly RecordHeader[]): readonly RecordHeader[] {
  if (jobRequestOf(headers) === undefined) return headers;
  return headers.filter(({ key }) => key !== REQUESTER_ID && key !== EXPIRATION_HEADER);
}

/** Returns when a record expires, in ms since the Unix epoch, or NaN if its headers do not say. */
export function readExpiry(headers: readonly RecordHeader[]): number {
  return Number(headerValue(headers, EXPIRATION_HEADER)?.toString() || Number.NaN);
}

function headerValue(headers: readonly RecordHeader[], name: string): Buffer | undefined {
  const value = headers.findLast(({ key }) => key === name)?.value;
  return value == null ? undefined : Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}
