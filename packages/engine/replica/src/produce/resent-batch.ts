// The rules for a request with `resendAgeMs`, whose single batch may overlap earlier ones in any way. Its
// producer sends one batch at a time, so the log has every record up to the producer's last sequence.

import { failure, partitionName, type Failure } from '@tidemark/core';
import { sequenceDistance } from '@tidemark/log';
import {
  BATCH_HEADER_BYTES,
  batchBaseSequence,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  batchSizeBytes,
} from '@tidemark/record';
import type { AppendCheck, PendingAppend } from './pending-append.ts';

export interface StoredPrefix extends Failure {
  /** Earlier attempts have stored this many of the first records, and they are committed. */
  readonly storedRecords?: number;
}

/**
 * Sequences wrap around, so a distance above half of their range means that the batch is ahead of the log.
 */
const MAX_DISTANCE = 2 ** 30;

/**
 * Rejects a resent batch if the log may have forgotten its producer. A forgotten producer can continue with
 * any sequence, so the batch could be stored twice.
 */
export const resendCheck: AppendCheck = ({ request, entry, partition }) => {
  if (request.resendAgeMs === undefined || entry.bytes.length < BATCH_HEADER_BYTES) return undefined;
  const { producers } = partition.log;
  // Accept a recent resend: had an earlier attempt been stored, the log would still know the producer. This
  // avoids false rejections, because `mayHaveForgotten` is also true for some producers that never wrote
  // here.
  if (request.resendAgeMs < producers.minRetentionMs) return undefined;
  const producerId = batchProducerId(entry.bytes);
  if (producers.get(producerId) !== undefined || !producers.mayHaveForgotten(producerId)) return undefined;
  const name = partitionName(partition.topic, partition.index);
  return failure(
    'UNKNOWN_PRODUCER_ID',
    `${name} may have forgotten the earlier batches of producer ${producerId}`,
  );
};

/**
 * Returns the error that replaces any rejection of the batch if its first record is in the log. A stored
 * record must not be reported as refused, for example because `max.message.bytes` was lowered after the first
 * attempt. Without `resendAgeMs`, this applies only to a batch that is too large and completely stored. Its
 * producer would otherwise split it, and store the parts again.
 */
export function findStoredPrefix(
  { request, entry, partition }: PendingAppend,
  failed: Failure,
): StoredPrefix | undefined {
  const { bytes, currentLeaderEpoch } = entry;
  const mayOverlap = request.resendAgeMs !== undefined;
  if (!mayOverlap && failed.error !== 'MESSAGE_TOO_LARGE') return undefined;
  if (bytes.length < BATCH_HEADER_BYTES) return undefined;
  if (partition.checkLeader(currentLeaderEpoch) !== undefined) return undefined;
  const last = partition.log.producers.get(batchProducerId(bytes))?.batches.at(-1);
  if (last?.epoch !== batchProducerEpoch(bytes)) return undefined;
  const distance = sequenceDistance(batchBaseSequence(bytes), last.lastSequence);
  if (distance >= MAX_DISTANCE) return undefined;
  const isComplete = distance + 1 >= batchRecordCount(bytes) && batchSizeBytes(bytes) === bytes.length;
  if (!mayOverlap && !isComplete) return undefined;
  if (last.lastOffset >= partition.highWatermark) {
    return failure('NOT_ENOUGH_REPLICAS_AFTER_APPEND', 'the leader has the records, but too few replicas do');
  }
  const storedRecords = Math.min(distance + 1, batchRecordCount(bytes));
  return { ...failure('DUPLICATE_SEQUENCE_NUMBER'), storedRecords };
}
