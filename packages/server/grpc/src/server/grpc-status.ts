// Converts errors thrown by request handlers into gRPC statuses. Errors of single items are part of the response.

import { status, type StatusObject } from '@grpc/grpc-js';
import { TidemarkError } from '@tidemark/core';
import { MalformedRequest } from '@tidemark/messages';

/** Returns the gRPC status for an error thrown by a handler, with a message for the client. Undefined means that the error is a bug. */
export function grpcStatus(thrown: unknown): Pick<StatusObject, 'code' | 'details'> | undefined {
  if (thrown instanceof MalformedRequest) {
    return { code: status.INVALID_ARGUMENT, details: thrown.message };
  }
  if (thrown instanceof TidemarkError) {
    return { code: codeOf(thrown), details: thrown.message };
  }
  return undefined;
}

function codeOf({ error, retriable }: TidemarkError): status {
  if (error === 'THROTTLING_QUOTA_EXCEEDED') return status.RESOURCE_EXHAUSTED;
  if (error.endsWith('_AUTHORIZATION_FAILED')) return status.PERMISSION_DENIED;
  return retriable ? status.UNAVAILABLE : status.FAILED_PRECONDITION;
}
