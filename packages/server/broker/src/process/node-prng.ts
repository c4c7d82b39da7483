// NodePrng implements core's Prng with the operating system's generator. It fetches random bytes in blocks,
// because a system call for 4 bytes costs as much as one for thousands. Returned bytes are copies, not views
// of the block.

import { randomFillSync } from 'node:crypto';
import { randomBelow, type Prng } from '@tidemark/core';

const POOL_BYTES = 4096;

export class NodePrng implements Prng {
  readonly #pool = new Uint8Array(POOL_BYTES);
  readonly #view = new DataView(this.#pool.buffer);
  #used = POOL_BYTES;

  uint32(): number {
    return this.#view.getUint32(this.#take(4), true);
  }

  below(bound: number): number {
    return randomBelow(bound, () => this.uint32());
  }

  bytes(length: number): Uint8Array {
    if (length > POOL_BYTES / 4) return randomFillSync(new Uint8Array(length));
    const at = this.#take(length);
    return this.#pool.slice(at, at + length);
  }

  /** Returns the position of `length` unused bytes in the pool. */
  #take(length: number): number {
    if (this.#used + length > POOL_BYTES) {
      randomFillSync(this.#pool);
      this.#used = 0;
    }
    const at = this.#used;
    this.#used += length;
    return at;
  }
}
