// Finds the key with the earliest deadline. A binary heap that may contain several entries per key. Only the
// latest counts; outdated entries are dropped when they reach the top.

interface Entry {
  readonly deadlineMs: number;
  readonly key: string;
}

export class DeadlineQueue {
  readonly #heap: Entry[] = [];
  readonly #current = new Map<string, number>();

  /** Infinity removes the deadline. */
  set(key: string, deadlineMs: number): void {
    if (this.#current.get(key) === deadlineMs) return;
    if (deadlineMs === Infinity) {
      this.#current.delete(key);
      return;
    }
    this.#current.set(key, deadlineMs);
    this.#push({ deadlineMs, key });
    // Limit outdated entries, so that the heap size stays proportional to the number of keys.
    if (this.#heap.length > 2 * this.#current.size + 64) this.#rebuild();
  }

  get nextDeadlineMs(): number {
    this.#dropOutdated();
    return this.#heap[0]?.deadlineMs ?? Infinity;
  }

  isDue(key: string, nowMs: number): boolean {
    const deadlineMs = this.#current.get(key);
    return deadlineMs !== undefined && deadlineMs <= nowMs;
  }

  /** Removes and returns the key with the earliest deadline if it has expired. */
  takeDue(nowMs: number): string | undefined {
    if (this.nextDeadlineMs > nowMs) return undefined;
    const { key } = this.#pop();
    this.#current.delete(key);
    return key;
  }

  #dropOutdated(): void {
    for (let top = this.#heap[0]; top !== undefined; top = this.#heap[0]) {
      if (this.#current.get(top.key) === top.deadlineMs) return;
      this.#pop();
    }
  }

  #rebuild(): void {
    this.#heap.length = 0;
    for (const [key, deadlineMs] of this.#current) this.#push({ deadlineMs, key });
  }

  #push(entry: Entry): void {
    const heap = this.#heap;
    let at = heap.push(entry) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (heap[parent]!.deadlineMs <= entry.deadlineMs) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = entry;
  }

  #pop(): Entry {
    const heap = this.#heap;
    const top = heap[0]!;
    const last = heap.pop()!;
    if (heap.length === 0) return top;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && heap[child + 1]!.deadlineMs < heap[child]!.deadlineMs) child++;
      if (heap[child]!.deadlineMs >= last.deadlineMs) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
    return top;
  }
}
