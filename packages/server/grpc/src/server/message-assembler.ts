// Assembles gRPC messages from DATA frames. Replaces the decoder of grpc-js, which keeps each piece as a separate object until the message
// is complete. For pieces of one byte, this takes 200 bytes per byte that no limit covers. Here, the buffer grows with the received data,
// not with the declared length, and `held` reports every change of its size in bytes.

import { releaseBytes, type BufferPool } from '@tidemark/core';
import { FrameAssembler } from '@tidemark/net';
import { FRAME_PREFIX_BYTES } from '../message-frame.ts';

/** Fits a typical request, so that it is copied only once. Larger buffers only double, because a connection can have many calls. */
const MAX_FAST_GROWTH_BYTES = (1024 + 64) * 1024;

/**
 * A message in more pieces than this must have pieces of a reasonable average size. Otherwise it is an attack on the CPU time per frame.
 */
const MAX_SMALL_CHUNKS = 1_000;
const SMALL_CHUNK_BYTES = 256;

export class MessageAssembler {
  /** Set by a receiver that releases its messages. */
  pool: BufferPool | undefined;
  readonly #unpooled: BufferPool;
  readonly #maxBytes: number;
  readonly #held: (bytes: number) => void;
  readonly #prefix = Buffer.alloc(FRAME_PREFIX_BYTES);
  #prefixBytes = 0;
  /** The current message with its prefix. Undefined between messages. */
  #message: FrameAssembler | undefined;
  #filled = 0;
  #chunks = 0;

  /**
   * `held` is called with the number of additionally allocated bytes. Completed messages still count until their receiver releases them.
   */
  constructor(unpooled: BufferPool, maxBytes: number, held: (bytes: number) => void) {
    this.#unpooled = unpooled;
    this.#maxBytes = maxBytes;
    this.#held = held;
  }

  /**
   * Returns all messages that are completed by this data, each with its prefix and one reference. Throws if a message is too large, which
   * grpc-js reports as RESOURCE_EXHAUSTED.
   */
  write(data: Buffer): Buffer[] {
    const whole: Buffer[] = [];
    let addedBytes = -this.#occupiedBytes;
    let at = 0;
    this.#chunks += 1;
    while (at < data.length) {
      if (this.#message === undefined) {
        while (this.#prefixBytes < FRAME_PREFIX_BYTES && at < data.length)
          this.#prefix[this.#prefixBytes++] = data[at++]!;
        if (this.#prefixBytes < FRAME_PREFIX_BYTES) break;
        const length = this.#prefix.readUInt32BE(1);
        if (length > this.#maxBytes) {
          for (const message of whole) releaseBytes(message);
          throw new Error(`Received message larger than max (${length} vs ${this.#maxBytes})`);
        }
        const pool = this.pool ?? this.#unpooled;
        this.#message = new FrameAssembler(
          pool,
          FRAME_PREFIX_BYTES + length,
          this.#maxBytes,
          MAX_FAST_GROWTH_BYTES,
        );
        this.#message.add(this.#prefix, 0);
        this.#chunks = 1;
      }
      at += this.#message.add(data, at);
      this.#filled = this.#message.receivedBytes;
      if (!this.#message.isComplete) break;
      addedBytes += this.#occupiedBytes;
      whole.push(this.#message.finish());
      this.#message = undefined;
      this.#prefixBytes = 0;
    }
    // This comes last, because it can end the call and drop the current message.
    this.#held(addedBytes + this.#occupiedBytes);
    return whole;
  }

  /** True if the current message arrives in pieces so small that processing them costs more than their content justifies. */
  get isFragmented(): boolean {
    return this.#chunks > MAX_SMALL_CHUNKS && this.#filled < this.#chunks * SMALL_CHUNK_BYTES;
  }

  /** Discards the current message. */
  drop(): void {
    this.#message?.discard();
    this.#message = undefined;
    this.#prefixBytes = 0;
  }

  get #occupiedBytes(): number {
    return this.#message?.occupiedBytes ?? 0;
  }
}
