// Decides what the result of a batch means for its records. This function is pure.

import { errorName, errorTable, failure, type ErrorName, type Failure } from '@tidemark/core';
import type { ForwardedResult } from '@tidemark/messages';
import type { StoredRecords } from './record-queue.ts';

export type BatchVerdict =
  | ({ readonly kind: 'stored' } & StoredRecords)
  /** Nothing was appended, because the client is over a quota. */
  | { readonly kind: 'throttled'; readonly waitMs: number }
  /** Nothing was appended, but a batch of only `count` records may be accepted. */
  | { readonly kind: 'split'; readonly count: number }
  | { readonly kind: 'retry'; readonly cause: Failure; readonly mayBeStored: boolean }
  /** The first record is not stored. */
  | { readonly kind: 'refused'; readonly cause: Failure }
  /** The records are not stored, and the log expects another sequence. */
  | { readonly kind: 'outOfSequence'; readonly cause: Failure }
  /** The leader cannot tell whether an earlier attempt has stored the records. */
  | { readonly kind: 'unknown'; readonly cause: Failure };

export interface SentBatch {
  readonly recordCount: number;
  /** An earlier attempt may have stored some of the records. */
  readonly isResend: boolean;
  /** Unrelated calls wait behind the batch, so it must not wait for space in a queue. */
  readonly isShared: boolean;
}

/** The leader returns these errors only before an append. */
const BEFORE_APPEND: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'NOT_ENOUGH_REPLICAS',
  'THROTTLING_QUOTA_EXCEEDED',
  'UNKNOWN_LEADER_EPOCH',
]);
/** The leader has older or newer metadata than this broker. These errors must not reach a client as NOT_FOUND. */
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
    // The log compares only sequences. If it knows those of a first attempt, they belong to other records.
    if (duplicate && !isResend) return { kind: 'outOfSequence', cause: failure('DUPLICATE_SEQUENCE_NUMBER') };
    const { baseOffset = -1, droppedRecords: dropped = [] } = result;
    return { kind: 'stored', count: recordCount, baseOffset, wasStored: duplicate, dropped };
  }
  if (storedRecords > 0)
    return { kind: 'stored', count: storedRecords, baseOffset: -1, wasStored: true, dropped: [] };

  const name = errorName(error.code!);
  const cause = failure(name, error.message);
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
  // The leader checks permissions before it looks for an earlier attempt.
  return { kind: isResend && name === 'TOPIC_AUTHORIZATION_FAILED' ? 'unknown' : 'refused', cause };
}

/** The router has not sent the batch. */
export function judgeUnsentBatch(recordCount: number, cause: Failure): BatchVerdict {
  if (errorTable[cause.error].retriable) return { kind: 'retry', cause, mayBeStored: false };
  return recordCount > 1 ? { kind: 'split', count: recordCount >> 1 } : { kind: 'refused', cause };
}
