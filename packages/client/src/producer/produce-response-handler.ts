// Decides what happens to batches after a produce request: complete, fail, split or retry, with the same or
// new sequence numbers. Synchronous and free of I/O.
import {
  invariant,
  partitionName,
  TidemarkError,
  type Clock,
  type ErrorName,
  type Failure,
} from '@tidemark/core';
import { failureFromDetail } from '@tidemark/grpc';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import { isStaleMetadataError } from '../metadata/stale-metadata.ts';
import type { ProducerSettings } from '../settings/producer-settings.ts';
import { isMissingTopicError } from './outdated-batches.ts';
import type { PartitionQueue } from './partition-queue.ts';
import type { ProduceResponse } from './produce-connection.ts';
import {
  classifyProduceError,
  isRejection,
  isTooLarge,
  isTransientRejection,
  isUnknownOutcome,
  type ProduceErrorAction,
} from './produce-errors.ts';
import type { ProducerBatch } from './producer-batch.ts';
import type { ProducerIdSource } from './producer-identity.ts';
import type { ProducerMetrics } from './producer-metrics.ts';
import type { BatchReceipt } from './receipt.ts';

export interface ProduceResponseHandlerOptions {
  readonly settings: ProducerSettings;
  readonly clock: Clock;
  readonly random: () => number;
  readonly metadata: ClusterMetadata;
  /** Undefined without idempotence. */
  readonly identity: ProducerIdSource | undefined;
  readonly metrics: ProducerMetrics;
  /** See `ProducerOptions`. */
  readonly maxThrottledAttempts: number;
  /** The batch is complete. Exactly one of receipt and error is given. */
  readonly onSettled: (
    batch: ProducerBatch,
    receipt: BatchReceipt | undefined,
    error: TidemarkError | undefined,
  ) => void;
  /** The batch has left the queue's window. Its memory can be reused. */
  readonly onReleased: (batch: ProducerBatch) => void;
  /** See `splitBatch`. */
  readonly split: (batch: ProducerBatch, second?: ReadonlySet<number>) => readonly ProducerBatch[];
  /** The queue has batches to retry. */
  readonly onGivenBack: (queue: PartitionQueue) => void;
}

/** The batches of one partition in one request. They are appended and acknowledged together. */
export interface SentBatches {
  readonly queue: PartitionQueue;
  /** Contains more than one batch only if none of them was sent before. */
  readonly batches: readonly ProducerBatch[];
}

interface SentBatch {
  readonly queue: PartitionQueue;
  readonly batch: ProducerBatch;
}

type PartitionResponse = ProduceResponse['results'][number];

const WRITTEN: BatchReceipt = {
  topicId: '',
  baseOffset: -1,
  logAppendTimeMs: -1,
  leaderEpoch: -1,
  inSyncReplicas: [],
  onDisk: false,
  duplicate: false,
};

export class ProduceResponseHandler {
  readonly #options: ProduceResponseHandlerOptions;

  constructor(options: ProduceResponseHandlerOptions) {
    this.#options = options;
  }

  /** Handles the response to a request. `response` is undefined with acks=0. */
  onResponse(sent: readonly SentBatches[], response: ProduceResponse | undefined): void {
    sent.forEach((entry, index) => {
      if (response === undefined) this.#succeedAll(entry, WRITTEN);
      else this.#handleResult(entry, resultFor(entry.batches[0]!, response, index));
    });
  }

  /**
   * Splits the queue's next batch, which was never sent. A single record fails, because its `sizeBytes`
   * exceed max.request.size.
   */
  tooLarge(queue: PartitionQueue, batch: ProducerBatch, sizeBytes: number): void {
    const { settings, metrics, split, onSettled, onReleased } = this.#options;
    if (batch.recordCount > 1) {
      metrics.batchesSplit += 1;
      const parts = split(batch);
      for (const part of parts) part.chosenFor = batch.chosenFor;
      queue.replaceWaiting(batch, parts);
    } else {
      queue.replaceWaiting(batch, []);
      const { maxRequestBytes, compression } = settings;
      const text = `a record for topic "${batch.topic}" has ${sizeBytes} bytes with compression.type=${compression}, above max.request.size (${maxRequestBytes})`;
      onSettled(batch, undefined, new TidemarkError('MESSAGE_TOO_LARGE', text));
    }
    onReleased(batch);
  }

  /** Handles a request without a response. The outcome of its batches is unknown. */
  lost(sent: readonly SentBatches[], error: TidemarkError): void {
    for (const entry of sent) this.#failedAll(entry, error, true);
  }

  /** The metadata now names a different leader than the broker that the queue's batches were sent to. */
  leadsElsewhere(queue: PartitionQueue): boolean {
    const leaderId = this.#options.metadata.partition(queue.topic, queue.partition)?.leaderId ?? -1;
    return leaderId >= 0 && leaderId !== queue.leaderId;
  }

  /**
   * Whether a batch in flight may be split if the leader rejects it. This needs an idempotent,
   * non-transactional producer, whose sequence numbers keep the parts in order. All earlier attempts must
   * also have been rejected: if one of them could still be stored, the leader would not recognize the parts
   * as its duplicates.
   */
  canSplit({ attempts, rejections }: ProducerBatch): boolean {
    const { identity, settings } = this.#options;
    return identity?.isTransactional === false && rejections === attempts - 1 && attempts <= settings.retries;
  }

  #handleResult(entry: SentBatches, result: PartitionResponse | undefined): void {
    const { metadata } = this.#options;
    const { topic, partition } = entry.queue;
    if (result === undefined) {
      const text = `the response does not contain ${partitionName(topic, partition)}`;
      this.#failedAll(entry, new TidemarkError('UNKNOWN_SERVER_ERROR', text), false);
      return;
    }
    const failed = failureFromDetail(result.error);
    if (failed === undefined) {
      this.#succeedAll(entry, result, result.duplicateJobs, result.replacingJobs, result.originals);
      return;
    }
    if (this.#failRecords(entry, result.invalidRecords, failed)) return;
    if (this.#splitToFit(entry, result.fittingRecords, failed)) return;
    const hint = result.currentLeader;
    const learned = hint !== null && metadata.learnLeader(result, hint);
    this.#failedAll(entry, TidemarkError.from(failed), result.error?.retriable === true, learned);
  }

  /**
   * Fails only the records that the leader has named, and resends the others. Returns false if the error
   * concerns whole batches, as it always does in a transaction.
   */
  #failRecords({ queue, batches }: SentBatches, indexes: readonly number[], failed: Failure): boolean {
    const { identity, split, onSettled, onReleased, onGivenBack } = this.#options;
    if (indexes.length === 0 || identity?.isTransactional === true) return false;
    queue.hasSequenceGap = true;
    const [batch, ...later] = batches as [ProducerBatch, ...ProducerBatch[]];
    const invalid = new Set(indexes.filter((index) => index >= 0 && index < batch.recordCount));
    if (batch.settled || invalid.size === 0 || invalid.size === batch.recordCount) return false;
    // The remaining records keep the batch's first sequence number. An earlier attempt of the whole batch may
    // still arrive and be valid by then, and the shared sequence number ensures that only one of the two is
    // stored.
    const [rest, rejected] = split(batch, invalid) as [ProducerBatch, ProducerBatch];
    for (const each of [rest, ...later]) each.rejections += 1;
    queue.replace(batch, [rest]);
    for (const each of later) queue.reenqueue(each);
    onSettled(rejected, undefined, finalError(rejected, TidemarkError.from(failed)));
    onReleased(rejected);
    onReleased(batch);
    onGivenBack(queue);
    return true;
  }

  /**
   * Resends the first `count` records, for which a bounded queue has space, as a batch of their own. Returns
   * false if no batch is split.
   */
  #splitToFit({ queue, batches }: SentBatches, count: number, failed: Failure): boolean {
    const { metrics, split, onReleased, onGivenBack } = this.#options;
    const [batch, ...later] = batches as [ProducerBatch, ...ProducerBatch[]];
    const isInBatch = count > 0 && count < batch.recordCount;
    if (!isInBatch || batch.settled || !queue.isFirstUnsettled(batch)) return false;
    metrics.batchesSplit += 1;
    const excess = Array.from({ length: batch.recordCount - count }, (_, at) => count + at);
    const parts = split(batch, new Set(excess));
    for (const each of [...parts, ...later]) each.rejections = each.attempts;
    queue.rejectedBy = TidemarkError.from(failed);
    queue.replace(batch, parts);
    for (const each of later) queue.reenqueue(each);
    onReleased(batch);
    onGivenBack(queue);
    return true;
  }

  /**
   * Completes the batches that one request has carried for a partition. They were appended consecutively, so
   * their offsets follow from the receipt's base offset.
   */
  #succeedAll(
    { queue, batches }: SentBatches,
    receipt: BatchReceipt,
    duplicateJobs: readonly number[] = [],
    replacingJobs: readonly number[] = [],
    originals: PartitionResponse['originals'] = [],
  ): void {
    const dropped = duplicateJobs.length === 0 ? undefined : new Set(duplicateJobs);
    const replacing = replacingJobs.length === 0 ? undefined : new Set(replacingJobs);
    const repeated = dropped && new Map(originals.map((original) => [original.index, original]));
    let { baseOffset } = receipt;
    for (const batch of batches) {
      // Read the count first: settling resets it.
      const { recordCount } = batch;
      const first = baseOffset - receipt.baseOffset;
      const isDuplicateJob = dropped && ((index: number): boolean => dropped.has(first + index));
      const hasReplacedJob = replacing && ((index: number): boolean => replacing.has(first + index));
      const originalOf = repeated && ((index: number) => repeated.get(first + index));
      this.#succeed({ queue, batch }, { isDuplicateJob, hasReplacedJob, originalOf, ...receipt, baseOffset });
      if (baseOffset >= 0) baseOffset += recordCount;
    }
  }

  #failedAll(
    { queue, batches }: SentBatches,
    error: TidemarkError,
    retriable: boolean,
    atOnce = false,
  ): void {
    // A transaction with a failed batch is aborted, so its errors leave no doubt.
    const leavesDoubt = isUnknownOutcome(error.error) && this.#options.identity?.isTransactional !== true;
    for (const batch of batches) {
      batch.lastError = error;
      batch.isInDoubt ||= leavesDoubt;
      if (isRejection(error.error)) batch.rejections += 1;
      else if (isMissingTopicError(error.error)) batch.misses += 1;
    }
    if (batches.length > 1 && !retriable && this.#options.identity?.hasFailed !== true) {
      // Retry the batches one by one to find the one that failed.
      for (const batch of batches) queue.reenqueue(batch);
      this.#options.onGivenBack(queue);
      return;
    }
    for (const batch of batches) this.#failed({ queue, batch }, error, retriable, atOnce);
  }

  #succeed({ queue, batch }: SentBatch, receipt: BatchReceipt): void {
    if (receipt.duplicate) this.#options.metrics.duplicateBatches += 1;
    queue.backoff.reset();
    queue.stored(batch);
    // The batch may have timed out earlier. Its callbacks have then already received an error.
    if (!batch.settled) this.#options.onSettled(batch, receipt, undefined);
    this.#options.onReleased(batch);
  }

  /** `atOnce` skips the backoff before the next attempt, because it goes to another broker. */
  #failed(entry: SentBatch, error: TidemarkError, retriable: boolean, atOnce = false): void {
    const { queue, batch } = entry;
    const { metadata, identity, metrics } = this.#options;
    if (isStaleMetadataError(error.error)) metadata.refreshSoon();
    const isBehindGap = error.error === 'OUT_OF_ORDER_SEQUENCE_NUMBER';
    if (!isBehindGap) queue.rejectedBy = isTransientRejection(error.error) ? error : undefined;
    const verdict = this.#verdict(entry, error.error, retriable);
    if (verdict === 'stored') {
      this.#succeed(entry, { ...WRITTEN, duplicate: true });
      return;
    }
    if (identity !== undefined && !identity.isTransactional && verdict !== 'retry') {
      if (leaveSequence(entry, verdict)) metrics.epochBumps += 1;
    }
    if (verdict === 'split') {
      metrics.batchesSplit += 1;
      queue.maxBatchBytes = Math.min(queue.maxBatchBytes, batch.builder.sizeBytes / 2);
      const parts = this.#options.split(batch);
      // Only a transaction continues its sequence. Otherwise the halves get new sequence numbers.
      if (identity?.isTransactional !== true) for (const part of parts) part.forgetIdentity();
      queue.replace(batch, parts);
      this.#options.onReleased(batch);
      this.#options.onGivenBack(queue);
    } else if (verdict === 'fail') {
      queue.discard(batch);
      const reported = finalError(batch, error);
      if (reported.retriable) queue.failRestOfCalls(batch);
      if (!batch.settled) this.#options.onSettled(batch, undefined, reported);
      this.#options.onReleased(batch);
    } else {
      const isExpected = queue.hasSequenceGap && error.error === 'OUT_OF_ORDER_SEQUENCE_NUMBER';
      if (!isExpected) this.#pause(queue, atOnce || this.leadsElsewhere(queue));
      queue.reenqueue(batch);
      this.#options.onGivenBack(queue);
    }
  }

  #pause(queue: PartitionQueue, atOnce: boolean): void {
    const { settings, metadata } = this.#options;
    if (atOnce) {
      // Failures of the previous leader do not count for the new one. The new leader may not know about its
      // election yet.
      queue.backoff.cancel();
      return;
    }
    queue.backoff.resetIfNewLeader(metadata.learnedAt(queue.topic, queue.partition));
    queue.backoff.begin(settings.retryBackoff, this.#options);
  }

  #verdict({ queue, batch }: SentBatch, error: ErrorName, retriable: boolean): ProduceErrorAction {
    const { settings, clock, identity, maxThrottledAttempts } = this.#options;
    const verdict = classifyProduceError(error, {
      idempotent: identity !== undefined,
      transactional: identity?.isTransactional === true,
      isFirst: queue.isFirstUnsettled(batch),
      recordCount: batch.recordCount,
      retriable,
    });
    if (verdict === 'stored' || verdict === 'fail') return verdict;
    const nowMs = clock.monotonicMs();
    const lacksReplicas = error === 'NOT_ENOUGH_REPLICAS' && !batch.mayBeStored;
    const spent =
      (batch.isOverdue(nowMs) && (batch.mayBeStored || batch.overduePart(nowMs) === undefined)) ||
      (lacksReplicas && nowMs - batch.createdAtMs >= settings.notEnoughReplicasTimeoutMs) ||
      (error === 'THROTTLING_QUOTA_EXCEEDED' && batch.rejections >= maxThrottledAttempts);
    const isPointless = batch.settled || spent || identity?.hasFailed === true;
    return isPointless || batch.attempts > settings.retries ? 'fail' : verdict;
  }
}

/**
 * Returns the error to report for a failed batch. A refusal such as NOT_ENOUGH_REPLICAS or a missing ACL
 * promises that nothing was stored, so it becomes REQUEST_TIMED_OUT if an earlier attempt may have stored the
 * batch. Only a batch that is too large keeps its error, because the leader then looks for that attempt.
 */
export function finalError(batch: ProducerBatch, error: TidemarkError): TidemarkError {
  const name = error.error;
  const isInDoubt = isTransientRejection(name) ? batch.mayBeStored : batch.isInDoubt;
  if (!isInDoubt || isUnknownOutcome(name) || isTooLarge(name)) return error;
  const text = `${partitionName(batch.topic, batch.partition)}: an attempt may have been stored; the last error was: ${error.message}`;
  return new TidemarkError('REQUEST_TIMED_OUT', text, { cause: error });
}

/**
 * Releases the batch's sequence numbers, even if the batch failed: later batches would otherwise wait for
 * them forever. Returns true if the producer epoch must be raised.
 */
function leaveSequence({ queue, batch }: SentBatch, verdict: ProduceErrorAction): boolean {
  if (verdict === 'retry-new-id') return queue.forgetProducerId();
  return verdict === 'fail' ? queue.abandonSequence(batch) : queue.resetSequence(batch);
}

/**
 * Returns the result for the batch's partition. It is normally at the same index as in the request; otherwise
 * all results are searched.
 */
function resultFor(
  batch: ProducerBatch,
  response: ProduceResponse,
  index: number,
): PartitionResponse | undefined {
  const isFor = (result: PartitionResponse | undefined): boolean =>
    result?.topic === batch.topic && result.partition === batch.partition;
  const expected = response.results[index];
  invariant(batch.attempts > 0, 'an answered batch was sent');
  return isFor(expected) ? expected : response.results.find(isFor);
}
