// Limits the concurrency and memory of a broker's uploads and downloads of log copies. Transfers start in
// FIFO order, so a large partition does not starve other partitions.

import { ByteBudget, Semaphore } from '@tidemark/async';
import { invariant } from '@tidemark/core';

export const MAX_CHUNK_BYTES = 8 * 1024 * 1024;
/**
 * The lower bound of the memory budget, so that transfers can still run concurrently if the configured object
 * size is tiny.
 */
const MIN_MEMORY_BYTES = 1024 * 1024;
const MAX_TRANSFERS = 16;

export class Transfers {
  readonly #slots = new Semaphore(MAX_TRANSFERS);
  /**
   * The memory budget of the transfers. It allows as many waiters as there are transfer slots, so `acquire`
   * may wait but is never rejected.
   */
  readonly #memory: ByteBudget;

  constructor(memoryBytes: number) {
    this.#memory = new ByteBudget(Math.max(memoryBytes, MIN_MEMORY_BYTES), MAX_TRANSFERS);
  }

  run<T>(memoryBytes: number, transfer: () => Promise<T>): Promise<T> {
    return this.#slots.run(async () => {
      const isAcquired = await this.#memory.acquire(memoryBytes);
      invariant(isAcquired, 'every transfer can wait for memory');
      try {
        return await transfer();
      } finally {
        this.#memory.release(memoryBytes);
      }
    });
  }
}
