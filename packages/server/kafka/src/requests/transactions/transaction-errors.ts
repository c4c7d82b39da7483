// Errors of transactional requests, for the version of the client.

import { errorTable } from '@tidemark/core';
import { errorCode } from '../../server/handler.ts';

const { INVALID_PRODUCER_EPOCH, PRODUCER_FENCED } = errorTable;

/** Clients of earlier versions know INVALID_PRODUCER_EPOCH instead of PRODUCER_FENCED (KIP-588). */
export const transactionError = (
  error: { readonly code?: number } | null | undefined,
  version: number,
  fencedSince: number,
): number => {
  const code = errorCode(error);
  return code === PRODUCER_FENCED.code && version < fencedSince ? INVALID_PRODUCER_EPOCH.code : code;
};
