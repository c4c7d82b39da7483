// What happens after an append: waits until `acks` is satisfied, and turns the result into the outcome for the producer.

import { type Clock, failure, type Failure, type Offset, partitionName, TidemarkError } from '@tidemark/core';
import { offsetAfter, type Partition, type SuccessfulAppend } from '../partition.ts';
import type { AcksLevel, ProduceOutcome, ProduceRequest } from '../requests.ts';

/** Batches that are in the log, but not acknowledged yet. */
export interface UnacknowledgedAppend {
  readonly partition: Partition;
  readonly appended: SuccessfulAppend;
  /** See `ProducedBatches`. */
  readonly shift: number | undefined;
  /** Resolves with undefined when acknowledged, or with the error. */
  acknowledged: Promise<Failure | undefined>;
  /** See `AppendReceipt`. Set when the batches are acknowledged. */
  duplicateJobs?: readonly number[];
}

/** The outcome is that of a rejection. */
export type AppendAttempt = UnacknowledgedAppend | ProduceOutcome;

/** Resolves when all appends of a request are acknowledged, or at its timeout. Counts instead of combining promises, which would take a dozen more. */
export function settle(
  clock: Clock,
  { acks, timeoutMs }: ProduceRequest,
  attempts: readonly AppendAttempt[],
): Promise<readonly ProduceOutcome[]> {
  return new Promise((resolve, reject) => {
    const outcomes: (ProduceOutcome | undefined)[] = [];
    const finish = (): void => {
      timer.cancel();
      resolve(
        outcomes.map(
          (outcome, at) => outcome ?? timedOut(attempts[at] as UnacknowledgedAppend, acks, timeoutMs),
        ),
      );
    };
    const timer = clock.setTimer(timeoutMs, finish);
    let pending = 0;
    for (const [at, attempt] of attempts.entries()) {
      outcomes.push('acknowledged' in attempt ? undefined : attempt);
      if (!('acknowledged' in attempt)) continue;
      pending += 1;
      attempt.acknowledged.then((failed) => {
        outcomes[at] = failed === undefined ? receiptOf(attempt) : outcomeOf(attempt.partition, failed);
        if (--pending === 0) finish();
      }, reject);
    }
    if (pending === 0) finish();
  });
}

function timedOut({ partition }: UnacknowledgedAppend, acks: AcksLevel, timeoutMs: number): ProduceOutcome {
  const message = `acks=${acks} was not satisfied within ${timeoutMs} ms; the batch may still be committed`;
  return outcomeOf(partition, failure('REQUEST_TIMED_OUT', message));
}

/** Resolves with undefined when a single append is committed, or with the error. */
export async function waitForCommit(
  partition: Partition,
  appended: SuccessfulAppend,
  { clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number },
): Promise<Failure | undefined> {
  let expire: (value: Failure) => void = () => undefined;
  const expired = new Promise<Failure>((resolve) => {
    expire = resolve;
  });
  const message = `not committed within ${timeoutMs} ms; it may still be committed`;
  const timer = clock.setTimer(timeoutMs, () => expire(failure('REQUEST_TIMED_OUT', message)));
  const outcome = await Promise.race([acknowledgement(partition, appended, 'all'), expired]);
  timer.cancel();
  return outcome;
}

export function acknowledgement(
  partition: Partition,
  appended: SuccessfulAppend,
  acks: AcksLevel,
): Promise<Failure | undefined> {
  switch (acks) {
    case 'none':
      return Promise.resolve(undefined);
    case 'leader':
      return appended.written.then(
        () => partition.isolation,
        (cause: unknown) => unwritten(partition, cause),
      );
    case 'all':
      // Whichever comes first: the commit, or a failed write, after which the batch cannot be committed.
      return new Promise((resolve) => {
        void partition.whenCommitted(offsetAfter(appended.lastOffset)).then(resolve);
        appended.written.catch((cause: unknown) => resolve(unwritten(partition, cause)));
      });
  }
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

function receiptOf({ partition, appended, shift = 0, duplicateJobs }: UnacknowledgedAppend): ProduceOutcome {
  const { topic, topicId, index, log } = partition;
  const outcome = {
    topic,
    topicId,
    partition: index,
    receipt: {
      baseOffset: (appended.duplicate ? appended.baseOffset : appended.baseOffset + shift) as Offset,
      logAppendTimeMs: appended.logAppendTimeMs,
      logStartOffset: log.logStartOffset,
      leaderEpoch: partition.leaderEpoch,
      inSyncReplicas: partition.inSyncReplicas,
      onDisk: partition.localLog.flushedOffset > appended.lastOffset,
      duplicate: appended.duplicate,
    },
  };
  return duplicateJobs === undefined
    ? outcome
    : { ...outcome, receipt: { ...outcome.receipt, duplicateJobs } };
}
