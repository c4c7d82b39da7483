// Delays between retries that end immediately when their owner is closed, so that nothing waits for the timer of a closed node.

import {
  backoffMs,
  isFailure,
  type BackoffRange,
  type Clock,
  type ErrorName,
  type Failure,
  type Timer,
} from '@tidemark/core';

export interface RetryPolicy extends BackoffRange {
  /** The errors that are retried. Default: all. */
  readonly errors?: ReadonlySet<ErrorName>;
  /** An error after this time is not retried, in ms. Default: no limit. */
  readonly timeoutMs?: number;
  /** Called for errors that last until the backoff has reached its maximum. */
  readonly onError?: (error: Failure) => void;
}

export class Pauses {
  readonly #clock: Clock;
  readonly #waiting = new Map<() => void, Timer>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Resolves after `ms` milliseconds or on `close`. */
  wait(ms: number): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(ms, () => {
        this.#waiting.delete(resolve);
        resolve();
      });
      this.#waiting.set(resolve, timer);
    });
  }

  /** Repeats `attempt` with backoff. Returns its first success, or its last error when the policy gives up or on `close`. */
  async retry<T>(policy: RetryPolicy, attempt: () => Promise<T | Failure>): Promise<T | Failure> {
    const endMs = this.#clock.monotonicMs() + (policy.timeoutMs ?? Infinity);
    const pause = new RetryPause(this, policy);
    for (;;) {
      const outcome = await attempt();
      if (!isFailure(outcome) || policy.errors?.has(outcome.error) === false) return outcome;
      if (this.#clock.monotonicMs() >= endMs) return outcome;
      if (pause.isLongest) policy.onError?.(outcome);
      await pause.wait();
      if (this.#isClosed) return outcome;
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const [resolve, timer] of this.#waiting) {
      timer.cancel();
      resolve();
    }
    this.#waiting.clear();
  }
}

/** The pauses between the attempts of one request: they double up to the longest, without jitter. */
export class RetryPause {
  readonly #pauses: Pauses;
  readonly #range: BackoffRange;
  #failures = 0;

  constructor(pauses: Pauses, range: BackoffRange) {
    this.#pauses = pauses;
    this.#range = range;
  }

  /** Later pauses are not longer than the next one. Errors are worth a line in the process log from then on. */
  get isLongest(): boolean {
    return this.#range.firstMs * 2 ** this.#failures >= this.#range.maxMs;
  }

  /** Resolves after the pause, or when `pauses` is closed. */
  wait(): Promise<void> {
    this.#failures += 1;
    return this.#pauses.wait(backoffMs(this.#range, this.#failures, () => 0.5));
  }
}

/** Repeats `attempt` until it succeeds. Returns undefined if `pauses` was closed before. `onError` is called for errors that last. */
export async function retried<T extends object | string | number>(
  pauses: Pauses,
  range: BackoffRange,
  attempt: () => Promise<T | Failure>,
  onError: (error: Failure) => void,
): Promise<T | undefined> {
  if (pauses.isClosed) return undefined;
  const outcome = await pauses.retry({ ...range, onError }, attempt);
  return isFailure(outcome) ? undefined : outcome;
}
