// Assembles one message from the chunks of a connection, in a pooled buffer. Contract: the buffer grows with
// the received data, so a peer cannot claim memory by announcing a length.

import { occupiedBytesOf, releaseBytes, unpoolBytes, type BufferPool } from '@tidemark/core';

/**
 * The buffer grows to up to this multiple of the bytes received so far, so that a typical message needs no
 * reallocation. Above `MAX_FAST_GROWTH_BYTES`, the buffer only doubles.
 */
const FAST_GROWTH = 64;
const MAX_FAST_GROWTH_BYTES = 4 * 1024 * 1024;
/**
 * A socket reads directly into the message's buffer only if at least this much space is left. A shorter
 * remainder is read together with the following messages and copied, which saves a system call.
 */
const MIN_DIRECT_BYTES = 16 * 1024;
const NO_BYTES = new Uint8Array(0);

export const LENGTH_PREFIX_BYTES = 4;

/** Reads the big-endian length that precedes each message. It can be split over several chunks. */
export class LengthPrefix {
  #value = 0;
  #filled = 0;

  /** As a signed 32-bit integer. Undefined until all its bytes have arrived. */
  get value(): number | undefined {
    return this.#filled < LENGTH_PREFIX_BYTES ? undefined : this.#value;
  }

  /** Adds the bytes of `chunk` from `at` on that belong to the length, and returns their number. */
  add(chunk: Uint8Array, at: number): number {
    const count = Math.min(chunk.length - at, LENGTH_PREFIX_BYTES - this.#filled);
    for (let index = 0; index < count; index++) this.#value = (this.#value << 8) | chunk[at + index]!;
    this.#filled += count;
    return count;
  }

  reset(): void {
    this.#filled = 0;
  }
}

export class FrameAssembler {
  /** Length of the complete message, in bytes. */
  readonly length: number;
  readonly #buffers: BufferPool;
  readonly #maxBytes: number;
  readonly #maxFastGrowthBytes: number;
  #bytes: Uint8Array = NO_BYTES;
  #filled = 0;

  /**
   * The buffer occupies at most `maxBytes`, the receiver's limit for a message, or `length` if that is more.
   * Above `maxFastGrowthBytes`, it grows by doubling.
   */
  constructor(buffers: BufferPool, length: number, maxBytes: number, maxFastGrowthBytes = Infinity) {
    this.#maxBytes = maxBytes;
    this.#maxFastGrowthBytes = Math.min(maxFastGrowthBytes, MAX_FAST_GROWTH_BYTES);
    this.#buffers = buffers;
    this.length = length;
  }

  get isComplete(): boolean {
    return this.#filled === this.length;
  }

  get receivedBytes(): number {
    return this.#filled;
  }

  get firstByte(): number | undefined {
    return this.#bytes[0];
  }

  /** The first two bytes as a big-endian number. Missing bytes count as 0. */
  get firstUint16(): number {
    return ((this.#bytes[0] ?? 0) << 8) | (this.#bytes[1] ?? 0);
  }

  /** The memory that the message occupies so far, including the unused end of a pooled buffer. */
  get occupiedBytes(): number {
    return occupiedBytesOf(this.#bytes);
  }

  /** Where a socket can put the next bytes, so that `add` need not copy them. */
  get target(): Uint8Array | undefined {
    return this.#bytes.length - this.#filled < MIN_DIRECT_BYTES
      ? undefined
      : this.#bytes.subarray(this.#filled);
  }

  /** Adds the bytes of `chunk` from `at` on that belong to the message, and returns their number. */
  add(chunk: Uint8Array, at: number): number {
    const count = Math.min(chunk.length - at, this.length - this.#filled);
    const isInPlace =
      this.#filled > 0 && this.#bytes.length >= MIN_DIRECT_BYTES && chunk.buffer === this.#bytes.buffer;
    if (!isInPlace) {
      this.#reserve(this.#filled + count);
      this.#bytes.set(chunk.subarray(at, at + count), this.#filled);
    }
    this.#filled += count;
    return count;
  }

  /**
   * Returns the complete message, which the caller must release with `releaseBytes`. The assembler must not
   * be used afterwards.
   */
  finish(): Buffer {
    return Buffer.from(this.#bytes.buffer, this.#bytes.byteOffset, this.length);
  }

  /**
   * Abandons the message, as an alternative to `finish`. The buffer is not returned to the pool, because a
   * socket may still read into it.
   */
  discard(): void {
    unpoolBytes(this.#bytes);
    releaseBytes(this.#bytes);
  }

  #reserve(bytes: number): void {
    if (bytes <= this.#bytes.length) return;
    const generous = Math.max(2 * bytes - 1, Math.min(FAST_GROWTH * bytes, this.#maxFastGrowthBytes));
    const size = Math.min(this.length, generous);
    // Sizes close to the limit bypass the pool. A pooled buffer can be twice as large as requested, and the
    // receiver's memory may be just enough for `maxBytes`.
    const larger = 2 * size <= this.#maxBytes ? this.#buffers.acquire(size) : new Uint8Array(size);
    if (this.#filled > 0) {
      larger.set(this.#bytes.subarray(0, this.#filled));
      releaseBytes(this.#bytes);
    }
    this.#bytes = larger;
  }
}
