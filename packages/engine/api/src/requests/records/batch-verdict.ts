// Classifies the leader's response to a batch, which tells `PartitionWriter` whether to confirm, retry, split
// or fail the records. This file is pure.

import { errorName, errorTable, failure, type ErrorName, type Failure } from '@tidemark/core';
import type { ForwardedResult } from '@tidemark/messages';
import { inCallerTerms } from '../../public/caller-terms.ts';
import type { StoredRecords } from './record-queue.ts';

export type BatchVerdict =
  | ({ readonly kind: 'stored' } & StoredRecords)
  /** Nothing was appended, because the client is over a quota. */
  | { readonly kind: 'throttled'; readonly waitMs: number }
  /** Nothing was appended, but a batch of only `count` records may be accepted. */
  | { readonly kind: 'split'; readonly count: number }
  | { readonly kind: 'retry'; readonly cause: Failure; readonly mayBeStored: boolean }
  /** The batch's first record was rejected and will not be retried. */
  | { readonly kind: 'refused'; readonly cause: Failure }
  /** The records are not stored, and the log expects another sequence. */
  | { readonly kind: 'outOfSequence'; readonly cause: Failure }
  /** The leader cannot tell whether an earlier attempt has stored the records. */
  | { readonly kind: 'unknown'; readonly cause: Failure };

export interface SentBatch {
  readonly recordCount: number;
  /** An earlier attempt may have stored some of the records. */
  readonly isResend: boolean;
  /**
   * True if unrelated calls share the writer. A full queue then rejects the records instead of causing
   * retries, which would block the other calls.
   */
  readonly isShared: boolean;
}

/** The leader returns these errors only before an append. */
const BEFORE_APPEND: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'NOT_ENOUGH_REPLICAS',
  'THROTTLING_QUOTA_EXCEEDED',
  'UNKNOWN_LEADER_EPOCH',
]);
/**
 * Errors that only mean that the leader's metadata is older or newer than this broker's. They are retried,
 * and must not reach a client as NOT_FOUND.
 */
const UNKNOWN_TO_LEADER: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'UNKNOWN_TOPIC_ID',
  'UNKNOWN_TOPIC_OR_PARTITION',
]);
const OUT_OF_SEQUENCE: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'DUPLICATE_SEQUENCE_NUMBER',
  'INVALID_PRODUCER_EPOCH',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
]);

export function judgeBatch(
  { recordCount, isResend, isShared }: SentBatch,
  result: ForwardedResult,
): BatchVerdict {
  const { error, throttleMs = 0, storedRecords = 0, acceptableRecords = -1, duplicate = false } = result;
  if (throttleMs > 0) return { kind: 'throttled', waitMs: throttleMs };
  if (error == null) {
    // The log detects duplicates by sequence number alone. If a first attempt is reported as a duplicate,
    // other records have used its sequence numbers, and this batch was not stored.
    if (duplicate && !isResend) return { kind: 'outOfSequence', cause: failure('DUPLICATE_SEQUENCE_NUMBER') };
    const { baseOffset = -1, droppedRecords: dropped = [] } = result;
    return { kind: 'stored', count: recordCount, baseOffset, wasStored: duplicate, dropped };
  }
  if (storedRecords > 0)
    return { kind: 'stored', count: storedRecords, baseOffset: -1, wasStored: true, dropped: [] };

  const name = errorName(error.code!);
  const cause = failure(name, error.message && inCallerTerms(error.message));
  if (OUT_OF_SEQUENCE.has(name)) return { kind: 'outOfSequence', cause };
  if (name === 'UNKNOWN_PRODUCER_ID') return { kind: 'unknown', cause };
  if (UNKNOWN_TO_LEADER.has(name)) {
    return { kind: 'retry', cause: failure('LEADER_NOT_AVAILABLE', cause.message), mayBeStored: true };
  }
  if (acceptableRecords > 0 && acceptableRecords < recordCount)
    return { kind: 'split', count: acceptableRecords };
  const isFull = name === 'THROTTLING_QUOTA_EXCEEDED';
  if (errorTable[name].retriable && !(isFull && isShared && !isResend)) {
    return { kind: 'retry', cause, mayBeStored: !BEFORE_APPEND.has(name) };
  }
  if (recordCount > 1)
    return { kind: 'split', count: isFull || acceptableRecords === 0 ? 1 : recordCount >> 1 };
  // If a resent batch is denied, its outcome is unknown: the leader checks permissions before duplicates, so
  // an earlier attempt may have stored the record.
  return { kind: isResend && name === 'TOPIC_AUTHORIZATION_FAILED' ? 'unknown' : 'refused', cause };
}

/** Classifies an error that kept the router from sending the batch, so this attempt has stored nothing. */
export function judgeUnsentBatch(recordCount: number, cause: Failure): BatchVerdict {
  if (errorTable[cause.error].retriable) return { kind: 'retry', cause, mayBeStored: false };
  return recordCount > 1 ? { kind: 'split', count: recordCount >> 1 } : { kind: 'refused', cause };
}
