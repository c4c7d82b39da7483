// Converts errors into responses. Contract: on a short path that writes, 4xx means that nothing was stored,
// and 5xx that the outcome is unknown. Connect's calls get the status that its protocol has for gRPC's code.

import type { OutgoingHttpHeaders } from 'node:http';
import { status as codes } from '@grpc/grpc-js';
import { ThrottledError, TidemarkError, type ErrorName } from '@tidemark/core';
import { errorDetails, REFUSALS, shorten, statusCodeOf } from '@tidemark/grpc';

/** What a request does, which decides how its errors are reported. */
export type RequestKind = 'connect' | 'events' | 'read' | 'write';

export interface Reply {
  readonly status: number;
  /** The default of `content-type` is JSON. */
  readonly headers?: OutgoingHttpHeaders | undefined;
  readonly body: Buffer;
}

/**
 * An error of HTTP itself, which chooses its own status. A status below 500 promises that nothing was done.
 */
export class HttpError extends TidemarkError {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders | undefined;

  constructor(status: number, error: ErrorName, message: string, headers?: OutgoingHttpHeaders) {
    super(error, message);
    this.status = status;
    this.headers = headers;
  }
}

export const invalidRequest = (message: string): TidemarkError =>
  new TidemarkError('INVALID_REQUEST', message);

/** Quotes a value from a request for the message of an error. */
export const quoted = (text: string): string =>
  JSON.stringify(text.length > 100 ? `${text.slice(0, 100)}...` : text);

/** The statuses of the Connect protocol. Other codes have 500. */
const STATUSES: ReadonlyMap<codes, number> = new Map([
  [codes.INVALID_ARGUMENT, 400],
  [codes.FAILED_PRECONDITION, 400],
  [codes.OUT_OF_RANGE, 400],
  [codes.UNAUTHENTICATED, 401],
  [codes.PERMISSION_DENIED, 403],
  [codes.NOT_FOUND, 404],
  [codes.ALREADY_EXISTS, 409],
  [codes.ABORTED, 409],
  [codes.RESOURCE_EXHAUSTED, 429],
  [codes.UNAVAILABLE, 503],
]);
/** The codes of the `HttpError`s whose names would suggest another one. */
const OWN_CODES: ReadonlyMap<number, codes> = new Map([
  [404, codes.UNIMPLEMENTED],
  [405, codes.UNIMPLEMENTED],
  [408, codes.DEADLINE_EXCEEDED],
  [415, codes.UNIMPLEMENTED],
  [501, codes.UNIMPLEMENTED],
  [504, codes.DEADLINE_EXCEEDED],
]);
/** Short paths have more exact statuses for these errors. */
const SHORT_PATH_STATUSES: ReadonlyMap<ErrorName, number> = new Map([
  ['MESSAGE_TOO_LARGE', 413],
  ['RECORD_LIST_TOO_LARGE', 413],
  ['REQUEST_TIMED_OUT', 504],
]);
/**
 * FAILED_PRECONDITION and ABORTED also stand for a producer that has lost track of an earlier attempt. Only
 * these errors of theirs are known to come before an append.
 */
const BEFORE_APPEND: ReadonlySet<ErrorName> = new Set<ErrorName>(['POLICY_VIOLATION', 'UNSUPPORTED_VERSION']);
const DEFAULT_PUSHBACK_MS = 1_000;

const codeOf = (error: TidemarkError): codes =>
  (error instanceof HttpError ? OWN_CODES.get(error.status) : undefined) ?? statusCodeOf(error);

function statusOf(error: TidemarkError, kind: RequestKind): number {
  if (error instanceof HttpError) return error.status;
  const code = statusCodeOf(error);
  const status = STATUSES.get(code) ?? 500;
  if (kind === 'connect') return status;
  const isAmbiguous = code === codes.FAILED_PRECONDITION || code === codes.ABORTED;
  if (kind === 'write' && isAmbiguous && !BEFORE_APPEND.has(error.error)) return 500;
  return SHORT_PATH_STATUSES.get(error.error) ?? status;
}

/** Returns true if the same request may succeed later, or on another broker. */
export function isTemporary(error: TidemarkError): boolean {
  const status = statusOf(error, 'events');
  return status === 429 || status > 500 || error.error === 'UNKNOWN_SERVER_ERROR';
}

/** Returns how long a client should wait after a refusal, in ms. */
export const pushbackMsOf = (error: TidemarkError): number =>
  error instanceof ThrottledError ? error.pushbackMs : DEFAULT_PUSHBACK_MS;

const UNKNOWN_OUTCOME: Readonly<Record<RequestKind, string>> = {
  connect: 'The call may or may not have taken effect. Repeat it on any broker, if it is safe to repeat.',
  events: 'Repeat the request on any broker, with the last id in the header Last-Event-ID.',
  read: 'Repeat the request on any broker.',
  write: 'The write may or may not be stored. Repeat it on any broker, with the same Idempotency-Key.',
};

function nextStep(status: number, kind: RequestKind): string {
  if (status >= 500) return UNKNOWN_OUTCOME[kind];
  if (status === 429)
    return kind === 'events'
      ? UNKNOWN_OUTCOME.events
      : 'Nothing was done. Repeat the request after the seconds in the header Retry-After.';
  if (status === 408) return 'Nothing was done. Repeat the request.';
  if (status === 401) return 'Repeat the request with a valid Authorization header.';
  return 'Follow the message before you repeat the request.';
}

/** Returns the JSON of an error. Connect's clients read `code`, `message` and `details`. */
export function errorJson(error: TidemarkError, kind: RequestKind): string {
  const details = kind === 'connect' ? [errorDetails(error.error)] : undefined;
  return JSON.stringify({
    code: codes[codeOf(error)].toLowerCase(),
    name: error.error,
    message: shorten(kind === 'connect' ? error.message : error.detail),
    next: nextStep(statusOf(error, kind), kind),
    details: details?.map(({ type, value }) => ({
      type,
      value: Buffer.from(value).toString('base64').replaceAll('=', ''),
    })),
  });
}

/** An overloaded node refuses most requests, so it builds those responses only once. */
const REFUSED_WRITES: ReadonlyMap<TidemarkError, Reply> = new Map(
  REFUSALS.map((error) => [error, buildReply(error, 'write')]),
);

export const errorReply = (error: TidemarkError, kind: RequestKind): Reply =>
  (kind === 'write' ? REFUSED_WRITES.get(error) : undefined) ?? buildReply(error, kind);

function buildReply(error: TidemarkError, kind: RequestKind): Reply {
  const status = statusOf(error, kind);
  return { status, headers: errorHeaders(error, status), body: Buffer.from(`${errorJson(error, kind)}\n`) };
}

function errorHeaders(error: TidemarkError, status: number): Reply['headers'] {
  if (status === 429) return { 'retry-after': `${Math.max(1, Math.ceil(pushbackMsOf(error) / 1_000))}` };
  // Some clients send their password only after this challenge.
  if (status === 401) return { 'www-authenticate': 'Basic realm="tidemark", charset="UTF-8", Bearer' };
  return error instanceof HttpError ? error.headers : undefined;
}
