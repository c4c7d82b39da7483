// Limits the bytes in flight, in FIFO order, with a bounded queue. One request is always admitted when
// nothing else is in flight, even if it exceeds the limit: a budget smaller than the largest request must not
// block it forever.

interface Waiter {
  readonly bytes: number;
  readonly admit: (admitted: boolean) => void;
}

export class ByteBudget {
  readonly #limitBytes: number;
  #usedBytes = 0;
  readonly #waiters: Waiter[] = [];
  readonly #maxWaiters: number;
  #closed = false;

  /** `maxWaiters` limits how many requests may queue. Requests beyond that are rejected immediately. */
  constructor(limitBytes: number, maxWaiters: number) {
    this.#limitBytes = limitBytes;
    this.#maxWaiters = maxWaiters;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get waiterCount(): number {
    return this.#waiters.length;
  }

  /** Acquires the bytes immediately if they fit and the queue is empty. */
  tryAcquire(bytes: number): boolean {
    if (this.#waiters.length > 0 || !this.#fits(bytes)) return false;
    this.#usedBytes += bytes;
    return true;
  }

  /**
   * Acquires the bytes now or after queueing. Resolves with false instead of queueing if the queue is full or
   * the budget is closed.
   */
  acquire(bytes: number): Promise<boolean> {
    if (this.tryAcquire(bytes)) return Promise.resolve(true);
    if (this.#closed || this.#waiters.length >= this.#maxWaiters) return Promise.resolve(false);
    return new Promise((admit) => this.#waiters.push({ bytes, admit }));
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    for (let next = this.#waiters[0]; next !== undefined && this.#fits(next.bytes); next = this.#waiters[0]) {
      this.#waiters.shift();
      this.#usedBytes += next.bytes;
      next.admit(true);
    }
  }

  /** Rejects all queued requests, and later ones that would have to wait. */
  close(): void {
    this.#closed = true;
    for (const waiter of this.#waiters.splice(0)) waiter.admit(false);
  }

  #fits(bytes: number): boolean {
    return this.#usedBytes === 0 || this.#usedBytes + bytes <= this.#limitBytes;
  }
}
