// Classifies the errors of a buffered transaction.
import { TidemarkError, type ErrorName } from '@tidemark/core';
import { PartitionsChanged } from '../producer/outdated-batches.ts';
import {
  isAbortedByCoordinator,
  isTransactionLost,
  TransactionOutcomeUnknown,
} from '../transaction/transaction-errors.ts';

/**
 * These errors are not retriable for a single request, but a later transaction with the same records can
 * succeed.
 */
const TEMPORARY: ReadonlySet<ErrorName> = new Set<ErrorName>([
  // A limit is reached, such as the storage or the transactional IDs of a namespace, or a topic is read-only.
  'POLICY_VIOLATION',
  'INVALID_TRANSACTION_TIMEOUT',
  // These errors are not caused by the content of the records.
  'BROKER_NOT_AVAILABLE',
  'FENCED_STATE_EPOCH',
  'SASL_AUTHENTICATION_FAILED',
  'UNKNOWN_SERVER_ERROR',
]);

/**
 * Whether a later transaction with the same records can succeed. False means that the records are invalid,
 * too large or not permitted.
 */
export function isTemporary(error: unknown): error is TidemarkError {
  if (!(error instanceof TidemarkError)) return false;
  // One failed record has aborted the whole transaction, so classify that record's error.
  if (error.error === 'TRANSACTION_ABORTABLE' && error.cause instanceof TidemarkError)
    return isTemporary(error.cause);
  if (isTransactionLost(error)) return true;
  return error.retriable || TEMPORARY.has(error.error) || error instanceof PartitionsChanged;
}

/**
 * Whether the coordinator has expired the producer's idle transactional ID. Nothing was committed, so a new
 * producer can retry the transaction.
 */
export const hasExpired = (error: unknown): boolean =>
  error instanceof TidemarkError &&
  error.error === 'INVALID_PRODUCER_ID_MAPPING' &&
  !(error instanceof TransactionOutcomeUnknown);

export const withCause = (error: unknown): readonly unknown[] => [error, (error as Error | undefined)?.cause];

/**
 * Returns the THROTTLING_QUOTA_EXCEEDED error in `error` or its cause. The producer wraps that error in
 * REQUEST_TIMED_OUT if an earlier attempt to send the record got no response.
 */
export const rejectionIn = (error: unknown): TidemarkError | undefined =>
  withCause(error).find(
    (each): each is TidemarkError =>
      each instanceof TidemarkError && each.error === 'THROTTLING_QUOTA_EXCEEDED',
  );

/**
 * Returns the limit error if the record's own topic rejected it. The other records of the transaction fail
 * with TRANSACTION_ABORTABLE and the same cause, and must not be blamed on their topics.
 */
export function limitReached(error: unknown): TidemarkError | undefined {
  if (!(error instanceof TidemarkError) || error.error === 'TRANSACTION_ABORTABLE') return undefined;
  return error.error === 'POLICY_VIOLATION' ? error : rejectionIn(error);
}

/**
 * Whether the transaction has timed out. Transactional IDs are random, so no other producer can fence this
 * one, and an abort by the coordinator means a timeout.
 */
export const hasTimedOut = (error: unknown): boolean =>
  withCause(error).some((each) => each instanceof TidemarkError && isAbortedByCoordinator(each));

export const isInterruption = (error: unknown): boolean =>
  error instanceof TidemarkError &&
  (isAbortedByCoordinator(error) || (error.retriable && error.error !== 'THROTTLING_QUOTA_EXCEEDED'));

export const closedError = (): TidemarkError => new TidemarkError('INVALID_REQUEST', 'the client is closed');
