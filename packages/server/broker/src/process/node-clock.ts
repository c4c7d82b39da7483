// NodeClock implements core's Clock with Node's timers. Node's own timers can fire out of order and up to 1
// ms early, because Node keeps one list for each duration and rounds to whole milliseconds. Here a heap
// defines the order, the monotonic clock decides when a timer is due, and a single Node timer wakes the
// process.

import { performance } from 'node:perf_hooks';
import { type Clock, MAX_TIMER_MS, type Timer } from '@tidemark/core';

interface Entry {
  readonly dueMs: number;
  readonly order: number;
  readonly callback: () => void;
  /** Position in the heap, or -1 after removal. */
  index: number;
}

const NEVER: Timer = { cancel: () => undefined };

export class NodeClock implements Clock {
  readonly #heap: Entry[] = [];
  #order = 0;
  #immediate: NodeJS.Immediate | undefined;
  /**
   * The Node timeout that wakes the process. It is not cleared when an immediate is scheduled for an earlier
   * timer, because replacing a timeout is expensive.
   */
  #timeout: NodeJS.Timeout | undefined;
  #timeoutDueMs = Infinity;
  #running = false;

  /** Number of timers that have neither run nor been cancelled. */
  get timerCount(): number {
    return this.#heap.length;
  }

  wallMs(): number {
    return Date.now();
  }

  monotonicMs(): number {
    return performance.now();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (!(delayMs >= 0)) throw new RangeError(`the delay must be at least 0 ms, but is ${delayMs}`);
    if (delayMs === Infinity) return NEVER;
    const nowMs = performance.now();
    const dueMs = nowMs + delayMs;
    const entry: Entry = { dueMs, order: this.#order++, callback, index: this.#heap.length };
    this.#heap.push(entry);
    this.#up(entry);
    this.#arm(nowMs);
    return { cancel: () => this.#remove(entry) };
  }

  /** Schedules the next wake-up for the first entry, or cancels it if the heap is empty. */
  #arm(nowMs?: number): void {
    if (this.#running) return;
    const first = this.#heap[0];
    if (first === undefined) {
      clearTimeout(this.#timeout);
      clearImmediate(this.#immediate);
      this.#timeoutDueMs = Infinity;
      this.#immediate = undefined;
      return;
    }
    if (this.#immediate !== undefined) return;
    const delayMs = first.dueMs - (nowMs ?? performance.now());
    // setTimeout waits at least 1 ms. A timer that is already due uses setImmediate instead.
    if (delayMs <= 0) this.#immediate = setImmediate(this.#onImmediate);
    // An early wake-up is harmless, because it only reschedules. Only a wake-up after the first entry's due
    // time must be replaced.
    else if (first.dueMs < this.#timeoutDueMs) {
      clearTimeout(this.#timeout);
      this.#timeout = setTimeout(this.#onTimeout, Math.min(Math.ceil(delayMs), MAX_TIMER_MS));
      this.#timeoutDueMs = first.dueMs;
    }
  }

  readonly #onImmediate = (): void => {
    this.#immediate = undefined;
    this.#runDue();
  };

  readonly #onTimeout = (): void => {
    this.#timeoutDueMs = Infinity;
    // A pending immediate runs the due timers later in this turn. If they also ran here, work that divides
    // itself with timers would take two steps in a row, without reading the sockets in between.
    if (this.#immediate === undefined) this.#runDue();
  };

  #runDue(): void {
    // Timers set by these callbacks run in the next turn. Otherwise a chain of timers could block the event
    // loop.
    const nowMs = performance.now();
    const newest = this.#order;
    this.#running = true;
    try {
      for (;;) {
        const first = this.#heap[0];
        if (first === undefined || first.dueMs > nowMs || first.order >= newest) break;
        this.#remove(first);
        first.callback();
      }
    } finally {
      // If a callback throws, the remaining timers must still run.
      this.#running = false;
      this.#arm();
    }
  }

  /** Removes a timer from the heap. Does nothing if the timer has already been removed. */
  #remove(entry: Entry): void {
    const at = entry.index;
    if (at < 0) return;
    entry.index = -1;
    const last = this.#heap.pop()!;
    if (last !== entry) {
      last.index = at;
      this.#heap[at] = last;
      this.#up(last);
      this.#down(last);
    }
    // Cancel the wake-up when the last timer is removed, so that it does not keep the process alive.
    if (this.#heap.length === 0) this.#arm();
  }

  #earlier(a: Entry, b: Entry): boolean {
    return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order);
  }

  #up(entry: Entry): void {
    while (entry.index > 0) {
      const parent = this.#heap[(entry.index - 1) >> 1]!;
      if (!this.#earlier(entry, parent)) return;
      this.#swap(entry, parent);
    }
  }

  #down(entry: Entry): void {
    for (;;) {
      const left = this.#heap[entry.index * 2 + 1];
      const right = this.#heap[entry.index * 2 + 2];
      if (left === undefined) return;
      const child = right !== undefined && this.#earlier(right, left) ? right : left;
      if (!this.#earlier(child, entry)) return;
      this.#swap(child, entry);
    }
  }

  #swap(a: Entry, b: Entry): void {
    const at = a.index;
    a.index = b.index;
    b.index = at;
    this.#heap[a.index] = a;
    this.#heap[b.index] = b;
  }
}
