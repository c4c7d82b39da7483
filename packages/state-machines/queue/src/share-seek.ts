// The rules of a seek, by which an operator moves the position of a share group while its members are
// running.

import { failure, type Failure } from '@tidemark/core';
import { AVAILABLE, type RecordStates } from './record-states.ts';
import { mergeBatches, type ShareStateChange, type StateBatch } from './state/share-state.ts';

export interface ShareSeek {
  /**
   * The target of the seek. Records before it are skipped, and records from it on are delivered as if they
   * were new.
   */
  readonly offset: number;
  /**
   * If set, only the records from `skipFrom` to `offset - 1` are skipped, and all other records keep their
   * state.
   */
  readonly skipFrom?: number | undefined;
  /** Records that members have locked are not skipped. */
  readonly keepsLocked: boolean;
  /** Postponed records are not skipped. */
  readonly keepsPostponed?: boolean;
  /** The skipped records become dead letters. */
  readonly deadLetter?: boolean;
}

/**
 * Limits how many records may wait before a skipped range. Skipping an unread record adds all earlier records
 * to the window, which bypasses the usual limits on reading ahead.
 */
const MAX_RECORDS_BEFORE_SKIP = 100_000;

export function checkSkipDistance(states: RecordStates, skipFrom: number): Failure | undefined {
  const count = states.total(AVAILABLE) + skipFrom - states.end;
  if (skipFrom <= states.end || count <= MAX_RECORDS_BEFORE_SKIP) return undefined;
  return failure(
    'POLICY_VIOLATION',
    `${count} records wait before record ${skipFrom}, above the limit of ${MAX_RECORDS_BEFORE_SKIP}: skip it when the group is closer`,
  );
}

/**
 * Checks a seek that turns the skipped record into a dead letter. The group must have read the record
 * already, because an unread offset may hold a filtered or aborted record, or none at all.
 */
export function checkDeadLetterSkip(
  states: RecordStates,
  { offset, skipFrom }: ShareSeek,
  hasDeadLetters: boolean,
): Failure | undefined {
  if (skipFrom !== offset - 1)
    return failure('INVALID_REQUEST', 'only a single skipped record can become a dead letter');
  if (!hasDeadLetters)
    return failure(
      'INVALID_REQUEST',
      'the group has no dead-letter topic: set errors.deadletterqueue.topic.name first',
    );
  if (offset <= states.end) return undefined;
  return failure(
    'INVALID_REQUEST',
    `the group has not read record ${skipFrom} yet: wait for that, or skip it without a dead letter`,
  );
}

/**
 * Extends a state change so that the records from `offset` to `endOffset`, the end of the window, become
 * available as if they had never been delivered.
 */
export function rewindStateChange(
  { startOffset, formerStartOffset = startOffset, batches }: ShareStateChange,
  offset: number,
  endOffset: number,
): ShareStateChange {
  const firstOffset = Math.min(startOffset, offset);
  const fresh: StateBatch = {
    firstOffset: offset,
    lastOffset: endOffset - 1,
    state: 'available',
    deliveryCount: 0,
  };
  // A `completeCount` of 0 may be too low. The next write corrects it.
  return {
    startOffset: firstOffset,
    formerStartOffset,
    completeCount: 0,
    batches: mergeBatches(batches, [fresh], firstOffset),
  };
}

/**
 * Whether the batch describes records that were never delivered, which is also what a missing batch means.
 * Loading skips these batches, because after a rewind one of them can cover the whole log.
 */
export const hasNoHistory = ({
  state,
  deliveryCount,
  lockOrDelay,
  flags = 0,
  acknowledgedPriority,
}: StateBatch): boolean =>
  state === 'available' &&
  deliveryCount === 0 &&
  flags === 0 &&
  (lockOrDelay ?? acknowledgedPriority) === undefined;
