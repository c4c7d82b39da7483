// A clock whose timers take turns in the `WorkScheduler`. After a slow turn of the event loop, the timers of
// thousands of clients are due together. Running them all at once would make the next turn slower still.
//
// Contract: a timer can be cancelled until its callback starts. All timers of an owner share one lane, so
// that they keep their order, and leave time for the owner's calls.

import { confirmedTime, skippedSince, type Clock, type Timer } from '@tidemark/core';
import type { Flow, Priority, WorkScheduler } from './work-scheduler.ts';

export class ScheduledClock implements Clock {
  readonly #clock: Clock;
  readonly #scheduler: WorkScheduler;
  readonly #flow: Flow;
  readonly #priority: Priority;

  constructor(clock: Clock, scheduler: WorkScheduler, owner: string, priority: Priority) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#flow = { owner, lane: ScheduledClock };
    this.#priority = priority;
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  confirmedWallMs(sinceMs?: number): number {
    return confirmedTime(this.#clock, this.wallMs(), sinceMs);
  }

  skippedSince(wallMs: number): number {
    return skippedSince(this.#clock, wallMs);
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    let isCancelled = false;
    const timer = this.#clock.setTimer(delayMs, () =>
      this.#scheduler.enqueue(this.#flow, this.#priority, () => isCancelled || callback()),
    );
    return {
      cancel() {
        isCancelled = true;
        timer.cancel();
      },
    };
  }
}
