// Charges the deliveries that a consumer's ledgers remember. They last as long as the client takes, so they count as
// a cost of the stream, and leave the memory for data to others.

import type { Caller, ReleaseMemory, StreamMemory } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';

/** The admission of a stream covers this many deliveries. */
const INCLUDED_DELIVERIES = 64;
const BLOCK_DELIVERIES = 512;
const DELIVERY_BYTES = 128;

export class LedgerMemory {
  readonly #memory: StreamMemory;
  readonly #caller: Caller;
  readonly #blocks: ReleaseMemory[] = [];

  constructor(memory: StreamMemory, caller: Caller) {
    this.#memory = memory;
    this.#caller = caller;
  }

  get capacity(): number {
    return INCLUDED_DELIVERIES + BLOCK_DELIVERIES * this.#blocks.length;
  }

  /** Grows or shrinks to `count` deliveries. Returns the error if they do not fit. */
  resize(count: number): TidemarkError | undefined {
    while (this.#blocks.length > 0 && this.capacity - BLOCK_DELIVERIES >= count) this.#blocks.pop()!();
    try {
      while (this.capacity < count)
        this.#blocks.push(this.#memory.admit(this.#caller, BLOCK_DELIVERIES * DELIVERY_BYTES, 'read'));
      return undefined;
    } catch (thrown) {
      if (thrown instanceof TidemarkError) return thrown;
      throw thrown;
    }
  }
}
