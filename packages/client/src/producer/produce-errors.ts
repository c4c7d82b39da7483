// Decides what a produce error means for a batch and its partition's sequence, based on the error table in
// core and KIP-360. Pure.
import type { ErrorName } from '@tidemark/core';
import { errorTable } from '@tidemark/core';
import { isMissingTopicError } from './outdated-batches.ts';

export type ProduceErrorAction =
  /** The batch was stored earlier. Its offset is no longer known. */
  | 'stored'
  /** Resend the batch unchanged. */
  | 'retry'
  /** Resend the batch under a raised epoch, with sequence numbers from 0. */
  | 'retry-reset'
  /** Resend the batch under another producer id. */
  | 'retry-new-id'
  /** Split the batch and send its halves. */
  | 'split'
  | 'fail';

/** Errors after which an idempotent producer continues with another epoch or producer ID. */
const RESETS: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'INVALID_PRODUCER_EPOCH',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'UNKNOWN_PRODUCER_ID',
]);

/**
 * Whether the error means that the leader has certainly not appended the batch, for a temporary reason. The
 * leader rejects the partition's other batches too while that reason lasts.
 */
export const isTransientRejection = (error: ErrorName): boolean =>
  error === 'NOT_ENOUGH_REPLICAS' || error === 'THROTTLING_QUOTA_EXCEEDED';

/** Whether the error means that this attempt has certainly appended none of the partition's batches. */
export const isRejection = (error: ErrorName): boolean =>
  isTransientRejection(error) || isTooLarge(error) || error === 'OUT_OF_ORDER_SEQUENCE_NUMBER';

/** Whether the error says that the attempt may have stored its batches. */
export const isUnknownOutcome = (error: ErrorName): boolean =>
  errorTable[error].retriable && !isRejection(error) && !isMissingTopicError(error);

export const isTooLarge = (error: ErrorName): boolean =>
  error === 'MESSAGE_TOO_LARGE' || error === 'RECORD_LIST_TOO_LARGE';

/**
 * `retriable` is the broker's classification, for errors unknown to this version. `isFirst` means that all
 * earlier batches were stored, so a sequence gap is permanent. Otherwise, an earlier batch will be resent and
 * fill the gap.
 */
export function classifyProduceError(
  error: ErrorName,
  batch: {
    readonly idempotent: boolean;
    /**
     * Whether the batch is part of a transaction. If so, unusable sequence numbers can be reset only by
     * aborting the transaction.
     */
    readonly transactional: boolean;
    readonly isFirst: boolean;
    readonly recordCount: number;
    readonly retriable: boolean;
  },
): ProduceErrorAction {
  if (batch.idempotent) {
    if (error === 'DUPLICATE_SEQUENCE_NUMBER') return 'stored';
    if (error === 'OUT_OF_ORDER_SEQUENCE_NUMBER' && !batch.isFirst) return 'retry';
    if (batch.transactional && RESETS.has(error)) return 'fail';
    if (error === 'OUT_OF_ORDER_SEQUENCE_NUMBER') return 'retry-reset';
    if (error === 'UNKNOWN_PRODUCER_ID') return 'retry-reset';
    if (error === 'INVALID_PRODUCER_EPOCH') return 'retry-new-id';
  }
  if (isTooLarge(error) && batch.recordCount > 1) return 'split';
  if (error === 'UNKNOWN_SERVER_ERROR') return batch.retriable ? 'retry' : 'fail';
  return errorTable[error].retriable ? 'retry' : 'fail';
}
