// The record batches of a log story. Every value is unique, so that misplaced records are detected. Sizes
// range from a few bytes to several disk blocks, so that some writes can be torn.

import { invariant, InvariantViolation, type ProducerEpoch, type ProducerId } from '@tidemark/core';
import {
  BatchBuilder,
  buildEndTxnBatch,
  validateBatches,
  type Codecs,
  type CompressionCodec,
  type ControlRecordType,
  type ValidatedBatch,
} from '@tidemark/record';
import { type SimPrng } from '../ports/sim-prng.ts';

const notUsed = (): never => {
  throw new InvariantViolation('stories are not compressed');
};
const unused: CompressionCodec = { compress: notUsed, decompress: notUsed };

/** The log requires codecs, although stories do not use compression. */
export const scenarioCodecs: Codecs = { gzip: unused, snappy: unused, lz4: unused, zstd: unused };

export interface ProducerStamp {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly isTransactional?: boolean | undefined;
}

export interface ScenarioBatch extends ProducerStamp {
  /** The bytes as sent by the client. Append a copy, because the log modifies its input. */
  readonly bytes: Uint8Array;
  readonly recordCount: number;
  /** The batch ends a transaction. */
  readonly marker?: ControlRecordType | undefined;
}

export class ScenarioBatches {
  readonly #prng: SimPrng;
  readonly #builder = new BatchBuilder({ capacityBytes: 4096 });
  #made = 0;

  constructor(prng: SimPrng) {
    this.#prng = prng;
  }

  make(timestampMs: number, stamp?: ProducerStamp): ScenarioBatch {
    const prng = this.#prng;
    const recordCount = 1 + prng.below(4);
    const isLarge = prng.chance(12);
    this.#builder.reset();
    for (let record = 0; record < recordCount; record++) {
      const value = prng.bytes(isLarge ? 1_000 + prng.below(1_800) : 8 + prng.below(150));
      new DataView(value.buffer).setUint32(0, ++this.#made);
      this.#builder.append(timestampMs + record, null, value);
    }
    const { producerId = -1, producerEpoch = -1, baseSequence = -1, isTransactional } = stamp ?? {};
    const all = { producerId, producerEpoch, baseSequence, isTransactional };
    return { bytes: this.#builder.build(all).slice(), recordCount, ...all };
  }

  /** The marker of a transaction with version 2, whose epoch is that of the next one. */
  end(
    timestampMs: number,
    marker: ControlRecordType,
    producerId: number,
    producerEpoch: number,
  ): ScenarioBatch {
    const bytes = buildEndTxnBatch({
      type: marker,
      coordinatorEpoch: 0,
      timestampMs,
      producerId: producerId as ProducerId,
      producerEpoch: producerEpoch as ProducerEpoch,
    });
    return { bytes, recordCount: 1, marker, producerId, producerEpoch, baseSequence: -1 };
  }
}

/**
 * Combines the batches into a produce request: a buffer that the log may modify, and the validated headers.
 */
export function toAppendRequest(batches: readonly ScenarioBatch[]): {
  readonly bytes: Uint8Array;
  readonly batches: readonly ValidatedBatch[];
} {
  const bytes = new Uint8Array(batches.reduce((sum, batch) => sum + batch.bytes.length, 0));
  let at = 0;
  for (const batch of batches) {
    bytes.set(batch.bytes, at);
    at += batch.bytes.length;
  }
  const valid = validateBatches(bytes, {
    maxBatchBytes: bytes.length,
    maxInflatedBytes: bytes.length,
    codecs: scenarioCodecs,
    acceptControlBatches: true,
  });
  invariant(valid.ok, 'a story batch is valid', { valid });
  return { bytes, batches: valid.batches };
}
