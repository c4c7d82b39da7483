// Snappy as Kafka's clients send it. Java uses xerial's framing (magic 0x82 'SNAPPY' 0, version, compatible
// version, then blocks prefixed with a big-endian int32 length), librdkafka a single raw block. This encoder
// writes the framing with blocks of 32 KiB. The decoder adds up the sizes that the blocks declare and checks
// the sum before it allocates memory.

import { failure, type Failure, readInt32, writeInt32 } from '@tidemark/core';
import type { Inflated } from './compression-type.ts';
import { byteView } from './record-header.ts';

const MAGIC = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00] as const;
const HEADER_BYTES = 16;
const XERIAL_VERSION = 1;
/** Block size of snappy-java. */
export const XERIAL_BLOCK_BYTES = 32 * 1024;
/**
 * The densest element of the format encodes 64 bytes in 3, so a block that declares a higher ratio is
 * invalid.
 */
const MAX_EXPANSION = 64 / 3;

/** The plain Snappy format, one block at a time. */
export interface SnappyBlockCodec {
  compress(block: Uint8Array): Uint8Array;
  /**
   * `sizeBytes` is the uncompressed size that the block declares. Fails with CORRUPT_MESSAGE. Never throws.
   */
  decompress(block: Uint8Array, sizeBytes: number): Inflated;
}

export function encodeXerial(bytes: Uint8Array, codec: SnappyBlockCodec): Uint8Array {
  const blocks: Uint8Array[] = [];
  let size = HEADER_BYTES;
  for (let at = 0; at < bytes.length; at += XERIAL_BLOCK_BYTES) {
    const block = codec.compress(byteView(bytes, at, Math.min(XERIAL_BLOCK_BYTES, bytes.length - at)));
    blocks.push(block);
    size += 4 + block.length;
  }
  const framed = new Uint8Array(size);
  framed.set(MAGIC);
  writeInt32(framed, 8, XERIAL_VERSION);
  writeInt32(framed, 12, XERIAL_VERSION);
  let at = HEADER_BYTES;
  for (const block of blocks) {
    writeInt32(framed, at, block.length);
    framed.set(block, at + 4);
    at += 4 + block.length;
  }
  return framed;
}

/**
 * Accepts the framing or a single raw block. Fails with MESSAGE_TOO_LARGE above `maxBytes`, or with
 * CORRUPT_MESSAGE.
 */
export function decodeXerial(bytes: Uint8Array, codec: SnappyBlockCodec, maxBytes: number): Inflated {
  if (!MAGIC.every((byte, index) => bytes[index] === byte)) {
    const size = checkedBlockSize(bytes, 0, bytes.length, maxBytes);
    return typeof size === 'number' ? decodeBlock(bytes, codec, size) : size;
  }
  const total = framedSize(bytes, maxBytes);
  if (typeof total !== 'number') return total;
  const inflated = new Uint8Array(total);
  let filled = 0;
  for (let at = HEADER_BYTES; at < bytes.length;) {
    const length = readInt32(bytes, at);
    const size = snappyBlockSize(bytes, at + 4, at + 4 + length);
    const block = decodeBlock(byteView(bytes, at + 4, length), codec, size);
    if (!block.ok) return block;
    inflated.set(block.bytes, filled);
    filled += size;
    at += 4 + length;
  }
  return { ok: true, bytes: inflated };
}

/** The uncompressed size that a raw block declares, or -1 if it does not start with a 32-bit varint. */
export function snappyBlockSize(bytes: Uint8Array, at: number, end: number): number {
  let size = 0;
  for (let index = 0; index < 5 && at + index < end; index++) {
    const byte = bytes[at + index]!;
    size += (byte & 0x7f) * 2 ** (7 * index);
    if (byte < 0x80) return size < 2 ** 32 ? size : -1;
  }
  return -1;
}

/**
 * The total uncompressed size. Checks each block's size against its length, and the sum against `maxBytes`.
 */
function framedSize(bytes: Uint8Array, maxBytes: number): number | Failure {
  if (bytes.length < HEADER_BYTES) return corrupt('its xerial header is truncated');
  const compatible = readInt32(bytes, 12);
  if (compatible > XERIAL_VERSION)
    return corrupt(`its xerial framing needs version ${compatible}, but only 1 is supported`);
  let total = 0;
  for (let at = HEADER_BYTES; at < bytes.length;) {
    const left = bytes.length - at - 4;
    const length = left < 0 ? -1 : readInt32(bytes, at);
    if (length < 1 || length > left) return corrupt(`the length of the block at byte ${at} is wrong`);
    const size = checkedBlockSize(bytes, at + 4, at + 4 + length, maxBytes - total);
    if (typeof size !== 'number') return size;
    total += size;
    at += 4 + length;
  }
  return total;
}

function checkedBlockSize(bytes: Uint8Array, at: number, end: number, maxBytes: number): number | Failure {
  const size = snappyBlockSize(bytes, at, end);
  if (size < 0) return corrupt(`the block at byte ${at} does not declare its size`);
  if (size > (end - at) * MAX_EXPANSION) {
    return corrupt(`the block at byte ${at} declares ${size} bytes, more than ${end - at} can hold`);
  }
  if (size > maxBytes) {
    return failure(
      'MESSAGE_TOO_LARGE',
      `The snappy data decompresses to more than the limit: a block has ${size} bytes, and ${maxBytes} are left. Send smaller batches.`,
    );
  }
  return size;
}

function decodeBlock(block: Uint8Array, codec: SnappyBlockCodec, sizeBytes: number): Inflated {
  const inflated = codec.decompress(block, sizeBytes);
  if (inflated.ok && inflated.bytes.length !== sizeBytes) {
    return corrupt(`a block declares ${sizeBytes} bytes but has ${inflated.bytes.length}`);
  }
  return inflated;
}

function corrupt(fault: string): Failure {
  return failure('CORRUPT_MESSAGE', `The snappy data is corrupt: ${fault}. Send the batch again.`);
}
