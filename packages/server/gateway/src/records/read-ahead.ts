// Charges the records that a stream has requested or fetched, until its client has taken them.
//
// A batch can be larger than its reservation, or arrive at an idle stream, when no memory is free. The stream
// then discards it, waits for memory, and fetches it again.

import type { DataMemory } from '@tidemark/api';

/**
 * Fetched records up to this size are kept even if no memory is free, because fetching them again would take
 * more memory than keeping them.
 */
const NEGLIGIBLE_BYTES = 2 * 1024;

export class ReadAhead {
  readonly memory: DataMemory;
  #isWaiting = false;
  #isClosed = false;

  constructor(memory: DataMemory) {
    this.memory = memory;
  }

  get bytes(): number {
    return this.memory.bytes;
  }

  /** Grows the reservation to at least `bytes`. Returns false if they do not fit. */
  cover(bytes: number): boolean {
    return bytes <= Math.max(this.bytes, NEGLIGIBLE_BYTES) || this.memory.tryAcquire(bytes - this.bytes);
  }

  shrinkTo(bytes: number): void {
    if (bytes < this.bytes) this.memory.release(this.bytes - bytes);
  }

  /** Calls `onGranted` when `bytes` more are reserved. Does nothing if the stream is already waiting. */
  wait(bytes: number, onGranted: () => void, onFailed: (thrown: unknown) => void): void {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    this.memory
      .acquire(bytes)
      .then((isGranted) => {
        this.#isWaiting = false;
        if (this.#isClosed) this.shrinkTo(0);
        else if (isGranted) onGranted();
      })
      .catch(onFailed);
  }

  close(): void {
    this.#isClosed = true;
    this.shrinkTo(0);
  }
}
