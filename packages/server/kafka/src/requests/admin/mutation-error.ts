// The errors of requests that create or delete partitions.

import { errorTable } from '@tidemark/core';
import { errorCode } from '../../server/handler.ts';

/**
 * Clients know THROTTLING_QUOTA_EXCEEDED only from the version on in which KIP-599 added it. Earlier ones get another retriable error.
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
