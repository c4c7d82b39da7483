// Charges the records that a stream has fetched, but not yet sent, to the node's memory budget.
//
// An idle stream reserves no memory, so records can arrive when the budget is exhausted. The stream then
// discards the records, waits for memory, and fetches them again.

import type { Caller, ReleaseMemory, StreamMemory } from '@tidemark/api';

/**
 * Fetched records up to this size are kept even if the budget is exhausted, because fetching them again would
 * take more memory than keeping them.
 */
const NEGLIGIBLE_BYTES = 2 * 1024;

export class ReadAhead {
  readonly #memory: StreamMemory;
  readonly #caller: Caller;
  #bytes = 0;
  #release: ReleaseMemory | undefined;
  #cancelWait: (() => void) | undefined;

  constructor(memory: StreamMemory, caller: Caller) {
    this.#memory = memory;
    this.#caller = caller;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Grows the reservation to at least `bytes`. Returns false if the memory budget has no room. */
  cover(bytes: number): boolean {
    if (bytes <= Math.max(this.#bytes, NEGLIGIBLE_BYTES)) return true;
    const release = this.#memory.tryReserve(this.#caller, bytes - this.#bytes, 'read');
    if (release === undefined) return false;
    this.resize(bytes);
    release();
    return true;
  }

  resize(bytes: number): void {
    if (bytes === this.#bytes) return;
    // Charge the new amount before releasing the old amount. In the opposite order, streams that wait for
    // memory would take the whole reservation in between.
    this.#replace(bytes, bytes === 0 ? undefined : this.#memory.charge(this.#caller, bytes, 'read'));
  }

  /**
   * Waits for a reservation of `bytes`, and then calls `onGranted`. The call is ignored if the stream is
   * already waiting.
   */
  wait(bytes: number, onGranted: () => void): void {
    this.#cancelWait ??= this.#memory.wait(this.#caller, bytes, 'read', (release) => {
      this.#cancelWait = undefined;
      this.#replace(bytes, release);
      onGranted();
    });
  }

  close(): void {
    this.#cancelWait?.();
    this.resize(0);
  }

  #replace(bytes: number, release: ReleaseMemory | undefined): void {
    this.#release?.();
    this.#bytes = bytes;
    this.#release = release;
  }
}
