// Zstandard from node:zlib, available since Node 22.15. Decompression stops at `maxOutputLength`. The caller
// has already limited the window that the frames request.

import type { Inflated } from '@tidemark/record';
import * as zlib from 'node:zlib';
import { errorMessageOf, corruptDataFailure, tooLargeFailure } from './failures.ts';
import type { BoundedZstd } from './zstd-wasm.ts';

interface ZstdFunctions {
  zstdCompressSync(bytes: Uint8Array): Buffer;
  zstdDecompressSync(bytes: Uint8Array, options: { maxOutputLength: number }): Buffer;
}

/** Returns undefined if this Node version does not include Zstandard. */
export function loadZstdNative(): BoundedZstd | undefined {
  const { zstdCompressSync, zstdDecompressSync } = zlib as Partial<ZstdFunctions>;
  if (zstdCompressSync === undefined || zstdDecompressSync === undefined) return undefined;
  return {
    compress: (bytes) => zstdCompressSync(bytes),
    decompress(bytes, bounds, capacityBytes, maxBytes): Inflated {
      const parts: Buffer[] = [];
      let left = capacityBytes;
      try {
        // The function stops after the first frame and ignores the rest, so each frame is decompressed
        // separately.
        for (let index = 0; index + 1 < bounds.length; index++) {
          const frame = bytes.subarray(bounds[index], bounds[index + 1]);
          // zlib rejects a limit of 0, so that case is checked below.
          const part = zstdDecompressSync(frame, { maxOutputLength: Math.max(1, left) });
          if (part.length > left) return tooMuch(capacityBytes, maxBytes);
          left -= part.length;
          parts.push(part);
        }
      } catch (error) {
        const isTooMuch = (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE';
        return isTooMuch
          ? tooMuch(capacityBytes, maxBytes)
          : corruptDataFailure('zstd', errorMessageOf(error));
      }
      return { ok: true, bytes: parts.length === 1 ? parts[0]! : Buffer.concat(parts) };
    },
  };
}

/**
 * If the capacity is below the limit, it is the maximum size according to the frames. Exceeding it means that
 * the frames are invalid.
 */
function tooMuch(capacityBytes: number, maxBytes: number): Inflated {
  if (capacityBytes >= maxBytes) return tooLargeFailure('zstd', maxBytes);
  return corruptDataFailure('zstd', 'it decompresses to more than its frames declare');
}
