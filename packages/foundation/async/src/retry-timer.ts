// Retries for code that is driven by events or polled, and so has no loop in which it could wait.
//
// Contract: at most one backoff runs at a time. `onDue` is never called synchronously, or after `close`.

import type { Clock, Timer } from '@tidemark/core';
import { backoffMs, type BackoffPolicy } from './backoff.ts';

export interface RetryTimerPolicy extends BackoffPolicy {
  /**
   * A failure counts as the first if the last backoff ended more than this many ms ago. Use it for work that
   * has no moment of success at which to call `reset`.
   */
  readonly resetAfterMs?: number;
}

export class RetryTimer {
  readonly #clock: Clock;
  readonly #policy: RetryTimerPolicy;
  readonly #onDue: (() => void) | undefined;
  #failures = 0;
  #dueMs = -Infinity;
  #timer: Timer | undefined;
  #isClosed = false;

  /**
   * `onDue` is called at the end of each backoff. An owner that polls `isWaiting` can omit it, and then has
   * nothing to close.
   */
  constructor(clock: Clock, policy: RetryTimerPolicy, onDue?: () => void) {
    this.#clock = clock;
    this.#policy = policy;
    this.#onDue = onDue;
  }

  /** The number of backoffs since the last reset. */
  get failures(): number {
    return this.#failures;
  }

  /** Whether a backoff is running, so that no attempt should start. */
  get isWaiting(): boolean {
    return this.#onDue === undefined ? this.remainingMs > 0 : this.#timer !== undefined;
  }

  get remainingMs(): number {
    return Math.max(0, this.#dueMs - this.#clock.monotonicMs());
  }

  /**
   * Begins the next backoff, unless one is running: attempts that fail together count as one failure.
   * `hintMs` replaces the delay of the policy, for a server that has said when to try again.
   */
  backOff(hintMs?: number): void {
    if (this.#isClosed || this.isWaiting) return;
    const { random, resetAfterMs = Infinity } = this.#policy;
    const nowMs = this.#clock.monotonicMs();
    this.#failures = nowMs - this.#dueMs > resetAfterMs ? 1 : this.#failures + 1;
    const delayMs = hintMs ?? Math.ceil(backoffMs(this.#policy, this.#failures, random));
    this.#dueMs = nowMs + delayMs;
    if (this.#onDue === undefined) return;
    this.#timer = this.#clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      this.#onDue!();
    });
  }

  /** Ends the backoff without calling `onDue`, for an attempt that starts early. The failures still count. */
  cancel(): void {
    if (!this.isWaiting) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#dueMs = this.#clock.monotonicMs();
  }

  /** Cancels the backoff and forgets the failures. Call it after a success. */
  reset(): void {
    this.cancel();
    this.#failures = 0;
  }

  close(): void {
    this.cancel();
    this.#isClosed = true;
  }
}

/** One `RetryTimer` per key, such as a broker. A key takes memory only from a failure until its reset. */
export class RetryTimers<K> {
  readonly #create: () => RetryTimer;
  readonly #timers = new Map<K, RetryTimer>();
  #isClosed = false;

  constructor(clock: Clock, policy: RetryTimerPolicy, onDue: () => void) {
    this.#create = () => new RetryTimer(clock, policy, onDue);
  }

  isWaiting(key: K): boolean {
    return this.#timers.get(key)?.isWaiting === true;
  }

  backOff(key: K): void {
    if (this.#isClosed) return;
    if (!this.#timers.has(key)) this.#timers.set(key, this.#create());
    this.#timers.get(key)!.backOff();
  }

  reset(key: K): void {
    this.#timers.get(key)?.close();
    this.#timers.delete(key);
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers.values()) timer.close();
  }
}
