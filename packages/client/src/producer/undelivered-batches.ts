// Fails batches that cannot be delivered: after delivery.timeout.ms, without a producer ID, or because their
// transaction is aborted. Batches in flight keep their memory and position until they get a response, because
// they may still be on the wire.
//
// Records with different deadlines share a batch, and each fails at its own. The exception is a batch that
// may be stored and must be sent again: it cannot change, so it fails as a whole at its earliest deadline.
// The later records of its calls then fail too; see `PartitionQueue.failRestOfCalls`.
import { DeadlineTimer, partitionName, TidemarkError } from '@tidemark/core';
import type { Clock } from '@tidemark/core';
import type { TopicInfo } from '../metadata/cluster-info.ts';
import { isOutdated, PartitionsChanged } from './outdated-batches.ts';
import type { PartitionQueue } from './partition-queue.ts';
import type { ProducerBatch } from './producer-batch.ts';
import type { ProducerIdSource } from './producer-identity.ts';
import type { ProducerSender } from './producer-sender.ts';
import type { RecordAccumulator } from './record-accumulator.ts';

export interface UndeliveredBatchesOptions {
  readonly clock: Clock;
  readonly deliveryTimeoutMs: number;
  readonly accumulator: RecordAccumulator;
  readonly sender: ProducerSender;
  readonly identity: ProducerIdSource | undefined;
  readonly onFailed: (batch: ProducerBatch, error: TidemarkError) => void;
  /** See `splitBatch`. */
  readonly split: (batch: ProducerBatch, second: ReadonlySet<number>) => readonly ProducerBatch[];
  /** The batch has left its queue. */
  readonly onReleased: (batch: ProducerBatch) => void;
}

export class UndeliveredBatches {
  readonly #options: UndeliveredBatchesOptions;
  readonly #timer: DeadlineTimer;

  constructor(options: UndeliveredBatchesOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => this.expire());
  }

  /** Call this for each new deadline. One timer waits for the earliest. */
  watch(deadlineMs: number): void {
    this.#timer.setAt(deadlineMs);
  }

  /** Call this when records were cancelled. */
  dropCancelled(): void {
    this.#timer.setAt(this.#options.clock.monotonicMs());
  }

  /** Fails all records that are not in flight, including records that wait for memory or metadata. */
  failAll(error: TidemarkError): void {
    this.#options.accumulator.failWaiting(error);
    this.failBatches(() => error);
  }

  /** Fails all batches that are not in flight. */
  failBatches(errorFor: (batch: ProducerBatch) => TidemarkError): void {
    const { accumulator, sender } = this.#options;
    for (const queue of accumulator.queues()) {
      this.#abandon(queue, () => true, errorFor);
      sender.forget(queue);
    }
  }

  /** Fails the batches of one partition that were created until `untilMs` and are not in flight. */
  failPartition(queue: PartitionQueue, untilMs: number, error: TidemarkError): void {
    this.#abandon(
      queue,
      ({ createdAtMs }) => createdAtMs <= untilMs,
      () => error,
    );
  }

  /**
   * Fails the waiting batches that were partitioned for an earlier incarnation of the topic. Does nothing
   * unless the queue's next batch is outdated.
   */
  failOutdated(queue: PartitionQueue, topic: TopicInfo): void {
    const { next } = queue;
    if (next === undefined || !isOutdated(next, topic)) return;
    const error = new PartitionsChanged(topic);
    this.#abandon(
      queue,
      (batch) => isOutdated(batch, topic),
      () => error,
    );
  }

  close(): void {
    this.#timer.cancel();
  }

  /** Fails all overdue records. */
  expire(): void {
    const { clock, accumulator, sender, onFailed } = this.#options;
    const now = clock.monotonicMs();
    const isOld = (batch: ProducerBatch): boolean => batch.isOverdue(now);
    for (const batch of accumulator.batches) batch.findCancelled();
    for (const queue of accumulator.queues()) {
      for (const batch of queue.overdue(isOld)) {
        const part = batch.overduePart(now);
        if (part === undefined) onFailed(batch, this.#tooLate(queue, batch));
        else batch.failPart(part, this.#tooLate(queue, batch));
      }
      const overdue = new Set(
        queue
          .unsent()
          .filter(isOld)
          .map((batch) => this.#splitOffOverdue(queue, batch, now)),
      );
      this.#abandon(
        queue,
        (batch) => overdue.has(batch),
        (batch) => this.#tooLate(queue, batch),
      );
      for (const batch of overdue) queue.failRestOfCalls(batch);
    }
    for (const batch of accumulator.batches) if (!batch.settled) this.watch(batch.nextExpiryMs(now));
    sender.wake();
  }

  /** Returns the batch that must fail. If it is only a part, the other records wait ahead of it. */
  #splitOffOverdue(queue: PartitionQueue, batch: ProducerBatch, nowMs: number): ProducerBatch {
    const { accumulator, split, onReleased } = this.#options;
    const overdue = batch.mayBeStored || batch.settled ? undefined : batch.overduePart(nowMs);
    if (overdue === undefined) return batch;
    if (batch === queue.open) accumulator.openBatches.close(queue);
    const parts = split(batch, overdue);
    const { chosenFor, lastError } = batch;
    for (const part of parts) Object.assign(part, { chosenFor, lastError });
    queue.replaceWaiting(batch, parts);
    onReleased(batch);
    return parts[1]!;
  }

  #abandon(
    queue: PartitionQueue,
    matches: (batch: ProducerBatch) => boolean,
    errorFor: (batch: ProducerBatch) => TidemarkError,
  ): void {
    const { accumulator, onFailed, onReleased } = this.#options;
    for (const batch of queue.expire(matches)) {
      if (!batch.settled) onFailed(batch, errorFor(batch));
      accumulator.openBatches.forget(queue);
      onReleased(batch);
    }
  }

  #tooLate({ rejectedBy }: PartitionQueue, batch: ProducerBatch): TidemarkError {
    const { clock, deliveryTimeoutMs, identity } = this.#options;
    const cause = rejectedBy ?? batch.lastError ?? identity?.lastError;
    const why = cause === undefined ? '' : `; the last attempt failed: ${cause.message}`;
    const nowMs = clock.monotonicMs();
    const limit =
      nowMs < batch.defaultDeadlineMs
        ? `the ${Math.round(nowMs - batch.createdAtMs)} ms that the call had left`
        : `${deliveryTimeoutMs} ms (delivery.timeout.ms)`;
    const outcome = batch.followsFailure
      ? 'given up to keep the order, because an earlier record has failed'
      : `not delivered within ${limit} after ${batch.attempts} attempts`;
    const text = `${partitionName(batch.topic, batch.partition)}: ${outcome}${why}`;
    // Report the leader's rejection only if every attempt was rejected. Otherwise report a timeout, which
    // tells the application that the records may be stored.
    const isRejected = rejectedBy !== undefined && !batch.mayBeStored;
    return new TidemarkError(isRejected ? rejectedBy.error : 'REQUEST_TIMED_OUT', text, { cause });
  }
}
