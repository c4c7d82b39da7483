// Reserves memory for the bookkeeping entries of a consumer's uncommitted records. These entries live for as
// long as the client takes to acknowledge, so they are charged as overhead of the stream and do not use the
// part of the budget that is meant for record data.

import type { Caller, ReleaseMemory, StreamMemory } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';

/** The number of entries that the stream's initial memory reservation already covers. */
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

  /**
   * Grows or shrinks the reservation, in whole blocks, to cover `count` deliveries. If the budget is
   * exhausted, the method returns the error instead of throwing it.
   */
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
