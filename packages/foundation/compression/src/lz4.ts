// The LZ4 codec, based on `lz4-napi`, which is loaded on first use. The native code has no limit on the
// decompressed size, so the frame is measured first, and frames that are too large or invalid are rejected.
// The native code then verifies the checksums.

import { createRequire } from 'node:module';
import type * as Lz4 from 'lz4-napi';
import type { CompressionCodec, Inflated } from '@tidemark/record';
import { errorMessageOf, corruptDataFailure, tooLargeFailure } from './failures.ts';
import { hasLinkedBlocks, lz4FrameSize } from './lz4-frame.ts';
import { Lz4ScratchDecoder } from './lz4-scratch-decoder.ts';

export function lz4Codec(): CompressionCodec {
  const native = createRequire(import.meta.url)('lz4-napi') as typeof Lz4;
  let scratch: Lz4ScratchDecoder | undefined;
  return {
    compress: (bytes) => native.compressFrameSync(asBuffer(bytes)),
    decompress(bytes: Uint8Array, maxBytes: number): Inflated {
      const size = lz4FrameSize(bytes, maxBytes);
      if (size.kind === 'too large') return tooLargeFailure('lz4', maxBytes);
      if (size.kind === 'broken') return corruptDataFailure('lz4', size.cause);
      try {
        const inflated = native.decompressFrameSync(asBuffer(bytes));
        if (inflated.length === size.bytes) return { ok: true, bytes: inflated };
        return corruptDataFailure(
          'lz4',
          `its frame declares ${size.bytes} bytes, but it decompresses to ${inflated.length}`,
        );
      } catch (error) {
        return corruptDataFailure('lz4', errorMessageOf(error));
      }
    },
    decompressBorrowed: (bytes, maxBytes) =>
      (scratch ??= new Lz4ScratchDecoder()).decompress(bytes, maxBytes),
    kafkaIncompatibility: (bytes) =>
      hasLinkedBlocks(bytes) ? 'its blocks are linked. Write frames with independent blocks.' : undefined,
  };
}

/** Returns a Buffer that shares the memory. */
function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
