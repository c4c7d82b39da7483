// The gzip codec, based on node:zlib. Decompression stops at `maxOutputLength`, so that a compression bomb
// takes no more memory than the limit and one chunk.

import { failure } from '@tidemark/core';
import type { CompressionCodec, Inflated } from '@tidemark/record';
import { gunzipSync, gzipSync } from 'node:zlib';
import { corruptDataFailure, tooLargeFailure } from './failures.ts';

export function gzipCodec(): CompressionCodec {
  return {
    compress: (bytes) => gzipSync(bytes),
    decompress(bytes: Uint8Array, maxBytes: number): Inflated {
      try {
        // zlib requires a limit of at least 1, so a limit of 0 is checked below.
        const inflated = gunzipSync(bytes, { maxOutputLength: Math.max(1, maxBytes) });
        return inflated.length > maxBytes ? tooLargeFailure('gzip', maxBytes) : { ok: true, bytes: inflated };
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        if (code === 'ERR_BUFFER_TOO_LARGE') return tooLargeFailure('gzip', maxBytes);
        if (code === 'Z_MEM_ERROR') return failure('UNKNOWN_SERVER_ERROR', `gzip: ${message}`);
        return corruptDataFailure('gzip', message);
      }
    },
  };
}
