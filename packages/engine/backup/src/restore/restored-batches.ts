// The batches that a restore appends for the copy of a log. Contract: offsets and leader epochs stay, and every
// broker gets the same bytes, so a new leader can continue a log that another one has begun.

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

/** The IDs just below those of brokers. No cluster issues that many. */
const RETIRED_PRODUCER_IDS = 2 ** 48;

/** May change `batch`. */
export function restoredBatch(batch: Uint8Array, copy: RestoredCopy, codecs: Codecs): Uint8Array {
  const { endOffset, undecided, isSingleTopic } = copy;
  const header = readBatchHeader(batch);
  const { producerId, producerEpoch, baseSequence } = header;
  const tail = { cutOffset: endOffset, endOffset, undecided, isProgress: false };
  if (undecided.length > 0 && isRolledBack(batch, tail, codecs)) return toBlankBatch(batch);
  // Without the state of `__schedules`, these records would be delivered a second time.
  if (isSingleTopic && isScheduledBatch(header)) return toBlankBatch(batch);
  if (producerId < 0) return batch;
  if (isSingleTopic) {
    rewriteProducerState(batch, 0, restoredProducerId(producerId, copy), producerEpoch, baseSequence);
  } else if (!header.isTransactional && baseSequence >= 0 && producerId < FIRST_INTERNAL_PRODUCER_ID) {
    // A client that outlives the cluster continues after its lost batches. A log that knew its earlier
    // sequence numbers would reject the gap.
    rewriteProducerState(batch, 0, -1 as ProducerId, -1 as ProducerEpoch, -1);
  }
  return batch;
}

/**
 * The batches from `nextOffset` on that follow the chunks: a blank one if the log had no batch at its end, and
 * the markers of the transactions whose commit was decided.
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

/** The cluster that gets a single topic may use the same IDs. The log would drop their batches as retries. */
const restoredProducerId = (id: number, { isSingleTopic }: RestoredCopy): ProducerId =>
  (isSingleTopic
    ? FIRST_INTERNAL_PRODUCER_ID - RETIRED_PRODUCER_IDS + (id % RETIRED_PRODUCER_IDS)
    : id) as ProducerId;
