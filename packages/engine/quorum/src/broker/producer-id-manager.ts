// Allocates producer ids from blocks assigned by the controller. Ids are never reused: a block is committed
// to the metadata log before its first id is used, and the rest of a block is discarded on restart (as in
// KIP-730).

import { type Failure, FIRST_INTERNAL_PRODUCER_ID, isFailure, type ProducerId } from '@tidemark/core';

export interface ProducerIdBlock {
  readonly firstProducerId: number;
  readonly length: number;
}

export class ProducerIdManager {
  readonly #allocateBlock: () => Promise<ProducerIdBlock | Failure>;
  #next = 0;
  #end = 0;
  #allocating: Promise<Failure | undefined> | undefined;

  constructor(allocateBlock: () => Promise<ProducerIdBlock | Failure>) {
    this.#allocateBlock = allocateBlock;
  }

  async next(): Promise<ProducerId | Failure> {
    while (this.#next >= this.#end) {
      // Concurrent callers share one block allocation.
      this.#allocating ??= this.#refill().finally(() => {
        this.#allocating = undefined;
      });
      const failed = await this.#allocating;
      if (failed !== undefined) return failed;
    }
    return this.#next++ as ProducerId;
  }

  /**
   * Allocates a producer ID for the broker's own writes, from the range that starts at
   * `FIRST_INTERNAL_PRODUCER_ID`. By that range, a restore from a backup recognizes batches that the cluster
   * will write again by itself.
   */
  async nextInternal(): Promise<ProducerId | Failure> {
    const id = await this.next();
    return isFailure(id) ? id : ((FIRST_INTERNAL_PRODUCER_ID + id) as ProducerId);
  }

  async #refill(): Promise<Failure | undefined> {
    const block = await this.#allocateBlock();
    if (isFailure(block)) return block;
    this.#next = block.firstProducerId;
    this.#end = block.firstProducerId + block.length;
    return undefined;
  }
}
