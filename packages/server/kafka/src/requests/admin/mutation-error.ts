// The errors of requests that create or delete partitions.

import { errorTable } from '@tidemark/core';
import { errorCode } from '../../server/handler.ts';

/**
 * Returns the error fields for a response. `knowsQuota` says whether the request's version supports
 * THROTTLING_QUOTA_EXCEEDED (KIP-599). Older clients get REQUEST_TIMED_OUT instead, which is also retriable.
 */
export function mutationError(
  error: { readonly code?: number; readonly message?: string } | null | undefined,
  knowsQuota: boolean,
): { readonly errorCode: number; readonly errorMessage: string | null } {
  const code = errorCode(error);
  const isUnknown = code === errorTable.THROTTLING_QUOTA_EXCEEDED.code && !knowsQuota;
  return {
    errorCode: isUnknown ? errorTable.REQUEST_TIMED_OUT.code : code,
    errorMessage: error?.message ?? null,
  };
}
