// Limits the requests and the memory with which one broker copies logs to the store and back.
// Contract: transfers start in the order of their calls, so a large partition does not starve the others.

import { ByteBudget, Semaphore } from '@tidemark/async';

export const MAX_CHUNK_BYTES = 8 * 1024 * 1024;
/** Even with tiny objects, all slots can be used. */
const MIN_MEMORY_BYTES = 1024 * 1024;
const MAX_TRANSFERS = 16;

export class Transfers {
  readonly #slots = new Semaphore(MAX_TRANSFERS);
  /** Each slot can wait here, so the budget never refuses. */
  readonly #memory: ByteBudget;

  constructor(memoryBytes: number) {
    this.#memory = new ByteBudget(Math.max(memoryBytes, MIN_MEMORY_BYTES), MAX_TRANSFERS);
  }

  run<T>(memoryBytes: number, transfer: () => Promise<T>): Promise<T> {
    return this.#slots.run(async () => {
      await this.#memory.acquire(memoryBytes);
      try {
        return await transfer();
      } finally {
        this.#memory.release(memoryBytes);
      }
    });
  }
}
