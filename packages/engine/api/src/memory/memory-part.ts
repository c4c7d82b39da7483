// One of the memory pools of `StreamMemory`: a byte budget that namespaces share, with the callers that wait
// for memory.
//
// Contract: the waiters of one namespace are served in order, and namespaces take turns. A namespace that has
// used up its share does not delay other namespaces.

import { SharedCapacity } from '@tidemark/core';

/** Gives memory back. Further calls do nothing. */
export type ReleaseMemory = () => void;

type Namespace = string | undefined;

interface Waiter {
  readonly bytes: number;
  readonly grant: (release: ReleaseMemory) => void;
}

export class MemoryPart {
  readonly #capacity: SharedCapacity;
  /**
   * Map from namespace to its queue of waiters, which is never empty. The first namespace in the map is
   * served next.
   */
  readonly #waiters = new Map<Namespace, Set<Waiter>>();
  /**
   * True while the next waiter needs more memory than is free. New reservations are refused meanwhile, so
   * that small requests cannot starve that waiter.
   */
  #isSaving = false;

  constructor(maxBytes: number) {
    this.#capacity = new SharedCapacity(maxBytes);
  }

  get maxBytes(): number {
    return this.#capacity.max;
  }

  get usedBytes(): number {
    return this.#capacity.used;
  }

  get waiterCount(): number {
    let count = 0;
    for (const queue of this.#waiters.values()) count += queue.size;
    return count;
  }

  tryReserve(namespace: Namespace, bytes: number): ReleaseMemory | undefined {
    const wouldOvertake = this.#isSaving || this.#waiters.has(namespace);
    return wouldOvertake || !this.#fits(namespace, bytes) ? undefined : this.charge(namespace, bytes);
  }

  /** Returns true if `bytes` would fit even if this pool were limited to `maxBytes`. */
  fitsWithin(namespace: Namespace, bytes: number, maxBytes: number): boolean {
    return this.#capacity.fits(namespace, bytes, maxBytes);
  }

  charge(namespace: Namespace, bytes: number): ReleaseMemory {
    this.#capacity.charge(namespace, bytes);
    let isReleased = false;
    return () => {
      if (isReleased) return;
      isReleased = true;
      this.#capacity.release(namespace, bytes);
      this.#serveWaiters();
    };
  }

  /** Returns the function that cancels the wait. */
  wait(namespace: Namespace, bytes: number, granted: (release: ReleaseMemory) => void): () => void {
    let isCancelled = false;
    const waiter: Waiter = {
      bytes,
      // The callback must not run inside another stream's call of `release`.
      grant: (release) => void Promise.resolve().then(() => (isCancelled ? release() : granted(release))),
    };
    const queue = this.#waiters.get(namespace) ?? new Set();
    this.#waiters.set(namespace, queue.add(waiter));
    this.#serveWaiters();
    return () => {
      isCancelled = true;
      if (!queue.delete(waiter)) return;
      if (queue.size === 0) this.#waiters.delete(namespace);
      this.#serveWaiters();
    };
  }

  /**
   * Returns true if `bytes` can be reserved now. An unused pool admits any size, because a request that is
   * larger than the whole pool could otherwise never run.
   */
  #fits(namespace: Namespace, bytes: number): boolean {
    return this.#capacity.fits(namespace, bytes) || (this.usedBytes === 0 && this.maxBytes > 0);
  }

  #serveWaiters(): void {
    this.#isSaving = false;
    // A namespace that was served moves to the end of the map, where this loop visits it again. This gives
    // round-robin order.
    for (const [namespace, queue] of this.#waiters) {
      const waiter = queue.values().next().value!;
      if (this.#fits(namespace, waiter.bytes)) {
        queue.delete(waiter);
        this.#waiters.delete(namespace);
        if (queue.size > 0) this.#waiters.set(namespace, queue);
        waiter.grant(this.charge(namespace, waiter.bytes));
      } else if (namespace === undefined || this.#capacity.usedBy(namespace) === 0) {
        this.#isSaving = true;
        return;
      }
    }
  }
}
