// Decides which records may join the open batch of a partition. An idempotent producer has at most five
// batches in flight per partition, so the batch size limits how much it can send per round trip. Otherwise
// small batches are better, because readers receive whole batches. A batch therefore grows beyond
// `batch.size` only while five small batches are not enough.
import type { ProducerSettings } from '../settings/producer-settings.ts';
import type { PartitionQueue } from './partition-queue.ts';
import type { CancellableCallback, ProducerBatch } from './producer-batch.ts';

/**
 * A batch stops growing at this number of records, because the leader scans a batch each time that a worker
 * takes some of its jobs.
 */
const MAX_GROWN_RECORDS = 512;
/**
 * How much earlier than its own deadline a record may time out, in ms. Some slack is needed because all
 * records of a batch share one deadline.
 */
const DEADLINE_SLACK_MS = 20;
/**
 * Replaces `DEADLINE_SLACK_MS` while the partition has the maximum number of batches in flight. The value is
 * a fraction of the timeout: 300 ms of two minutes. If a new batch had to begin every 20 ms, five batches in
 * flight could not keep up once a round trip takes more than 100 ms.
 */
const BLOCKED_SLACK_SHARE = 1 / 400;

/** The size at which the open batch is full. */
export function batchLimitBytes(queue: PartitionQueue, settings: ProducerSettings): number {
  const { batchSizeBytes, maxBatchesInFlight } = settings;
  const isBusy =
    queue.batchesAhead + 1 >= maxBatchesInFlight || queue.heldBytes > maxBatchesInFlight * batchSizeBytes;
  const mayGrow =
    isBusy &&
    // Keep batches small while the leader rejects them, because a rejected batch is resent repeatedly.
    queue.rejectedBy === undefined &&
    queue.open!.recordCount < MAX_GROWN_RECORDS;
  return Math.max(batchSizeBytes, mayGrow ? Math.min(settings.maxBatchBytes, queue.maxBatchBytes) : 0);
}

/**
 * Whether a batch must be split because it exceeds a limit that was not known while it grew: the send window,
 * or the size learned from a broker's rejection.
 */
export function isOvergrown(
  queue: PartitionQueue,
  batch: ProducerBatch,
  windowBytes: number,
  settings: ProducerSettings,
): boolean {
  // `maxBatchBytes` is half the size of a rejected batch. Allow 50% more, because a split does not give
  // exactly equal halves and the larger half may fit too.
  const limitBytes = Math.min(1.5 * queue.maxBatchBytes, windowBytes);
  return batch.recordCount > 1 && batch.builder.sizeBytes > Math.max(settings.batchSizeBytes, limitBytes);
}

/**
 * Whether a record with this deadline may join the open batch. The batch must expire no later than the
 * record, and only slightly earlier.
 */
export function expiresWithOpenBatch(
  queue: PartitionQueue,
  settings: ProducerSettings,
  deadlineMs: number,
  callback: CancellableCallback | undefined,
): boolean {
  if (deadlineMs === Infinity) return true;
  const batch = queue.open!;
  const earlierMs = deadlineMs - batch.deadlineMs;
  if (earlierMs <= DEADLINE_SLACK_MS) return earlierMs >= 0;
  // A record with an abort signal does not get the larger slack, because a cancelled record is dropped only
  // if all other records in its batch are cancelled too.
  if (queue.windowUsed < settings.maxBatchesInFlight || callback?.signal !== undefined) return false;
  return earlierMs <= (batch.deadlineMs - batch.createdAtMs) * BLOCKED_SLACK_SHARE;
}
