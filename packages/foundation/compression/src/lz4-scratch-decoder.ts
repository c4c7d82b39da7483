// Decompresses the LZ4 frames that Kafka's clients usually write into one reused buffer. Contract: it accepts
// only frames that the library accepts, with the same result. It declines all others, valid or not, and the
// library decides about them.

import type * as XxHash from '@node-rs/xxhash';
import { createRequire } from 'node:module';
import { decodeLz4Block, OUTPUT_SLACK_BYTES } from './lz4-block.ts';
import { LZ4_MAGIC, UNCOMPRESSED_BLOCK_BIT } from './lz4-frame.ts';

/** Size of the reused output buffer. With default settings, clients do not build larger batches. */
const SCRATCH_BYTES = 1024 * 1024;
/** Version 1 with independent blocks, without block checksums and dictionary. */
const USUAL_FLAGS = 0x60;
const CONTENT_SIZE_FLAG = 0x08;
const CONTENT_CHECKSUM_FLAG = 0x04;
const MAX_HEADER_BYTES = 15;

export class Lz4ScratchDecoder {
  readonly #xxh32 = (createRequire(import.meta.url)('@node-rs/xxhash') as typeof XxHash).xxh32;
  readonly #bytes = new Uint8Array(SCRATCH_BYTES + OUTPUT_SLACK_BYTES);
  readonly #output = new DataView(this.#bytes.buffer);

  /** See `CompressionCodec.decompressBorrowed`. */
  decompress(frame: Uint8Array, maxBytes: number): Uint8Array | undefined {
    if (frame.length < MAX_HEADER_BYTES) return undefined;
    const input = new DataView(frame.buffer, frame.byteOffset, frame.length);
    const flags = frame[4]!;
    const descriptor = frame[5]!;
    const isUsual = (flags & ~(CONTENT_SIZE_FLAG | CONTENT_CHECKSUM_FLAG)) === USUAL_FLAGS;
    if (input.getUint32(0, true) !== LZ4_MAGIC || !isUsual || (descriptor & 0xcf) !== 0x40) return undefined;
    const hasSize = (flags & CONTENT_SIZE_FLAG) !== 0;
    const hasChecksum = (flags & CONTENT_CHECKSUM_FLAG) !== 0;
    const start = hasSize ? MAX_HEADER_BYTES : 7;
    if (((this.#xxh32(frame.subarray(4, start - 1)) >>> 8) & 0xff) !== frame[start - 1]) return undefined;
    const end = frame.length - (hasChecksum ? 8 : 4);
    if (input.getUint32(end, true) !== 0) return undefined;

    const maxBlockBytes = 1 << (8 + 2 * (descriptor >> 4));
    let size = 0;
    for (let at = start; at < end;) {
      const header = input.getUint32(at, true);
      const length = header & ~UNCOMPRESSED_BLOCK_BIT;
      at += 4;
      if (length > maxBlockBytes || length > end - at) return undefined;
      const limit = Math.min(size + maxBlockBytes, maxBytes, SCRATCH_BYTES);
      const isStored = header >= UNCOMPRESSED_BLOCK_BIT;
      const next = isStored
        ? size + length
        : decodeLz4Block(input, at, at + length, this.#output, size, limit);
      // The library takes an empty block for the end of the frame.
      if (next <= size || next > limit) return undefined;
      if (isStored) this.#bytes.set(frame.subarray(at, at + length), size);
      size = next;
      at += length;
    }
    if (size === 0 || (hasSize && input.getBigUint64(6, true) !== BigInt(size))) return undefined;
    const content = this.#bytes.subarray(0, size);
    return hasChecksum && this.#xxh32(content) !== input.getUint32(end + 4, true) ? undefined : content;
  }
}
