// Charges the records that one stream has fetched to the memory of the node.
//
// Contract: an idle stream reserves nothing, so records can arrive for which there is no memory. The stream then
// discards them, waits for its turn, and fetches them again.

import type { Caller, ReleaseMemory, StreamMemory } from '@tidemark/api';

/** Up to this size, fetching records again would take more memory than keeping them. */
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

  /** Raises the reservation to `bytes`. Returns false if they do not fit. */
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
    // Waiting streams would take the whole reservation if it were released first.
    this.#replace(bytes, bytes === 0 ? undefined : this.#memory.charge(this.#caller, bytes, 'read'));
  }

  /** Does nothing if the stream already waits. */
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
