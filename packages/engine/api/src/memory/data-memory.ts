// The buffers that one call holds for one use. A reader reserves them before it knows the size of what it
// will get, and then corrects the amount.
//
// Contract: what exceeds the share is charged to the call itself. If even that fails, the call is reset.

import type { MemoryAccount, MemoryShare } from '@tidemark/async';
import type { ChargedCall, DataUse, MemoryShares } from './memory-shares.ts';

type Call = ChargedCall & { reset(): void };

/** Optional speed-ups may fill a share only up to this fraction. */
const SPARE_PART = 2 / 3;

export class DataMemory {
  readonly #call: Call;
  readonly #account: MemoryAccount;
  readonly #part: MemoryShare;
  readonly #whole: MemoryShare;
  #bytes = 0;
  /** The parts of `#bytes` that are charged within the share, and to the call itself. */
  #sharedBytes = 0;
  #excessBytes = 0;

  constructor(shares: MemoryShares, call: Call, use: DataUse) {
    const both = shares.forData(call.caller, use);
    [this.#part, this.#whole] = both;
    this.#call = call;
    this.#account = call.memory.open({ shares: both });
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The largest amount that a reservation should ask for, so that a client can have two at a time. */
  get maxBytes(): number {
    return Math.floor(this.#whole.buffers.maxBytes / 4);
  }

  /** True if calls wait for memory that this one holds. */
  get isWanted(): boolean {
    return this.#part.buffers.waiters.size > 0 || this.#whole.buffers.waiters.size > 0;
  }

  /**
   * How much the call may take for optional speed-ups. The rest is for calls that need it to make progress.
   */
  get spareBytes(): number {
    const { maxBytes, usedBytes } = this.#whole.buffers;
    return this.isWanted
      ? 0
      : Math.max(0, (maxBytes * SPARE_PART - usedBytes - this.#part.buffers.usedBytes) / 2);
  }

  tryAcquire(bytes: number): boolean {
    if (!this.#account.tryCharge(0, bytes)) return false;
    this.#bytes += bytes;
    this.#sharedBytes += bytes;
    return true;
  }

  /**
   * Waits for `bytes`, or for the whole share if that is less. Resolves with false if the call ends first.
   */
  async acquire(bytes: number): Promise<boolean> {
    const sharedBytes = Math.min(bytes, this.#whole.buffers.maxBytes);
    if (!(await this.#account.wait(0, sharedBytes))) return false;
    this.#sharedBytes += sharedBytes;
    this.add(bytes);
    return true;
  }

  /** Counts bytes that are already in memory. A negative amount releases bytes. */
  add(bytes: number): void {
    this.#bytes += bytes;
    const missing = this.#bytes - this.#sharedBytes - this.#excessBytes;
    if (missing > 0) this.#grow(missing);
    else if (missing < 0) this.#shrink(-missing);
  }

  /** A negative amount counts bytes beyond the reservation. */
  release(bytes: number): void {
    this.add(-bytes);
  }

  #grow(bytes: number): void {
    if (this.#account.demand(0, bytes)) this.#sharedBytes += bytes;
    else if (this.#call.memory.demand(0, bytes)) this.#excessBytes += bytes;
    else if (!this.#call.memory.isClosed) this.#call.reset();
  }

  #shrink(bytes: number): void {
    const excessBytes = Math.min(bytes, this.#excessBytes);
    this.#excessBytes -= excessBytes;
    this.#sharedBytes -= bytes - excessBytes;
    if (excessBytes > 0) this.#call.memory.release(0, excessBytes);
    this.#account.release(0, bytes - excessBytes);
  }
}
