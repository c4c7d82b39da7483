// Splits a batch in two, because it is too large, or because some of its records are rejected or overdue.
// Records keep their order, timestamps, deadlines and callbacks.
import { invariant } from '@tidemark/core';
import { RecordCursor } from '@tidemark/record';
import type { Codecs } from '@tidemark/record';
import { sequenceAfter } from './partition-queue.ts';
import type { BatchPosition, ProducerBatch } from './producer-batch.ts';

/**
 * Splits a batch, which must contain at least two records. `newBatch` creates an empty batch.
 * `second` holds the indexes of the records for the second part, by default the second half.
 *
 * The parts take the sequence numbers of the batch, in order. With `second`, they also keep its attempts and
 * rejections. Halves start without attempts, so that finding a size that fits does not use up `retries`.
 */
export function splitBatch(
  batch: ProducerBatch,
  codecs: Codecs,
  newBatch: (position: BatchPosition, capacityBytes: number) => ProducerBatch,
  second?: ReadonlySet<number>,
): readonly ProducerBatch[] {
  const half = Math.ceil(batch.recordCount / 2);
  const cursor = new RecordCursor({ codecs, checkCrcs: false, maxInflatedBytes: batch.builder.sizeBytes });
  cursor.load(batch.build({}));
  const callbacks = new Map(batch.handOver().map((each) => [each.index, each]));
  const share = second === undefined ? 0.5 : second.size / batch.recordCount;
  const { topic, partition, ordinal, span, createdAtMs, defaultDeadlineMs } = batch;
  // Divide the batch's range of ordinals in proportion to the record counts. Always halving the range would
  // exhaust floating-point precision when single records are split off repeatedly.
  const parts = [1 - share, share].map((fraction, at) =>
    newBatch(
      {
        topic,
        partition,
        ordinal: ordinal + at * (1 - share) * span,
        span: fraction * span,
        createdAtMs,
        defaultDeadlineMs,
      },
      Math.ceil(batch.builder.sizeBytes * fraction) + 1024,
    ),
  );
  let index = 0;
  while (cursor.next()) {
    const part = parts[(second?.has(index) ?? index >= half) ? 1 : 0]!;
    const { callback, deadlineMs } = callbacks.get(index) ?? {};
    part.append(cursor.timestampMs, cursor.key(), cursor.value(), cursor.headers(), callback, deadlineMs);
    index += 1;
  }
  invariant(cursor.failure === undefined && index === batch.recordCount, 'what was encoded can be decoded');
  shareSequence(batch, parts);
  const { attempts, rejections } = batch;
  for (const part of parts) {
    if (second !== undefined) Object.assign(part, { attempts, rejections });
    part.isInDoubt = batch.isInDoubt;
    part.findCancelled();
  }
  return parts;
}

function shareSequence({ identity }: ProducerBatch, parts: readonly ProducerBatch[]): void {
  if (identity === undefined) return;
  let { baseSequence } = identity;
  for (const part of parts) {
    part.identify({ ...identity, baseSequence });
    baseSequence = sequenceAfter(baseSequence, part.recordCount);
  }
}
