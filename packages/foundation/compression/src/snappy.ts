// The Snappy codec, based on the `snappy` package, which is loaded on first use. Writes Xerial framing like
// Java clients, and also reads a single raw block as written by librdkafka. `decodeXerial` checks the
// declared size of each block against the limit before the native code allocates memory for it.

import { decodeXerial, encodeXerial, type CompressionCodec, type SnappyBlockCodec } from '@tidemark/record';
import { createRequire } from 'node:module';
import type * as Snappy from 'snappy';
import { errorMessageOf, corruptDataFailure } from './failures.ts';

export function snappyCodec(): CompressionCodec {
  const block = loadBlockCodec();
  return {
    compress: (bytes) => encodeXerial(bytes, block),
    decompress: (bytes, maxBytes) => decodeXerial(bytes, block, maxBytes),
  };
}

function loadBlockCodec(): SnappyBlockCodec {
  const { compressSync, uncompressSync } = createRequire(import.meta.url)('snappy') as typeof Snappy;
  return {
    compress: (bytes) => compressSync(bytes),
    decompress(bytes) {
      try {
        return { ok: true, bytes: uncompressSync(bytes) as Uint8Array };
      } catch (error) {
        return corruptDataFailure('snappy', errorMessageOf(error));
      }
    },
  };
}
