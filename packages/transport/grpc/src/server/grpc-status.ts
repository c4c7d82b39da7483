// Converts errors thrown by request handlers into gRPC statuses. Errors of single items are part of the
// response. docs/reference/grpc.md tells applications what to do after each status.

import type { OutgoingHttpHeaders } from 'node:http2';
import { status, type StatusObject } from '@grpc/grpc-js';
import { ThrottledError, TidemarkError, type ErrorName } from '@tidemark/core';
import { MalformedRequest } from '@tidemark/messages';
import { errorTrailers } from '../error-info.ts';
import type { CallStatus } from '../grpc-internals/server-call.ts';

/** Clients and proxies accept about 8 KiB of trailers, in which the message appears twice, with escapes. */
const MAX_MESSAGE_BYTES = 800;

/** Other errors are UNAVAILABLE if they are retriable, and otherwise FAILED_PRECONDITION. */
const ERRORS_BY_CODE: readonly (readonly [status, readonly ErrorName[]])[] = [
  [
    status.INVALID_ARGUMENT,
    [
      'INVALID_CONFIG',
      'INVALID_GROUP_ID',
      'INVALID_PARTITIONS',
      'INVALID_RECORD',
      'INVALID_REGULAR_EXPRESSION',
      'INVALID_REPLICA_ASSIGNMENT',
      'INVALID_REPLICATION_FACTOR',
      'INVALID_REQUEST',
      'INVALID_REQUIRED_ACKS',
      'INVALID_TIMESTAMP',
      'INVALID_TOPIC_EXCEPTION',
      'MESSAGE_TOO_LARGE',
      'RECORD_LIST_TOO_LARGE',
    ],
  ],
  [
    status.NOT_FOUND,
    ['GROUP_ID_NOT_FOUND', 'RESOURCE_NOT_FOUND', 'UNKNOWN_TOPIC_ID', 'UNKNOWN_TOPIC_OR_PARTITION'],
  ],
  [status.ALREADY_EXISTS, ['DUPLICATE_RESOURCE', 'TOPIC_ALREADY_EXISTS']],
  [
    status.PERMISSION_DENIED,
    [
      'CLUSTER_AUTHORIZATION_FAILED',
      'GROUP_AUTHORIZATION_FAILED',
      'TOPIC_AUTHORIZATION_FAILED',
      'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
    ],
  ],
  [status.UNAUTHENTICATED, ['SASL_AUTHENTICATION_FAILED']],
  [status.RESOURCE_EXHAUSTED, ['THROTTLING_QUOTA_EXCEEDED']],
  [
    status.ABORTED,
    [
      'FENCED_INSTANCE_ID',
      'FENCED_MEMBER_EPOCH',
      'ILLEGAL_GENERATION',
      'INVALID_PRODUCER_EPOCH',
      'INVALID_RECORD_STATE',
      'PRODUCER_FENCED',
      'STALE_MEMBER_EPOCH',
      'UNKNOWN_MEMBER_ID',
    ],
  ],
  [status.OUT_OF_RANGE, ['OFFSET_OUT_OF_RANGE']],
  [status.DATA_LOSS, ['CORRUPT_MESSAGE']],
  [status.UNAVAILABLE, ['BROKER_NOT_AVAILABLE']],
  [status.INTERNAL, ['UNKNOWN_SERVER_ERROR']],
];

const CODES = new Map(ERRORS_BY_CODE.flatMap(([code, names]) => names.map((name) => [name, code] as const)));

/** Returns the status for an error thrown by a handler. Undefined means that the error is a bug. */
export function grpcStatus(thrown: unknown): StatusObject | undefined {
  if (thrown instanceof MalformedRequest)
    return errorStatus(new TidemarkError('INVALID_REQUEST', thrown.message));
  return thrown instanceof TidemarkError ? errorStatus(thrown) : undefined;
}

/** Returns the gRPC status code of an error. */
export const statusCodeOf = ({ error, retriable }: TidemarkError): status =>
  CODES.get(error) ?? (retriable ? status.UNAVAILABLE : status.FAILED_PRECONDITION);

export interface ErrorStatus extends StatusObject {
  /** The error is not sent. It is for the protocols that share gRPC's handlers. */
  readonly cause: TidemarkError;
}

/** The status has the name of the error at the start of its message, and in a google.rpc.ErrorInfo. */
export function errorStatus(thrown: TidemarkError): ErrorStatus {
  const { error, message } = thrown;
  const code = statusCodeOf(thrown);
  const details = shorten(message);
  const metadata = errorTrailers(code, details, error);
  if (thrown instanceof ThrottledError) metadata.set('grpc-retry-pushback-ms', `${thrown.pushbackMs}`);
  return { code, details, metadata, cause: thrown };
}

export const RESPONSE_HEADERS = { ':status': 200, 'content-type': 'application/grpc+proto' };

/** Returns the HTTP/2 trailers for this status. */
export function trailersOf({ code, details, metadata }: CallStatus): OutgoingHttpHeaders {
  const trailers: OutgoingHttpHeaders = { 'grpc-status': code, 'grpc-message': encodeURI(details) };
  for (const [name, values] of Object.entries(metadata?.toHttp2Headers() ?? {}))
    trailers[name] = String(values);
  return trailers;
}

/** Returns the HTTP/2 headers that end a stream without a response. */
export const trailersOnly = (failed: CallStatus): OutgoingHttpHeaders => ({
  ...RESPONSE_HEADERS,
  ...trailersOf(failed),
});

/** A message is long if it quotes a long value. Its end is kept, because that has the next step. */
export function shorten(message: string): string {
  // The conversion also replaces unpaired surrogates, which a trailer cannot encode.
  const bytes = Buffer.from(message);
  if (bytes.length <= MAX_MESSAGE_BYTES) return bytes.toString();
  const half = MAX_MESSAGE_BYTES / 2;
  return `${bytes.subarray(0, half).toString()}...${bytes.subarray(-half).toString()}`;
}
