// Follows an amount of memory that grows and shrinks, such as the unread data of a call.

import type { MemoryAccount, MemoryBytes } from './memory-account.ts';

const NOTHING: MemoryBytes = { heapBytes: 0, bufferBytes: 0 };

export class MemoryMeter {
  readonly #account: MemoryAccount;
  readonly #prepaid: MemoryBytes;
  #heapBytes = 0;
  #bufferBytes = 0;

  /** Only the amounts above `prepaid` are charged, because another price includes that much. */
  constructor(account: MemoryAccount, prepaid = NOTHING) {
    this.#account = account;
    this.#prepaid = prepaid;
  }

  /**
   * Sets the amounts, and charges their growth with `MemoryAccount.demand`. Returns false if that fails, in
   * which case the caller must drop the memory or end the call.
   */
  set(heapBytes: number, bufferBytes: number, reservedPart = 0): boolean {
    const heapGrowth = Math.max(0, heapBytes - this.#prepaid.heapBytes) - this.#heapBytes;
    const bufferGrowth = Math.max(0, bufferBytes - this.#prepaid.bufferBytes) - this.#bufferBytes;
    const grows = heapGrowth > 0 || bufferGrowth > 0;
    if (grows && !this.#account.demand(Math.max(0, heapGrowth), Math.max(0, bufferGrowth), reservedPart))
      return false;
    this.#heapBytes += heapGrowth;
    this.#bufferBytes += bufferGrowth;
    if (heapGrowth < 0 || bufferGrowth < 0)
      this.#account.release(Math.max(0, -heapGrowth), Math.max(0, -bufferGrowth));
    return true;
  }
}
