// Decides which records may join the open batch of a partition. An idempotent producer has at most five batches in
// flight there, so their size limits what it can send in a round trip. Small batches are better for everything else,
// because readers get whole batches. So a batch grows only while five small ones are not enough.
import type { ProducerSettings } from '../settings/producer-settings.ts';
import type { PartitionQueue } from './partition-queue.ts';
import type { CancellableCallback, ProducerBatch } from './producer-batch.ts';

/** A leader walks through a batch each time that a worker takes some of its jobs. */
const MAX_GROWN_RECORDS = 512;
/** The records of a batch fail together, so a record with a deadline of its own can fail this much earlier, in ms. */
const DEADLINE_SLACK_MS = 20;
/**
 * The slack while the partition can send nothing, as a share of the timeout: 300 ms of two minutes. With a batch for
 * every 20 ms, a producer would fall behind at any rate if a round trip takes more than 100 ms.
 */
const BLOCKED_SLACK_SHARE = 1 / 400;

/** The size at which the open batch is full. */
export function batchLimitBytes(queue: PartitionQueue, settings: ProducerSettings): number {
  const { batchSizeBytes, maxBatchesInFlight } = settings;
  const isBusy =
    queue.batchesAhead + 1 >= maxBatchesInFlight || queue.heldBytes > maxBatchesInFlight * batchSizeBytes;
  const mayGrow =
    isBusy &&
    // A refused batch is sent again and again.
    queue.rejectedBy === undefined &&
    queue.open!.recordCount < MAX_GROWN_RECORDS;
  return Math.max(batchSizeBytes, mayGrow ? Math.min(settings.maxBatchBytes, queue.maxBatchBytes) : 0);
}

/** Whether a batch has grown beyond a limit that was not known at the time. */
export function isOvergrown(
  queue: PartitionQueue,
  batch: ProducerBatch,
  windowBytes: number,
  settings: ProducerSettings,
): boolean {
  // The halves of a refused batch are not exactly equal, and both may fit.
  const limitBytes = Math.min(1.5 * queue.maxBatchBytes, windowBytes);
  return batch.recordCount > 1 && batch.builder.sizeBytes > Math.max(settings.batchSizeBytes, limitBytes);
}

/** Whether a record with this deadline may join the open batch. It must not be sent later, nor fail long before. */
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
  // A cancelled record is dropped only if all others in its batch are cancelled too.
  if (queue.inFlight < settings.maxBatchesInFlight || callback?.signal !== undefined) return false;
  return earlierMs <= (batch.deadlineMs - batch.createdAtMs) * BLOCKED_SLACK_SHARE;
}
