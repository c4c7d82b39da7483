// Classifies the errors of a buffered transaction.
import { TidemarkError, type ErrorName } from '@tidemark/core';
import { PartitionsChanged } from '../producer/outdated-batches.ts';
import {
  isAbortedByCoordinator,
  isTransactionLost,
  TransactionOutcomeUnknown,
} from '../transaction/transaction-errors.ts';

/** These errors are not retriable for a single request, but a later transaction with the same records can succeed. */
const TEMPORARY: ReadonlySet<ErrorName> = new Set<ErrorName>([
  // A limit is reached, such as the storage or the transactional IDs of a namespace, or a topic is read-only.
  'POLICY_VIOLATION',
  'INVALID_TRANSACTION_TIMEOUT',
  // The error says nothing about the records.
  'BROKER_NOT_AVAILABLE',
  'FENCED_STATE_EPOCH',
  'SASL_AUTHENTICATION_FAILED',
  'UNKNOWN_SERVER_ERROR',
]);

/** Whether the same records can be committed later. Otherwise, they are invalid, too large or not permitted. */
export function isTemporary(error: unknown): error is TidemarkError {
  if (!(error instanceof TidemarkError)) return false;
  // One record has failed, and has taken the others along.
  if (error.error === 'TRANSACTION_ABORTABLE' && error.cause instanceof TidemarkError)
    return isTemporary(error.cause);
  if (isTransactionLost(error)) return true;
  return error.retriable || TEMPORARY.has(error.error) || error instanceof PartitionsChanged;
}

/** The coordinator has removed the unused transactional ID. Nothing was committed, so another producer can repeat it. */
export const hasExpired = (error: unknown): boolean =>
  error instanceof TidemarkError &&
  error.error === 'INVALID_PRODUCER_ID_MAPPING' &&
  !(error instanceof TransactionOutcomeUnknown);

export const withCause = (error: unknown): readonly unknown[] => [error, (error as Error | undefined)?.cause];

/** The error is the cause of a REQUEST_TIMED_OUT if an earlier attempt of the record had no response. */
export const rejectionIn = (error: unknown): TidemarkError | undefined =>
  withCause(error).find(
    (each): each is TidemarkError =>
      each instanceof TidemarkError && each.error === 'THROTTLING_QUOTA_EXCEEDED',
  );

/** Returns the error of a record if its own topic is at a limit. The other records have that error as their cause. */
export function limitReached(error: unknown): TidemarkError | undefined {
  if (!(error instanceof TidemarkError) || error.error === 'TRANSACTION_ABORTABLE') return undefined;
  return error.error === 'POLICY_VIOLATION' ? error : rejectionIn(error);
}

/** The transactional IDs are random, so only a timeout lets a coordinator abort a transaction. */
export const hasTimedOut = (error: unknown): boolean =>
  withCause(error).some((each) => each instanceof TidemarkError && isAbortedByCoordinator(each));

export const isInterruption = (error: unknown): boolean =>
  error instanceof TidemarkError &&
  (isAbortedByCoordinator(error) || (error.retriable && error.error !== 'THROTTLING_QUOTA_EXCEEDED'));

export const closedError = (): TidemarkError => new TidemarkError('INVALID_REQUEST', 'the client is closed');
