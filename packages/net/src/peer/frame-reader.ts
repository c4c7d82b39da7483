// Splits the received data of a connection into messages. Each starts with its length in 32 bits.
//
// Contract: each message gets a pooled buffer, which `onMessage` borrows. Chunks are not kept.

import { type BufferPool, releaseBytes } from '@tidemark/core';
import { FrameAssembler } from '../frame-assembler.ts';

/** The length of a frame without a message, which only shows that the sender is alive. */
export const BEAT = 0xffffffff;
export const LENGTH_BYTES = 4;

export interface FrameReaderOptions {
  /** Longer messages are rejected before memory is allocated for them. */
  readonly maxBytes: number;
  readonly buffers: BufferPool;
  readonly onMessage: (payload: Buffer) => void;
  /** Called with the bytes that are allocated for an incomplete message, and with the negative sum when it is complete. */
  readonly onHeld: (bytes: number) => void;
  /** A message is too long. Nothing is read afterwards. */
  readonly onTooLong: (bytes: number) => void;
}

export class FrameReader {
  readonly #options: FrameReaderOptions;
  /** The length of the next message, and how many of its bytes have arrived. */
  #length = 0;
  #lengthBytes = 0;
  #message: FrameAssembler | undefined;
  #isStopped = false;

  constructor(options: FrameReaderOptions) {
    this.#options = options;
  }

  /** See `ChunkReceiver.target`. */
  get target(): Uint8Array | undefined {
    return this.#message?.target;
  }

  /** Ignores all further data, including the rest of the current chunk. */
  stop(): void {
    this.#isStopped = true;
    this.#message?.discard();
    this.#message = undefined;
  }

  /** Reads `chunk` from position `at` on. */
  read(chunk: Buffer, at = 0): void {
    while (at < chunk.length && !this.#isStopped) {
      if (this.#message === undefined) this.#readLength(chunk[at++]!);
      if (this.#message !== undefined) at += this.#fill(this.#message, chunk, at);
    }
  }

  #readLength(byte: number): void {
    this.#length = (this.#length << 8) | byte;
    if (++this.#lengthBytes < LENGTH_BYTES) return;
    this.#lengthBytes = 0;
    const length = this.#length >>> 0;
    if (length === BEAT) return;
    if (length > this.#options.maxBytes) {
      this.stop();
      this.#options.onTooLong(length);
    } else this.#message = new FrameAssembler(this.#options.buffers, length);
  }

  /** Returns how many bytes of the chunk belong to the message. */
  #fill(message: FrameAssembler, chunk: Buffer, at: number): number {
    const heldBytes = message.allocatedBytes;
    const count = message.add(chunk, at);
    this.#options.onHeld((message.isComplete ? 0 : message.allocatedBytes) - heldBytes);
    if (message.isComplete) {
      this.#message = undefined;
      const payload = message.finish();
      this.#options.onMessage(payload);
      releaseBytes(payload);
    }
    return count;
  }
}
