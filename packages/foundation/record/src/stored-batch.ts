// Decompresses batches that a broker has accepted. `max.inflated.batch.bytes` applies only to new batches: it
// may have been lowered since, and differs between brokers. Contract: a batch that any value of that setting
// has admitted can be read.

import { MAX_INT32 } from '@tidemark/core';
import type { CompressionCodec, Inflated } from './compression-type.ts';

/**
 * Limits for the decompressed size, tried in order. They range from the default of `max.inflated.batch.bytes`
 * to its maximum. A codec may allocate up to the limit if the data does not declare its size, so a higher
 * limit is used only for a batch that needs it.
 */
const LIMITS = [2 ** 26, 2 ** 28, 2 ** 30, MAX_INT32] as const;

/** Decompresses the records of a stored batch. Fails with the errors of `CompressionCodec.decompress`. */
export function decompressStored(codec: CompressionCodec, bytes: Uint8Array): Inflated {
  for (let at = 0; ; at++) {
    const inflated = codec.decompress(bytes, LIMITS[at]!);
    if (inflated.ok || inflated.error !== 'MESSAGE_TOO_LARGE' || at === LIMITS.length - 1) return inflated;
  }
}
