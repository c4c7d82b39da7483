// Decides which records may join the open batch of a partition. An idempotent producer has at most five
// batches in flight per partition, so the batch size limits how much it can send per round trip. Otherwise
// small batches are better, because readers receive whole batches. A batch therefore grows beyond
// `batch.size` only while five small batches are not enough.
import type { ProducerSettings } from '../settings/producer-settings.ts';
import type { PartitionQueue } from './partition-queue.ts';
import type { ProducerBatch } from './producer-batch.ts';

/**
 * A batch stops growing at this number of records, because the leader scans a batch each time that a worker
 * takes some of its jobs.
 */
const MAX_GROWN_RECORDS = 512;
/**
 * A record with its own deadline joins only a batch that is at most this old, in ms. A batch whose response
 * is lost fails as a whole, so among records with equal timeouts, this is how much too early one can fail.
 */
export const MAX_SHARED_AGE_MS = 300;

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
