// Defines the acknowledgements that a member sends for its records, and validates a whole request before any
// part of it is applied.

import { failure, type Failure } from '@tidemark/core';
import type { OffsetRange } from './acquisition.ts';
import { AVAILABLE, BLOCKED, type RecordStates, type StateRun } from './record-states.ts';

/**
 * - `accept`: the record is finished.
 * - `fail`: the attempt counts, and the record is delivered again after a delay. This is what Kafka's clients
 *   call release.
 * - `release`: the record was not handled. The delivery does not count, and others can get it at once, or
 *   after `retryDelayMs`.
 * - `reject`: the record cannot be handled, and is not delivered again.
 * - `renew`: the member needs more time.
 * - `start`: the member begins to process the record. From now on, the delivery counts even if the lock is
 *   lost.
 * - `report`: only passes on `progress` and `logs`.
 * - `gap`: the batch has no record with this offset.
 */
export type AcknowledgeType = 'accept' | 'fail' | 'release' | 'reject' | 'renew' | 'start' | 'report' | 'gap';

export interface JobTransaction {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface Acknowledgement extends OffsetRange {
  /** One type for all records, or one for each. */
  readonly types: readonly AcknowledgeType[];
  /** With `fail` or `release`, the delay until the next delivery in ms. It overrides the retry policy. */
  readonly retryDelayMs?: number | undefined;
  /** With `renew`, the new lock duration in ms. It overrides the group's lock duration. */
  readonly lockMs?: number | undefined;
  /**
   * With `renew`, reports that the job has succeeded but its result is not stored yet. `reason` can name the
   * error that blocks the result.
   */
  readonly hasSucceeded?: boolean | undefined;
  /**
   * Identifies which delivery is acknowledged, because the member may have received the same records again
   * since. Kafka's clients do not send it.
   */
  readonly deliveryCount?: number | undefined;
  /**
   * The leader epoch of the record batch that the member received. The leader compares it with its own log to
   * detect that the offset now belongs to a different record.
   */
  readonly recordEpoch?: number | undefined;
  /**
   * With `fail` or `reject`, the error message for the dead letter. The stored state does not include the
   * message, so a leader change before the dead letter is written can lose it.
   *
   * With `accept`, a reason means that the job has failed and is discarded without a retry or a dead letter.
   * Requests use this when their caller receives the error.
   */
  readonly reason?: string | undefined;
  /** The name of the worker. This field and the next four are only copied to the event log of a queue. */
  readonly worker?: string | undefined;
  readonly stack?: string | undefined;
  readonly result?: Uint8Array | undefined;
  readonly progress?: Uint8Array | undefined;
  readonly logs?: readonly string[] | undefined;
  /**
   * With `accept` of a single record, the transaction that completes the job. The record stays locked
   * (pinned) until `SharePartition.unpin` reports a commit or an abort.
   */
  readonly transaction?: JobTransaction | undefined;
  /**
   * The IDs of follow-up jobs that `transaction` adds. If the list contains the ID of the accepted job, that
   * follow-up job is its successor and takes over the ID.
   */
  readonly successorIds?: readonly string[] | undefined;
}

export interface AcknowledgementContext {
  readonly states: RecordStates;
  /** Records before this offset were deleted from the log. */
  readonly deletedTo: number;
  readonly canRenew: boolean;
  readonly isPinned: (run: StateRun) => boolean;
  /** Whether the member holds the lock of the delivery that it acknowledges, or can get it back. */
  readonly isHeld: (run: StateRun, acknowledgement: Acknowledgement) => boolean;
}

/**
 * Returns the first error in a request, or undefined if all of it can be applied. `acknowledgements` must be
 * sorted by offset.
 */
export function checkAcknowledgements(
  acknowledgements: readonly Acknowledgement[],
  context: AcknowledgementContext,
): Failure | undefined {
  let previous = -1;
  for (const acknowledgement of acknowledgements) {
    const { firstOffset, lastOffset, types } = acknowledgement;
    const error = malformed(acknowledgement, context.states.end) ?? notHeld(acknowledgement, context);
    if (error !== undefined) return error;
    if (!context.canRenew && types.includes('renew')) return NO_RENEWAL;
    if (firstOffset <= previous) {
      return failure('INVALID_RECORD_STATE', `the request acknowledges record ${firstOffset} twice`);
    }
    previous = lastOffset;
  }
  return undefined;
}

/** Kafka returns the same error code when renewals are disabled. */
const NO_RENEWAL = failure(
  'INVALID_RECORD_STATE',
  'the group does not let its members renew locks (share.renew.acknowledge.enable)',
);

function malformed({ firstOffset, lastOffset, types }: Acknowledgement, end: number): Failure | undefined {
  const size = lastOffset + 1 - firstOffset;
  const range = `${firstOffset} to ${lastOffset}`;
  if (size < 1 || firstOffset < 0) return failure('INVALID_REQUEST', `${range} is not a range of offsets`);
  if (lastOffset >= end) {
    return failure('INVALID_REQUEST', `the records ${range} were not delivered, only those before ${end}`);
  }
  if (types.length === 1 || types.length === size) return undefined;
  return failure(
    'INVALID_REQUEST',
    `the acknowledgement of ${size} records has ${types.length} types: send one for all, or one for each`,
  );
}

function notHeld(acknowledgement: Acknowledgement, context: AcknowledgementContext): Failure | undefined {
  const { firstOffset, lastOffset } = acknowledgement;
  const { states, deletedTo, isHeld } = context;
  // Deleted records need no acknowledgement, and the member could not know that they are gone.
  const first = Math.max(firstOffset, deletedTo);
  if (first <= lastOffset && first < states.start) return late(first);
  for (let at = first; at <= lastOffset;) {
    const run = states.runAt(at, lastOffset);
    if ((run.state === AVAILABLE || run.state === BLOCKED) && run.count === 0 && run.flags === 0) {
      return failure('INVALID_REQUEST', `record ${at} was not delivered`);
    }
    if (!isHeld(run, acknowledgement)) return late(at);
    if (context.isPinned(run) && !acknowledgement.types.every(keepsLock))
      return failure('CONCURRENT_TRANSACTIONS', `a transaction is completing record ${at}: try again`);
    at = run.last + 1;
  }
  return undefined;
}

export const keepsLock = (type: AcknowledgeType): boolean =>
  type === 'renew' || type === 'start' || type === 'report';

const late = (offset: number): Failure =>
  failure(
    'INVALID_RECORD_STATE',
    `the acknowledgement had no effect: the member does not hold the lock of record ${offset} any more`,
  );
