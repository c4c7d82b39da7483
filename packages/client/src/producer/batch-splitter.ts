// Splits a batch in two, because it is too large or a broker has rejected some of its records. Records keep
// their order, timestamps and callbacks.
import { invariant } from '@tidemark/core';
import { RecordCursor } from '@tidemark/record';
import type { Codecs } from '@tidemark/record';
import type { DeliveryCallback } from './receipt.ts';
import type { BatchPosition, ProducerBatch } from './producer-batch.ts';

/**
 * Splits a batch, which must be built and contain at least two records. `newBatch` creates an empty batch.
 * `second` holds the indexes of the records for the second part, by default the second half.
 */
export function splitBatch(
  batch: ProducerBatch,
  codecs: Codecs,
  newBatch: (position: BatchPosition, capacityBytes: number) => ProducerBatch,
  second?: ReadonlySet<number>,
): readonly ProducerBatch[] {
  const half = Math.ceil(batch.recordCount / 2);
  const callbacks = new Map<number, DeliveryCallback>();
  const cursor = new RecordCursor({ codecs, checkCrcs: false, maxInflatedBytes: batch.builder.sizeBytes });
  cursor.load(batch.bytes);
  for (const { index, callback } of batch.handOver()) callbacks.set(index, callback);
  const share = second === undefined ? 0.5 : second.size / batch.recordCount;
  const { topic, partition, ordinal, span, createdAtMs, deadlineMs } = batch;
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
        deadlineMs,
      },
      Math.ceil(batch.builder.sizeBytes * fraction) + 1024,
    ),
  );
  let index = 0;
  while (cursor.next()) {
    const part = parts[(second?.has(index) ?? index >= half) ? 1 : 0]!;
    part.append(cursor.timestampMs, cursor.key(), cursor.value(), cursor.headers(), callbacks.get(index));
    index += 1;
  }
  invariant(cursor.failure === undefined && index === batch.recordCount, 'what was encoded can be decoded');
  return parts;
}
