// Splits the received data of a connection into messages. Each starts with its length in 32 bits.
//
// Contract: each message gets a pooled buffer, which `onMessage` borrows. Chunks are not kept.

import { releaseBytes } from '@tidemark/core';
import { FrameAssembler, LengthPrefix } from '../frame-assembler.ts';
import type { ReceiveMemory } from '../receive-memory.ts';

/** The length of a frame without a message, which only shows that the sender is alive. */
export const HEARTBEAT_FRAME_LENGTH = 0xffffffff;

export interface FrameReaderOptions {
  /** Longer messages are rejected before memory is allocated for them. */
  readonly maxBytes: number;
  readonly memory: Pick<ReceiveMemory, 'buffers' | 'limitBytes'>;
  readonly onMessage: (payload: Buffer) => void;
  /** Called with the memory of the incomplete message, in bytes, and with 0 when it is complete. */
  readonly onHeld: (bytes: number) => void;
  /** A message is too long. Nothing is read afterwards. */
  readonly onTooLong: (bytes: number) => void;
}

export class FrameReader {
  readonly #options: FrameReaderOptions;
  readonly #length = new LengthPrefix();
  #message: FrameAssembler | undefined;
  #isStopped = false;

  constructor(options: FrameReaderOptions) {
    this.#options = options;
  }

  /** See `ChunkReceiver.target`. */
  get target(): Uint8Array | undefined {
    return this.#message?.target;
  }

  /** The first byte of the incomplete message, if there is one. */
  get firstByte(): number | undefined {
    return this.#message?.firstByte;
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
      if (this.#message === undefined) {
        at += this.#length.add(chunk, at);
        if (this.#length.value !== undefined) this.#begin(this.#length.value >>> 0);
      }
      if (this.#message !== undefined) at += this.#fill(this.#message, chunk, at);
    }
  }

  #begin(length: number): void {
    this.#length.reset();
    if (length === HEARTBEAT_FRAME_LENGTH) return;
    const { maxBytes, memory } = this.#options;
    if (length > maxBytes) {
      this.stop();
      this.#options.onTooLong(length);
    } else this.#message = new FrameAssembler(memory.buffers, length, memory.limitBytes);
  }

  /** Returns how many bytes of the chunk belong to the message. */
  #fill(message: FrameAssembler, chunk: Buffer, at: number): number {
    const count = message.add(chunk, at);
    this.#options.onHeld(message.isComplete ? 0 : message.occupiedBytes);
    if (message.isComplete) {
      this.#message = undefined;
      const payload = message.finish();
      this.#options.onMessage(payload);
      releaseBytes(payload);
    }
    return count;
  }
}
