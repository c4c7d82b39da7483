// Converts errors from the wire into errors of the error table. A call that fails as a whole has a gRPC
// status. The errors of single items arrive as an `ErrorDetail` in a response.
import { status, type Metadata } from '@grpc/grpc-js';
import { TidemarkError, errorName, errorTable, failure } from '@tidemark/core';
import type { ErrorName, Failure } from '@tidemark/core';
import type { ErrorDetailOutput } from '@tidemark/messages';
import { errorNameInTrailers } from '../error-info.ts';

/**
 * Map from gRPC status code to error name. It is used for statuses that carry no Tidemark error name, because
 * they come from gRPC itself or from a proxy.
 */
const names = new Map<number, ErrorName>([
  [status.UNAVAILABLE, 'NETWORK_EXCEPTION'],
  // A connection that breaks during a call can result in any of these three statuses.
  [status.CANCELLED, 'NETWORK_EXCEPTION'],
  [status.INTERNAL, 'NETWORK_EXCEPTION'],
  [status.ABORTED, 'NETWORK_EXCEPTION'],
  [status.DEADLINE_EXCEEDED, 'REQUEST_TIMED_OUT'],
  [status.INVALID_ARGUMENT, 'INVALID_REQUEST'],
  [status.OUT_OF_RANGE, 'INVALID_REQUEST'],
  [status.FAILED_PRECONDITION, 'INVALID_REQUEST'],
  // These statuses are retriable because proxies cause them: a proxy without a route responds with HTTP 404
  // (UNIMPLEMENTED), and a proxy whose broker has just stopped may respond with 500 (UNKNOWN).
  [status.UNIMPLEMENTED, 'NETWORK_EXCEPTION'],
  [status.UNKNOWN, 'NETWORK_EXCEPTION'],
  // A quota, or a broker without free memory. Both are temporary.
  [status.RESOURCE_EXHAUSTED, 'THROTTLING_QUOTA_EXCEEDED'],
  [status.UNAUTHENTICATED, 'SASL_AUTHENTICATION_FAILED'],
  [status.PERMISSION_DENIED, 'CLUSTER_AUTHORIZATION_FAILED'],
]);

/** The common part of grpc-js's ServiceError and StatusObject. */
interface StatusLike {
  readonly code: number;
  readonly details: string;
  readonly metadata?: Metadata | undefined;
}

function isStatusLike(error: unknown): error is StatusLike {
  return typeof error === 'object' && error !== null && 'code' in error && 'details' in error;
}

/** Means that the server has no free capacity or that a message is too large. */
const RESOURCE_EXHAUSTED: number = status.RESOURCE_EXHAUSTED;
/** The messages with which grpc-js reports that a message is too large, on either side. */
const TOO_LARGE = /message (larger than max|that decompresses to a size larger|with a size larger)/;

const UNIMPLEMENTED: number = status.UNIMPLEMENTED;
/** The message with which grpc-js, and so a node, rejects a call that its listener does not serve. */
const NO_SUCH_METHOD = 'The server does not implement the method';

function inferErrorName({ code, details }: StatusLike): ErrorName {
  if (code === RESOURCE_EXHAUSTED && TOO_LARGE.test(details)) return 'MESSAGE_TOO_LARGE';
  if (code === UNIMPLEMENTED && details.startsWith(NO_SUCH_METHOD)) return 'INVALID_REQUEST';
  return names.get(code) ?? 'UNKNOWN_SERVER_ERROR';
}

/** Converts the error of a failed call. The gRPC error becomes the `cause`. */
export function errorFromStatus(error: unknown, address: string): TidemarkError {
  if (error instanceof TidemarkError) return error;
  if (!isStatusLike(error)) {
    const text = error instanceof Error ? error.message : String(error);
    return new TidemarkError('UNKNOWN_SERVER_ERROR', `${address}: ${text}`, { cause: error });
  }
  const name = errorNameInTrailers(error.metadata) ?? inferErrorName(error);
  // Tidemark's own messages start with the error name, which TidemarkError adds again.
  const details = error.details.startsWith(`${name}: `)
    ? error.details.slice(name.length + 2)
    : error.details;
  const text = `${address}: ${details} (gRPC ${status[error.code] ?? error.code})`;
  return new TidemarkError(name, text, { cause: error });
}

/**
 * Returns the gRPC status behind an error by following its chain of causes, or undefined if the error does
 * not stem from a failed call.
 */
export function grpcStatusOf(error: unknown): keyof typeof status | undefined {
  if (isStatusLike(error)) return status[error.code] as keyof typeof status | undefined;
  return error instanceof TidemarkError ? grpcStatusOf(error.cause) : undefined;
}

/** Returns how long to wait before a call is repeated, if a node has refused it without any effect. */
export function retryPushbackMs(error: unknown): number | undefined {
  const cause = error instanceof TidemarkError ? error.cause : undefined;
  if (!isStatusLike(cause) || cause.code !== RESOURCE_EXHAUSTED) return undefined;
  const pushbackMs = Number(cause.metadata?.get('grpc-retry-pushback-ms')[0]);
  return pushbackMs > 0 ? pushbackMs : undefined;
}

type ReportedError = Omit<ErrorDetailOutput, 'controller'> | null | undefined;

/** Returns undefined if the response contains no error. For an unknown code, keeps the server's message. */
export function failureFromDetail(detail: ReportedError): Failure | undefined {
  if (detail === null || detail === undefined || detail.code === 0) return undefined;
  const name = errorName(detail.code);
  if (name === 'UNKNOWN_SERVER_ERROR' && detail.code !== errorTable[name].code) {
    return failure(name, `${detail.name} (code ${detail.code}): ${detail.message}`);
  }
  return failure(name, detail.message === '' ? undefined : detail.message);
}

/** Throws the result of `errorFromDetail`, if there is one. */
export function throwFromDetail(detail: ReportedError): void {
  const error = errorFromDetail(detail);
  if (error !== undefined) throw error;
}

export function errorFromDetail(detail: ReportedError): TidemarkError | undefined {
  const found = failureFromDetail(detail);
  return found === undefined ? undefined : TidemarkError.from(found);
}
