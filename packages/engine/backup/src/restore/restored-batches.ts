// Turns the batches of a log copy into the batches that a restore appends. Offsets and leader epochs are
// preserved, and the result is the same on every broker, so a new leader can continue a download that another
// leader began.

import type { RestoredCopy } from '@tidemark/controller';
import {
  FIRST_INTERNAL_PRODUCER_ID,
  type LeaderEpoch,
  type Offset,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import {
  buildEndTxnBatch,
  isScheduledBatch,
  readBatchHeader,
  rewriteBatch,
  rewriteProducerState,
  toBlankBatch,
  type Codecs,
} from '@tidemark/record';
import { isRolledBack } from '@tidemark/replica';

/**
 * The size of the range into which a single-topic restore maps producer IDs. The range lies just below the
 * IDs that brokers use internally, and no cluster issues enough IDs to reach it.
 */
const RETIRED_PRODUCER_IDS = 2 ** 48;

/**
 * Returns the batch to append in place of a copied batch. Rolled-back batches become blank, and producer IDs
 * are rewritten where necessary. The function may modify `batch` in place.
 */
export function restoredBatch(batch: Uint8Array, copy: RestoredCopy, codecs: Codecs): Uint8Array {
  const { endOffset, undecided, isSingleTopic } = copy;
  const header = readBatchHeader(batch);
  const { producerId, producerEpoch, baseSequence } = header;
  const tail = { cutOffset: endOffset, endOffset, undecided, isProgress: false };
  if (undecided.length > 0 && isRolledBack(batch, tail, codecs)) return toBlankBatch(batch);
  // Blank out scheduled records when only one topic is restored. `__schedules`, which knows whether they were
  // delivered, is not restored, so they would be delivered a second time.
  if (isSingleTopic && isScheduledBatch(header)) return toBlankBatch(batch);
  if (producerId < 0) return batch;
  if (isSingleTopic) {
    rewriteProducerState(batch, 0, restoredProducerId(producerId, copy), producerEpoch, baseSequence);
  } else if (!header.isTransactional && baseSequence >= 0 && producerId < FIRST_INTERNAL_PRODUCER_ID) {
    // Remove the producer ID and sequence number. A producer that outlives the lost cluster continues with
    // sequence numbers from after the backup, and a log that knew its older numbers would reject the gap.
    rewriteProducerState(batch, 0, -1 as ProducerId, -1 as ProducerEpoch, -1);
  }
  return batch;
}

/**
 * Returns the batches that complete a restored log, leaving out any below `nextOffset`. A blank batch extends
 * the log to the copy's end offset if the copied batches stop short of it. A commit marker follows for each
 * transaction whose commit was already decided at the backup.
 */
export function closingBatches(
  copy: RestoredCopy,
  nextOffset: number,
  findEpoch: (producerId: ProducerId) => number | undefined,
): readonly Uint8Array[] {
  const { committedProducerIds, endOffset, leaderEpoch, takenMs: timestampMs } = copy;
  const marker = (id: number): Uint8Array => {
    const producerId = restoredProducerId(id, copy);
    const producerEpoch = (findEpoch(producerId) ?? 0) as ProducerEpoch;
    return buildEndTxnBatch({ type: 'commit', producerId, producerEpoch, coordinatorEpoch: 0, timestampMs });
  };
  return [toBlankBatch(marker(0)), ...committedProducerIds.map(marker)].flatMap((batch, at) => {
    const offset = endOffset - 1 + at;
    if (offset < nextOffset) return [];
    rewriteBatch(batch, 0, offset as Offset, leaderEpoch as LeaderEpoch);
    return [batch];
  });
}

/**
 * Maps a producer ID into an unused range if a single topic is restored. The target cluster may have given
 * the same ID to another producer, whose batches the log would then drop as duplicates.
 */
const restoredProducerId = (id: number, { isSingleTopic }: RestoredCopy): ProducerId =>
  (isSingleTopic
    ? FIRST_INTERNAL_PRODUCER_ID - RETIRED_PRODUCER_IDS + (id % RETIRED_PRODUCER_IDS)
    : id) as ProducerId;
