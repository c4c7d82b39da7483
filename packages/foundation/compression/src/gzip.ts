// The gzip codec, based on node:zlib. Decompression stops at `maxOutputLength`, so that a compression bomb
// takes no more memory than the limit and one chunk.

import { failure } from '@tidemark/core';
import type { CompressionCodec, Inflated } from '@tidemark/record';
import { constants, gunzipSync, gzipSync } from 'node:zlib';
import { corruptDataFailure, tooLargeFailure } from './failures.ts';

const MIN_LARGE_BYTES = 1024 * 1024;
/** DEFLATE cannot compress better than this. */
const MAX_RATIO = 1_032;

/**
 * Large data gets one chunk of the size that its trailer declares, because joining many chunks takes longer
 * than the decompression. The trailer can lie, so a chunk has at most a quarter of the limit.
 */
function chunkBytesFor(bytes: Uint8Array, maxBytes: number): number {
  const end = bytes.length;
  if (end * MAX_RATIO < MIN_LARGE_BYTES) return constants.Z_DEFAULT_CHUNK;
  const declared =
    bytes[end - 4]! + bytes[end - 3]! * 2 ** 8 + bytes[end - 2]! * 2 ** 16 + bytes[end - 1]! * 2 ** 24;
  const isUsable = declared >= MIN_LARGE_BYTES && declared < Math.min(maxBytes / 4, end * MAX_RATIO);
  // zlib allocates a further chunk if one is full.
  return isUsable ? declared + 1 : constants.Z_DEFAULT_CHUNK;
}

export function gzipCodec(): CompressionCodec {
  return {
    compress: (bytes) => gzipSync(bytes),
    decompress(bytes: Uint8Array, maxBytes: number): Inflated {
      try {
        const chunkSize = chunkBytesFor(bytes, maxBytes);
        // zlib requires a limit of at least 1, so a limit of 0 is checked below.
        const inflated = gunzipSync(bytes, { chunkSize, maxOutputLength: Math.max(1, maxBytes) });
        if (inflated.length > maxBytes) return tooLargeFailure('gzip', maxBytes);
        // A result that is smaller than declared must not keep its large chunk in memory.
        const isSparse = chunkSize > MIN_LARGE_BYTES && inflated.length < chunkSize - 1;
        return { ok: true, bytes: isSparse ? Buffer.from(inflated) : inflated };
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        if (code === 'ERR_BUFFER_TOO_LARGE') return tooLargeFailure('gzip', maxBytes);
        if (code === 'Z_MEM_ERROR') return failure('UNKNOWN_SERVER_ERROR', `gzip: ${message}`);
        return corruptDataFailure('gzip', message);
      }
    },
  };
}
