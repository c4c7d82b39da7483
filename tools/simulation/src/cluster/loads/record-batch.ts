// Builds the batches of simulated producers.

import { BatchBuilder, type BuildOptions } from '@tidemark/record';
import { simCodecs } from '../../ports/sim-codecs.ts';

const TIMESTAMP_MS = 1_800_000_000_000;
const builder = new BatchBuilder({ capacityBytes: 1024 });

/** A new buffer with one record without a key for each value. */
export function batchOf(values: readonly string[], options: BuildOptions): Uint8Array {
  builder.reset();
  for (const value of values) builder.append(TIMESTAMP_MS, null, Buffer.from(value));
  return builder.build({ ...options, codecs: simCodecs }).slice();
}
