// Stages the scheduled and forwarded records of a produce request before it is appended: moves them into
// control records, which consumers skip.

import { failure, totalByteLength, type Failure, type TimestampMs } from '@tidemark/core';
import { readBatchHeader, type Codecs, type ValidatedBatch } from '@tidemark/record';
import { stageScheduledRecords, type Forwarding } from '@tidemark/schedule';

/** What is appended to the log for a partition of a produce request. */
export interface ProducedBatches {
  readonly ok: true;
  readonly bytes: Uint8Array;
  readonly batches: readonly ValidatedBatch[];
  /**
   * Number of offsets that staging has inserted before the producer's records. Undefined if no record was
   * staged.
   */
  readonly shift?: number | undefined;
  /** Number of staged records. Default: 0. */
  readonly scheduledCount?: number | undefined;
  /** Size of the staged records before compression. Default: 0. */
  readonly scheduledBytes?: number | undefined;
}

/**
 * `bytes` contains the validated `batches`. `owner` is the principal of the producer. Returns INVALID_RECORD
 * if a schedule is invalid.
 */
export function stageScheduledBatches(
  bytes: Uint8Array,
  batches: readonly ValidatedBatch[],
  nowMs: TimestampMs,
  codecs: Codecs,
  owner: string | undefined,
  forwarding?: Forwarding,
): ProducedBatches | Failure {
  const [first] = batches;
  if (batches.some(({ producerId }) => producerId !== first!.producerId)) {
    return failure(
      'INVALID_RECORD',
      'a request with scheduled or unroutable records has batches of several producers',
    );
  }
  const requested = batches.map(({ at, sizeBytes, hasMarkedHeader = false }) => ({
    bytes: bytes.subarray(at, at + sizeBytes),
    mayStage: hasMarkedHeader,
  }));
  const staged = stageScheduledRecords(requested, nowMs, codecs, owner, forwarding);
  if (!staged.ok) return staged;
  const joined = new Uint8Array(totalByteLength(staged.batches));
  const appended: ValidatedBatch[] = [];
  let at = 0;
  for (const batch of staged.batches) {
    joined.set(batch, at);
    appended.push({ at, ...readBatchHeader(batch), hasMarkedHeader: false });
    at += batch.length;
  }
  return {
    ok: true,
    bytes: joined,
    batches: appended,
    shift: staged.shift,
    scheduledCount: staged.count,
    scheduledBytes: staged.payloadBytes,
  };
}
