// Validates costly batches without blocking the event loop: large compressed ones on the `BatchWorker`, the
// others within a budget per turn, which also paces the stages that follow.
//
// Contract: the result is that of `validateBatches`. The requests of a partition
// finish in call order. Waiting requests hold no copies, and stay charged to their calls.

import type { Clock } from '@tidemark/core';
import { EventLoopBudget, type BatchWorker } from '@tidemark/log';
import {
  BATCH_HEADER_BYTES,
  batchCompression,
  batchRecordCount,
  batchSizeBytes,
  BatchValidation,
  type RejectedBatches,
  type ValidatedBatch,
  type ValidatedBatches,
  type ValidationRules,
} from '@tidemark/record';
import type { Partition } from '../partition.ts';

export type ValidationResult = ValidatedBatches | RejectedBatches;

/** A request with up to this many uncompressed records and partitions is too quick to be worth pacing. */
const MAX_UNPACED_RECORDS = 4_000;
const MAX_UNPACED_PARTITIONS = 256;
/**
 * What the later stages cost, as parts of `BatchWorker.inlineBytes`. A turn then has about 512 batches, or
 * 4,096 records of the kind that those stages have to read and rewrite.
 */
const BATCH_COST = 1 / 128;
const REWRITTEN_RECORD_COST = 1 / 1_024;

export interface ValidationRequest {
  /** The number of partitions in the produce request. */
  readonly partitionCount: number;
  readonly partition: Partition;
  readonly bytes: Uint8Array;
  readonly rules: ValidationRules;
  /** What the append will spend on compressing each byte. See `COMPRESSION_COST`. */
  readonly compressionCost: number;
  /** See `ProduceRequest`. */
  readonly chargeTime: ((workedMs: number) => void) | undefined;
}

export class ValidationQueue {
  readonly #clock: Clock;
  readonly #worker: BatchWorker;
  readonly #budget: EventLoopBudget;
  /** The last waiting request of each partition. */
  readonly #last = new Map<Partition, Promise<void>>();

  constructor(clock: Clock, worker: BatchWorker) {
    this.#clock = clock;
    this.#worker = worker;
    this.#budget = new EventLoopBudget(clock, worker.inlineBytes);
  }

  /**
   * Returns whether a request must go through this queue, because it has a compressed batch, many records or
   * many partitions, or an earlier request of the partition is waiting. If not, the caller can validate and
   * append the batches now.
   */
  isNeeded(partition: Partition, bytes: Uint8Array, partitionCount: number): boolean {
    let recordCount = 0;
    for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length;) {
      if (batchCompression(bytes, at) !== 'none') return true;
      recordCount += batchRecordCount(bytes, at);
      at += Math.max(BATCH_HEADER_BYTES, batchSizeBytes(bytes, at));
    }
    const isLarge =
      recordCount * partitionCount > MAX_UNPACED_RECORDS || partitionCount > MAX_UNPACED_PARTITIONS;
    return isLarge || this.#last.has(partition);
  }

  /**
   * Returns the result during this call if possible. A caller that awaits the promise at once resumes before
   * any later request of the partition.
   */
  validate(request: ValidationRequest): ValidationResult | Promise<ValidationResult> {
    const { partition } = request;
    const validation = new BatchValidation(request.bytes, request.rules);
    const previous = this.#last.get(partition);
    const large = previous === undefined ? this.#checkInline(request, validation) : undefined;
    if (previous === undefined && validation.result !== undefined) return validation.result;

    const result = Promise.resolve(previous).then(() => this.#checkRest(request, validation, large));
    const release = (): void => {
      if (this.#last.get(partition) === done) this.#last.delete(partition);
    };
    const done = result.then(release, release);
    this.#last.set(partition, done);
    return result;
  }

  /** Checks batches while the budget lasts. Stops at a batch that the worker must check, and returns it. */
  #checkInline(request: ValidationRequest, validation: BatchValidation): ValidatedBatch | undefined {
    const { bytes, rules } = request;
    while (validation.result === undefined && this.#budget.pause === undefined) {
      const startedMs = this.#clock.monotonicMs();
      const batch = validation.next();
      const records =
        batch && this.#budget.inflate(bytesOf(batch, bytes), rules.codecs, rules.maxInflatedBytes);
      if (batch !== undefined && records !== undefined) validation.checkRecords(batch, records);
      const cost = batch === undefined ? 0 : laterCost(request, batch);
      const compressionBytes = (batch?.sizeBytes ?? 0) * request.compressionCost;
      this.#budget.spend(startedMs, cost * this.#worker.inlineBytes + compressionBytes);
      if (records === undefined) return batch;
    }
    return undefined;
  }

  async #checkRest(
    request: ValidationRequest,
    validation: BatchValidation,
    first: ValidatedBatch | undefined,
  ): Promise<ValidationResult> {
    for (let large = first; ;) {
      // Yield even if there is no large batch, so that partitions that are already waiting get the next turn
      // first.
      await (large && this.#checkOnWorker(request, validation, large));
      while (validation.result === undefined && this.#budget.pause !== undefined) await this.#budget.pause;
      const result = validation.result ?? request.partition.checkLeader(undefined);
      if (result !== undefined) return result;
      const startedMs = this.#clock.monotonicMs();
      large = this.#checkInline(request, validation);
      request.chargeTime?.(this.#clock.monotonicMs() - startedMs);
    }
  }

  /** Each task is a single batch, so that partitions take turns on the worker. */
  async #checkOnWorker(
    request: ValidationRequest,
    validation: BatchValidation,
    header: ValidatedBatch,
  ): Promise<void> {
    // Leave out the codecs, because functions cannot be sent to another thread.
    const rules = { ...request.rules, codecs: undefined };
    const { result, workedMs } = await this.#worker.run({
      name: 'check',
      batch: bytesOf(header, request.bytes),
      options: { header, rules },
    });
    request.chargeTime?.(workedMs);
    if (!result.ok) {
      validation.finish(header, { error: result.error, text: `could not be validated. ${result.message}` });
      return;
    }
    validation.finish(result.header, result.fault);
  }
}

function laterCost({ partitionCount }: ValidationRequest, batch: ValidatedBatch): number {
  const isRewritten = batch.hasRecordId === true || batch.hasJobId === true || batch.hasMarkedHeader === true;
  return (
    (partitionCount > MAX_UNPACED_PARTITIONS ? BATCH_COST : 0) +
    (isRewritten ? batch.recordCount * REWRITTEN_RECORD_COST : 0)
  );
}

function bytesOf({ at, sizeBytes }: ValidatedBatch, bytes: Uint8Array): Uint8Array {
  return bytes.subarray(at, at + sizeBytes);
}
