// The rules by which an operator moves a share group while it has members.

import { failure, type Failure } from '@tidemark/core';
import { AVAILABLE, type RecordStates } from './record-states.ts';
import { mergeBatches, type ShareStateChange, type StateBatch } from './state/share-state.ts';

export interface ShareSeek {
  /** Earlier records are skipped. The others are delivered as if they were new. */
  readonly offset: number;
  /** If set, the records from here to before `offset` are skipped, and all others keep their state. */
  readonly skipFrom?: number | undefined;
  /** Records that members have locked are not skipped. */
  readonly keepsLocked: boolean;
  /** Postponed records are not skipped. */
  readonly keepsPostponed?: boolean;
  /** The skipped records become dead letters. */
  readonly deadLetter?: boolean;
}

/** Skipping an unread record adds all records before it to the window, regardless of the limits on reading ahead. */
const MAX_RECORDS_BEFORE_SKIP = 100_000;

export function checkSkipDistance(states: RecordStates, skipFrom: number): Failure | undefined {
  const count = states.total(AVAILABLE) + skipFrom - states.end;
  if (skipFrom <= states.end || count <= MAX_RECORDS_BEFORE_SKIP) return undefined;
  return failure(
    'POLICY_VIOLATION',
    `${count} records wait before record ${skipFrom}, above the limit of ${MAX_RECORDS_BEFORE_SKIP}: skip it when the group is closer`,
  );
}

/** An offset that the group has not read may have no record for it, or an aborted one. */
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

/** Extends a change so that the records from `offset` to `endOffset`, the end of the window, have no history. */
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
  // The count is a lower bound until the next write.
  return {
    startOffset: firstOffset,
    formerStartOffset,
    completeCount: 0,
    batches: mergeBatches(batches, [fresh], firstOffset),
  };
}

/** Whether the batch says no more than its absence would. After a rewind, such a batch can cover the whole log. */
export const hasNoHistory = ({
  state,
  deliveryCount,
  hold,
  marks = 0,
  acknowledgedPriority,
}: StateBatch): boolean =>
  state === 'available' && deliveryCount === 0 && marks === 0 && (hold ?? acknowledgedPriority) === undefined;
