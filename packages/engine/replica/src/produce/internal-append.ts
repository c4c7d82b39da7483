// The leader's part of a write of the `InternalProducer`. The access mode and the bindings apply as they do
// to a Produce request.

import { failure, isFailure, type Failure, type TimestampMs } from '@tidemark/core';
import { readBatchHeader, type Codecs } from '@tidemark/record';
import { checkWritable } from '../access-mode.ts';
import type { Partition, SuccessfulAppend } from '../partition.ts';
import { stageScheduledBatches, type ProducedBatches } from './scheduled-batches.ts';
import type { UnroutableRecords } from './unroutable-records.ts';
import type { WriteCheck } from './write-intent.ts';

interface InternalAppendOptions {
  readonly codecs: Codecs;
  readonly nowMs: TimestampMs;
  readonly unroutable: UnroutableRecords;
  readonly checkForwarding: WriteCheck;
}

/** `bytes` is one valid batch. The caller must have checked leadership in the same turn. */
export function appendInternal(
  partition: Partition,
  bytes: Uint8Array,
  { codecs, nowMs, unroutable, checkForwarding }: InternalAppendOptions,
): SuccessfulAppend | Failure {
  const batch = { at: 0, ...readBatchHeader(bytes) };
  if (partition.log.hasRestored(batch)) return failure('DUPLICATE_SEQUENCE_NUMBER');
  const sent: ProducedBatches = { ok: true, bytes, batches: [batch] };
  // A batch with a producer ID is a delivery from `__schedules`. It must not be rejected as unroutable,
  // because all deliveries with later sequence numbers would wait for it. A rejected dead letter blocks no
  // other write.
  const isAccepted = batch.producerId >= 0;
  // A delivery can wait for disk space, but a job is not finished until its dead letter is stored.
  const full = isAccepted && !partition.log.producers.isDuplicate(batch) ? partition.checkRoom() : undefined;
  if (full !== undefined) return full;
  const forwarding =
    checkWritable(partition, sent.batches) ?? unroutable.decide(partition, sent, checkForwarding, isAccepted);
  if (isFailure(forwarding)) return forwarding;
  const staged =
    forwarding === undefined
      ? sent
      : stageScheduledBatches(bytes, sent.batches, nowMs, codecs, undefined, forwarding);
  if (!staged.ok) return staged;
  return partition.append(staged.bytes, staged.batches, {
    mayExceedSegment: true,
    scheduledCount: staged.scheduledCount,
  });
}
