// Takes memory back from clients that do not read their responses.
//
// Contract: a client may be as slow as it likes while there is enough memory. Otherwise, the call with the
// oldest unread response is reset first.

import { DeadlineTimer, type Clock } from '@tidemark/core';
import type { MemoryPart, ReleaseMemory } from './memory-part.ts';

/** How long a response may stay unread while others wait for memory. */
const PATIENCE_MS = 5_000;
/**
 * How long a response may stay unread while memory usage exceeds twice the limit. Usage can get that high
 * when many idle long polls return data at once.
 */
const OVERDRAWN_PATIENCE_MS = 1_000;
const CHECK_MS = 250;

interface Unread {
  readonly sinceMs: number;
  readonly release: ReleaseMemory;
  readonly call: { reset(): void };
}

export class StalledReaders {
  readonly #clock: Clock;
  readonly #part: MemoryPart;
  readonly #timer: DeadlineTimer;
  /** The responses that clients have not read yet, oldest first. */
  readonly #unread = new Set<Unread>();

  constructor(clock: Clock, part: MemoryPart) {
    this.#clock = clock;
    this.#part = part;
    this.#timer = new DeadlineTimer(clock, () => this.#check());
  }

  /**
   * Starts tracking an unread response. Returns a wrapper of `release` that also stops the tracking, and that
   * the caller must use instead.
   */
  watch(call: Unread['call'], release: ReleaseMemory): ReleaseMemory {
    const unread = { sinceMs: this.#clock.monotonicMs(), release, call };
    this.#unread.add(unread);
    this.#timer.setAt(unread.sinceMs + CHECK_MS);
    return () => {
      this.#unread.delete(unread);
      release();
    };
  }

  get #patienceMs(): number {
    const { usedBytes, maxBytes, waiterCount } = this.#part;
    if (usedBytes > 2 * maxBytes) return OVERDRAWN_PATIENCE_MS;
    return waiterCount > 0 || usedBytes > maxBytes ? PATIENCE_MS : Infinity;
  }

  #check(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const unread of this.#unread) {
      if (nowMs - unread.sinceMs < this.#patienceMs) break;
      this.#unread.delete(unread);
      // Reset the call instead of failing it, because an error status would be queued behind the unread
      // response.
      unread.call.reset();
      unread.release();
    }
    if (this.#unread.size > 0) this.#timer.setAt(nowMs + CHECK_MS);
  }
}
