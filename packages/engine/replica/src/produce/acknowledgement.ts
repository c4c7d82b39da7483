// What happens after an append: waits until `acks` is satisfied, and turns the result into the outcome for
// the producer.

import { type Clock, failure, type Failure, type Offset, partitionName, TidemarkError } from '@tidemark/core';
import { offsetAfter, type Partition, type SuccessfulAppend } from '../partition.ts';
import type { AcksLevel, OriginalRecord, ProduceOutcome } from '../requests.ts';

export interface AppendEvents {
  /** The write has ended. If it has failed, the log has reverted the append. */
  onWriteEnded?(isWritten: boolean): void;
  /**
   * Called once, possibly at once: with undefined when `acks` is satisfied, or with the error. It runs within
   * events of the partition, and must not append.
   */
  onSettled(failed: Failure | undefined): void;
}

/**
 * Reports through `events` when an append satisfies `acks` or fails. Call this synchronously after the
 * append. Later, the high watermark could belong to another leader's records.
 */
export function awaitAcks(
  partition: Partition,
  appended: SuccessfulAppend,
  acks: AcksLevel,
  events: AppendEvents,
): void {
  let isSettled = false;
  const settle = (failed: Failure | undefined): void => {
    if (isSettled) return;
    isSettled = true;
    events.onSettled(failed);
  };
  appended.written.then(
    () => {
      events.onWriteEnded?.(true);
      if (acks === 'leader') settle(partition.isolation);
    },
    (cause: unknown) => {
      events.onWriteEnded?.(false);
      settle(unwritten(partition, cause));
    },
  );
  if (acks === 'all') partition.onCommitted(offsetAfter(appended.lastOffset), settle);
  else if (acks === 'none') settle(undefined);
}

/** Resolves with undefined when a single append is committed, or with the error. */
export function waitForCommit(
  partition: Partition,
  appended: SuccessfulAppend,
  { clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number },
): Promise<Failure | undefined> {
  return new Promise((resolve) => {
    const timer = clock.setTimer(timeoutMs, () => {
      resolve(
        failure('REQUEST_TIMED_OUT', `not committed within ${timeoutMs} ms; it may still be committed`),
      );
    });
    awaitAcks(partition, appended, 'all', {
      onSettled: (failed) => {
        timer.cancel();
        resolve(failed);
      },
    });
  });
}

/** The error of a failed write: the disk is full or failed, or the log was closed or truncated. */
function unwritten(partition: Partition, cause: unknown): Failure {
  const name = partitionName(partition.topic, partition.index);
  if (cause instanceof TidemarkError) return failure(cause.error, `${name} was not written. ${cause.detail}`);
  return failure('KAFKA_STORAGE_ERROR', `${name} was not written: ${String(cause)}`);
}

export function outcomeOf(partition: Partition, failed: Failure): ProduceOutcome {
  const { topic, topicId, index } = partition;
  const moved = failed.error === 'NOT_LEADER_OR_FOLLOWER' || failed.error === 'FENCED_LEADER_EPOCH';
  const outcome = { topic, topicId, partition: index, failure: failed };
  const { leaderHint } = partition;
  return moved && leaderHint !== undefined ? { ...outcome, leaderHint } : outcome;
}

/**
 * Returns the producer's outcome for a successful append. `shift` is the number of offsets that the broker
 * has inserted before the producer's records. `AppendReceipt` describes the other arguments.
 */
export function receiptOf(
  partition: Partition,
  appended: SuccessfulAppend,
  shift: number,
  duplicateJobs: readonly number[],
  replacingJobs: readonly number[] = [],
  originals?: readonly OriginalRecord[],
): ProduceOutcome {
  const { topic, topicId, index, log } = partition;
  const outcome = {
    topic,
    topicId,
    partition: index,
    receipt: {
      baseOffset: (appended.duplicate ? appended.baseOffset : appended.baseOffset + shift) as Offset,
      logAppendTimeMs: appended.logAppendTimeMs,
      logStartOffset: log.logStartOffset,
      // Report the epoch in which the batch was stored, because job IDs contain it. For a retried batch, that
      // can be the epoch of an earlier leader.
      leaderEpoch: log.epochAt(appended.lastOffset) ?? partition.leaderEpoch,
      inSyncReplicas: partition.inSyncReplicas,
      onDisk: partition.localLog.flushedOffset > appended.lastOffset,
      duplicate: appended.duplicate,
    },
  };
  if (duplicateJobs.length > 0) Object.assign(outcome.receipt, { duplicateJobs });
  if (replacingJobs.length > 0) Object.assign(outcome.receipt, { replacingJobs });
  if (originals !== undefined) Object.assign(outcome.receipt, { originals });
  return outcome;
}
