// Assembles gRPC messages from DATA frames. Replaces the decoder of grpc-js, which keeps each piece as a
// separate object until the message is complete. For pieces of one byte, this takes 200 bytes per byte that
// no limit covers. Here, the buffer grows with the received data, not with the declared length.

import { TidemarkError, releaseBytes, type BufferPool } from '@tidemark/core';
import { FrameAssembler } from '@tidemark/net';
import { FRAME_PREFIX_BYTES } from '../message-frame.ts';

/**
 * Fits a typical request, so that it is copied only once. Larger buffers only double, because a connection
 * can have many calls.
 */
const MAX_FAST_GROWTH_BYTES = (1024 + 64) * 1024;

/**
 * A message in more pieces than this must have pieces of a reasonable average size. Otherwise it is an attack
 * on the CPU time per frame.
 */
const MAX_SMALL_CHUNKS = 1_000;
const SMALL_CHUNK_BYTES = 256;

export interface AssembledMessage {
  /** The message without its frame prefix. The receiver must release it with `releaseBytes`. */
  readonly bytes: Buffer;
  /** The memory of its buffer, in bytes. */
  readonly occupiedBytes: number;
  readonly isCompressed: boolean;
}

export class MessageAssembler {
  /**
   * The pool for message buffers. It is set only if the receiver does not keep the messages, so that their
   * buffers can be reused.
   */
  pool: BufferPool | undefined;
  readonly #unpooled: BufferPool;
  readonly #maxBytes: number;
  /** The fields of the frame prefix, as far as it has arrived. */
  #isCompressed = false;
  #length = 0;
  #prefixBytes = 0;
  /** The current message. Undefined between messages. */
  #message: FrameAssembler | undefined;
  #filled = 0;
  #chunks = 0;

  constructor(unpooled: BufferPool, maxBytes: number) {
    this.#unpooled = unpooled;
    this.#maxBytes = maxBytes;
  }

  /** Returns all messages that are completed by this data. Throws if a message is too large. */
  write(data: Buffer): AssembledMessage[] {
    const whole: AssembledMessage[] = [];
    let at = 0;
    this.#chunks += 1;
    while (at < data.length) {
      if (this.#message === undefined) {
        while (this.#prefixBytes < FRAME_PREFIX_BYTES && at < data.length) this.#addToPrefix(data[at++]!);
        if (this.#prefixBytes < FRAME_PREFIX_BYTES) break;
        const length = this.#length;
        if (length > this.#maxBytes) {
          for (const { bytes } of whole) releaseBytes(bytes);
          throw requestTooLargeError(length, this.#maxBytes);
        }
        const pool = this.pool ?? this.#unpooled;
        this.#message = new FrameAssembler(pool, length, this.#maxBytes, MAX_FAST_GROWTH_BYTES);
        this.#chunks = 1;
      }
      at += this.#message.add(data, at);
      this.#filled = this.#message.receivedBytes;
      if (!this.#message.isComplete) break;
      const { occupiedBytes } = this.#message;
      whole.push({ bytes: this.#message.finish(), occupiedBytes, isCompressed: this.#isCompressed });
      this.#message = undefined;
      this.#prefixBytes = 0;
    }
    return whole;
  }

  /**
   * True if the current message arrives in pieces so small that processing them costs more than their content
   * justifies.
   */
  get isFragmented(): boolean {
    return this.#chunks > MAX_SMALL_CHUNKS && this.#filled < this.#chunks * SMALL_CHUNK_BYTES;
  }

  /** Discards the current message. */
  drop(): void {
    this.#message?.discard();
    this.#message = undefined;
    this.#prefixBytes = 0;
  }

  /** The memory of the incomplete message, in bytes. */
  get occupiedBytes(): number {
    return this.#message?.occupiedBytes ?? 0;
  }

  #addToPrefix(byte: number): void {
    const isFlag = this.#prefixBytes++ === 0;
    if (isFlag) this.#isCompressed = byte === 1;
    this.#length = isFlag ? 0 : this.#length * 256 + byte;
  }
}

export const requestTooLargeError = (bytes: number, maxBytes: number): TidemarkError =>
  new TidemarkError(
    'MESSAGE_TOO_LARGE',
    `the request has at least ${bytes} bytes, above socket.request.max.bytes (${maxBytes}); send smaller requests, or raise that setting`,
  );
