// Tracks the callers that wait until the changes of a share partition are persisted.
//
// Contract: every waiter is called exactly once, at the latest with `TOO_LATE` at its deadline.

import { DeadlineTimer, failure, type Clock, type Failure } from '@tidemark/core';

export const TOO_LATE = failure(
  'REQUEST_TIMED_OUT',
  'the state of the share group could not be read or stored within share.coordinator.write.timeout.ms',
);

export type StoreWaiter = (outcome: Failure | undefined) => void;

export class StoreWaiters {
  readonly #timer: DeadlineTimer;
  /** Map from each waiter to its deadline on the monotonic clock, in ms. */
  readonly #deadlines = new Map<StoreWaiter, number>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#timer = new DeadlineTimer(clock, () => {
      const nowMs = clock.monotonicMs();
      for (const [waiter, deadlineMs] of this.#deadlines) {
        if (deadlineMs <= nowMs) this.answer([waiter], TOO_LATE);
        else this.#timer.setAt(deadlineMs);
      }
    });
  }

  get isEmpty(): boolean {
    return this.#deadlines.size === 0;
  }

  add(waiter: StoreWaiter, deadlineMs: number): void {
    this.#deadlines.set(waiter, deadlineMs);
    this.#timer.setAt(deadlineMs);
  }

  answer(waiters: readonly StoreWaiter[], outcome: Failure | undefined): void {
    for (const waiter of waiters) if (this.#deadlines.delete(waiter)) waiter(outcome);
    if (this.#isClosed && this.isEmpty) this.#timer.cancel();
  }

  /**
   * Fails the given waiters. Waiters whose write is already in flight still get the outcome of that write.
   */
  close(waiters: readonly StoreWaiter[], why: Failure): void {
    this.#isClosed = true;
    this.answer(waiters, why);
  }
}
