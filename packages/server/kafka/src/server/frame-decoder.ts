// Splits the received bytes of a connection into messages. Each starts with its length in 32 bits.

import { ProtocolError } from '@tidemark/codec';
import { BufferPool, occupiedBytesOf, releaseBytes } from '@tidemark/core';
import { FrameAssembler, LengthPrefix } from '@tidemark/net';

/** The maximum length of a message, and the setting that it comes from. */
export interface FrameLimit {
  readonly bytes: number;
  readonly setting: string;
}

export class FrameDecoder {
  readonly #limit: FrameLimit;
  readonly #buffers: BufferPool;
  readonly #length = new LengthPrefix();
  #message: FrameAssembler | undefined;
  /**
   * Copies of received chunks that have not been assembled into a message yet. Empty while `#message` is
   * incomplete.
   */
  readonly #backlog: Uint8Array[] = [];
  #backlogBytes = 0;
  /**
   * Length of the longest complete message so far. It limits how much buffer space is allocated ahead, so
   * that a client gets memory only in proportion to what it has actually sent.
   */
  #longestBytes = 0;

  /** Longer messages are rejected before they are received. */
  constructor(maxBytes: number, buffers = new BufferPool()) {
    this.#limit = { bytes: maxBytes, setting: 'socket.request.max.bytes' };
    this.#buffers = buffers;
  }

  /**
   * Adds received data without keeping a reference to `chunk`. If `isWaiting` is set, the start of a new
   * message goes to the backlog, because assembling it would reserve memory for bytes that the connection is
   * not reading yet.
   */
  add(chunk: Uint8Array, isWaiting = false): void {
    const isDeferred = this.#backlog.length > 0 || (isWaiting && this.#message === undefined);
    const at = isDeferred ? 0 : this.#assemble(chunk);
    if (at === chunk.length) return;
    const copy = this.#buffers.copy(chunk.subarray(at));
    this.#backlog.push(copy);
    this.#backlogBytes += occupiedBytesOf(copy);
  }

  /** See `ChunkReceiver.target`. */
  get target(): Uint8Array | undefined {
    return this.#message?.target;
  }

  clear(): void {
    this.#message?.discard();
    this.#message = undefined;
    this.#length.reset();
    for (const chunk of this.#backlog.splice(0)) releaseBytes(chunk);
    this.#backlogBytes = 0;
  }

  /**
   * Memory of everything that has been received but not returned by `next`, in bytes. Announced lengths do
   * not count.
   */
  get heldBytes(): number {
    return (this.#message?.occupiedBytes ?? 0) + this.#backlogBytes;
  }

  /** The number of chunks in the backlog. Each takes heap, however small it is. */
  get chunkCount(): number {
    return this.#backlog.length;
  }

  /**
   * Returns the length of the next message in bytes, or undefined if it is not complete. Throws
   * `ProtocolError` if it is longer than `limit`, which can lower the usual one.
   */
  nextBytes(limit = this.#limit): number | undefined {
    if (this.#message === undefined) this.#assembleBacklog();
    const length = this.#length.value;
    if (length === undefined) return undefined;
    if (this.#message === undefined || length > limit.bytes) {
      const { setting, bytes } = limit.bytes < this.#limit.bytes ? limit : this.#limit;
      throw new ProtocolError(`a request has ${length} bytes, and ${setting} is ${bytes}`);
    }
    return this.#message.isComplete ? length : undefined;
  }

  /** The API key of the message whose length `nextBytes` has returned. */
  get nextApiKey(): number {
    return this.#message!.firstUint16;
  }

  /**
   * Returns the next complete message, or undefined. The caller must release the pooled buffer with
   * `releaseBytes`. Throws `ProtocolError`.
   */
  next(): Buffer | undefined {
    if (this.nextBytes() === undefined) return undefined;
    const message = this.#message!.finish();
    this.#longestBytes = Math.max(this.#longestBytes, message.length);
    this.#message = undefined;
    this.#length.reset();
    return message;
  }

  #assembleBacklog(): void {
    while (this.#backlog.length > 0) {
      const chunk = this.#backlog[0]!;
      const at = this.#assemble(chunk);
      this.#backlogBytes -= occupiedBytesOf(chunk);
      if (at < chunk.length) {
        this.#backlog[0] = chunk.subarray(at);
        this.#backlogBytes += occupiedBytesOf(this.#backlog[0]);
        break;
      }
      releaseBytes(this.#backlog.shift()!);
    }
  }

  /** Returns how many bytes of the chunk belong to the next message. */
  #assemble(chunk: Uint8Array): number {
    const at = this.#length.add(chunk, 0);
    const length = this.#length.value;
    if (length === undefined || length < 0 || length > this.#limit.bytes) return at;
    this.#message ??= new FrameAssembler(this.#buffers, length, this.#limit.bytes, 2 * this.#longestBytes);
    return at + this.#message.add(chunk, at);
  }
}
