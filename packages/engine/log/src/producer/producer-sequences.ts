// What is known about an idempotent producer, and whether a batch continues or repeats its sequence (KIP-98,
// KIP-360). Pure.

import { failure, type Failure } from '@tidemark/core';

/** Number of batches per producer for which retries are recognized. */
export const RETAINED_BATCHES_PER_PRODUCER = 5;
const SEQUENCES = 2 ** 31;
export const MAX_CONTIGUOUS_SEQUENCES = SEQUENCES - 1;

export interface ProducerBatch {
  readonly epoch: number;
  readonly baseSequence: number;
  readonly lastSequence: number;
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly timestamp: number;
}

export interface ProducerEntry {
  producerId: number;
  epoch: number;
  /**
   * Oldest first. Contains the last five batches, and more while the earlier ones could still become the
   * latest after a rollback.
   */
  batches: ProducerBatch[];
  /** Number of consecutive sequences, up to the last one of this epoch, that are known to be in the log. */
  contiguous: number;
  /** Epoch of the coordinator that wrote the last marker; -1 if there is none. */
  coordinatorEpoch: number;
  /** First offset of the open transaction; -1 if there is none. */
  currentTxnFirstOffset: number;
  /**
   * The epoch known from the last marker, the start of the last transaction or a snapshot. It remains after a
   * rollback of all batches.
   */
  transactionEpoch: number;
  lastTimestamp: number;
  /**
   * Monotonic time at which the producer was first found inactive; undefined if it was not checked since its
   * last batch or since the log was opened.
   */
  silentSinceMs?: number | undefined;
}

/** The fields of a batch header that are relevant here. */
export interface SequencedBatch {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly lastOffsetDelta: number;
  readonly maxTimestamp: number;
  readonly isTransactional: boolean;
}

export type SequenceCheck = { readonly ok: true; readonly duplicateOf?: ProducerBatch | undefined } | Failure;

export const SEQUENCE_ACCEPTED: SequenceCheck = { ok: true };

/**
 * Checks whether the batch continues the producer's sequence, repeats an earlier batch or is out of order.
 * The caller must ensure that the batch has a sequence, and that its epoch is not below the producer's.
 */
export function checkSequence(batch: SequencedBatch, entry: ProducerEntry): SequenceCheck {
  const { producerId, producerEpoch, baseSequence } = batch;
  if (producerEpoch > entry.epoch) {
    if (baseSequence === 0) return SEQUENCE_ACCEPTED;
    return failure(
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      `Producer ${producerId} starts epoch ${producerEpoch} with sequence ${baseSequence} instead of 0.`,
    );
  }
  const lastSequence = addSequence(baseSequence, batch.lastOffsetDelta);
  for (let index = entry.batches.length - 1; index >= 0; index--) {
    const known = entry.batches[index]!;
    if (known.epoch !== producerEpoch) break;
    if (known.baseSequence === baseSequence && known.lastSequence === lastSequence) {
      return { ok: true, duplicateOf: known };
    }
  }
  const newest = entry.batches.at(-1);
  const last = newest?.epoch === producerEpoch ? newest.lastSequence : -1;
  if (baseSequence === addSequence(last, 1)) return SEQUENCE_ACCEPTED;
  if (
    last >= 0 &&
    sequenceDistance(baseSequence, last) < entry.contiguous &&
    sequenceDistance(lastSequence, last) < entry.contiguous
  ) {
    return failure(
      'DUPLICATE_SEQUENCE_NUMBER',
      `Producer ${producerId} repeats sequences ${baseSequence} to ${lastSequence}, which are in the log, ` +
        `but are not one of its last ${RETAINED_BATCHES_PER_PRODUCER} batches.`,
    );
  }
  return failure(
    'OUT_OF_ORDER_SEQUENCE_NUMBER',
    `Producer ${producerId} sends sequence ${baseSequence} after ${last} in epoch ${producerEpoch}.`,
  );
}

/** Sequences range from 0 to 2^31 - 1 and wrap around to 0. */
export function addSequence(sequence: number, increment: number): number {
  return (sequence + increment) % SEQUENCES;
}

/** The distance from `earlier` to `later`, including a wraparound. */
export function sequenceDistance(earlier: number, later: number): number {
  return (later - earlier + SEQUENCES) % SEQUENCES;
}

/** Number of consecutive sequences of the epoch in the remembered batches. */
export function countContiguousSequences(batches: readonly ProducerBatch[], epoch: number): number {
  let count = 0;
  for (const batch of batches) {
    if (batch.epoch === epoch) count += sequenceDistance(batch.baseSequence, batch.lastSequence) + 1;
  }
  return count;
}
