// The messages that wait to be sent on a connection, in the form of a few large parts for one gathered write.
// Small messages are copied into a block together with their lengths, which is cheaper than writing them
// separately. Large ones are kept as they are, unless the sender may reuse its buffer.

import { BufferLease, totalByteLength } from '@tidemark/core';
import { LENGTH_PREFIX_BYTES } from '../frame-assembler.ts';

const BLOCK_BYTES = 32 * 1024;
/** Messages up to this size are copied. */
const SMALL_BYTES = 4 * 1024;
const NO_BLOCK = Buffer.alloc(0);

export class FrameQueue {
  #parts: Uint8Array[] = [];
  /**
   * These leases keep the pooled buffers of large parts from being reused: `#waiting` while the parts are
   * queued, and `#writing` while they are being written.
   */
  #waiting = new BufferLease();
  #writing = new BufferLease();
  /**
   * Small messages are copied into this block at `#at`. The bytes before `#from` have already been added to
   * `#parts`.
   */
  #block = NO_BLOCK;
  #from = 0;
  #at = 0;

  get isEmpty(): boolean {
    return this.#parts.length === 0 && this.#at === this.#from;
  }

  /**
   * Queues the message that consists of `parts`. With `isOwned`, the caller promises not to change the parts
   * while the queue retains them, so large parts are not copied.
   */
  add(parts: readonly Uint8Array[], isOwned: boolean): void {
    this.#need(LENGTH_PREFIX_BYTES);
    this.#at = this.#block.writeUInt32BE(totalByteLength(parts), this.#at);
    for (const part of parts) {
      if (isOwned && part.length > SMALL_BYTES) {
        this.#sealPart();
        this.#parts.push(part);
        this.#waiting.retain(part);
      } else {
        this.#need(part.length);
        this.#block.set(part, this.#at);
        this.#at += part.length;
      }
    }
  }

  /** Returns everything that waits, as parts that do not change until `written` is called. */
  take(): readonly Uint8Array[] {
    this.#sealPart();
    const parts = this.#parts;
    this.#parts = [];
    [this.#writing, this.#waiting] = [this.#waiting, this.#writing];
    return parts;
  }

  /** Called when the parts from the last `take` have been written. */
  written(): void {
    this.#writing.clear();
    if (!this.isEmpty) return;
    // Drop a block that was enlarged for a large message, to free its memory.
    if (this.#block.length > BLOCK_BYTES) this.clear();
    this.#at = 0;
    this.#from = 0;
  }

  clear(): void {
    this.#parts = [];
    // A write in flight may still read the parts in `#writing` and the old block, so neither is reused.
    this.#writing.abandon();
    this.#waiting.clear();
    this.#block = NO_BLOCK;
    this.#from = 0;
    this.#at = 0;
  }

  #need(bytes: number): void {
    if (this.#at + bytes <= this.#block.length) return;
    this.#sealPart();
    this.#block = Buffer.allocUnsafeSlow(Math.max(BLOCK_BYTES, bytes));
    this.#from = 0;
    this.#at = 0;
  }

  #sealPart(): void {
    if (this.#at === this.#from) return;
    this.#parts.push(this.#block.subarray(this.#from, this.#at));
    this.#from = this.#at;
  }
}
