// The flow control of a producer's stream: how far the broker reads ahead of the results that it has sent.
//
// Contract: a stream may hold as much memory as it leaves free for its client, and always one write. So it
// can fill batches for many partitions, but its client's other calls find room even while it is stuck.

import type { MemoryBytes, MemoryShare } from '@tidemark/async';

export class WriteWindow {
  readonly #shares: () => readonly MemoryShare[];
  #heapBytes = 0;
  #bufferBytes = 0;

  /** `shares` returns all shares to which the next write would be charged. */
  constructor(shares: () => readonly MemoryShare[]) {
    this.#shares = shares;
  }

  /**
   * Other calls can free memory at any time. Checking after each `remove` is enough to keep the stream going.
   */
  get isFull(): boolean {
    if (this.#heapBytes === 0) return false;
    return this.#shares().some(
      ({ heap, buffers }) => this.#heapBytes >= heap.freeBytes || this.#bufferBytes >= buffers.freeBytes,
    );
  }

  add({ heapBytes, bufferBytes }: MemoryBytes): void {
    this.#heapBytes += heapBytes;
    this.#bufferBytes += bufferBytes;
  }

  /** Call this when the result of the write has been sent, so that a client that reads none is stopped. */
  remove({ heapBytes, bufferBytes }: MemoryBytes): void {
    this.#heapBytes -= heapBytes;
    this.#bufferBytes -= bufferBytes;
  }
}
