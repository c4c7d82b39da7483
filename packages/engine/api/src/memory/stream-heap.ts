// The heap that a stream keeps even while it is idle, such as an in-process client and its partitions.
//
// Contract: state that does not fit is refused at once. It never waits, and ends no other call.

import type { MemoryAccount } from '@tidemark/async';
import type { TidemarkError } from '@tidemark/core';
import type { ChargedCall, MemoryShares, StreamUse } from './memory-shares.ts';

export class StreamHeap {
  readonly #parent: MemoryAccount;
  readonly #account: MemoryAccount;
  /** The amounts of the parts that grow and shrink. */
  readonly #parts: Partial<Record<string, number>> = Object.create(null) as Record<string, number>;
  /** It is set for a reading stream until that is accepted. */
  #admission: Pick<MemoryShares, 'admissionError'> | undefined;
  #isClosed = false;

  /**
   * Charges `bytes`, and keeps the whole account of `call` until `close`, because a client can outlive its
   * stream. Throws THROTTLING_QUOTA_EXCEEDED.
   */
  constructor(shares: MemoryShares, { caller, memory }: ChargedCall, use: StreamUse, bytes: number) {
    this.#parent = memory;
    this.#account = memory.open({ shares: shares.forStream(caller, use) });
    this.#admission = use === 'read' ? shares : undefined;
    const error = this.#charge(bytes);
    if (error !== undefined) {
      this.#account.close();
      throw error;
    }
    memory.hold();
  }

  /** Call this when the client learns that its stream has started. It then gets memory before new streams. */
  accept(): void {
    this.#admission = undefined;
  }

  /** Sets the size of one part of the state. Throws THROTTLING_QUOTA_EXCEEDED, and then changes nothing. */
  resize(part: string, bytes: number): void {
    const error = this.tryResize(part, bytes);
    if (error !== undefined) throw error;
  }

  /** Like `resize`, but returns the error. */
  tryResize(part: string, bytes: number): TidemarkError | undefined {
    const growth = bytes - (this.#parts[part] ?? 0);
    if (growth === 0 || this.#isClosed) return undefined;
    if (growth < 0) this.#account.release(-growth);
    const error = growth > 0 ? this.#charge(growth) : undefined;
    if (error === undefined) this.#parts[part] = bytes;
    return error;
  }

  /** Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#account.close();
    this.#parent.unhold();
  }

  #charge(bytes: number): TidemarkError | undefined {
    const account = this.#account;
    const error = this.#admission?.admissionError(account, bytes);
    return error ?? (account.tryCharge(bytes) ? undefined : account.shortageError(bytes));
  }
}
