// The clock for timeouts that blame another party for its silence. It stands still while this process is
// paused or its event loop is blocked, because the process then reads no messages and sends no probes. So a
// node that was itself delayed accuses no other (compare Lifeguard, arXiv:1707.00788).

import { confirmedTime, skippedSince, type Clock, type Timer } from '@tidemark/core';

/** A gap between two ticks counts as this many intervals at most. */
const MAX_COUNTED_TICKS = 1.5;

/**
 * Monotonic time without the delays of this process. A delay of any length counts as 1.5 ticks at most, and
 * the event loop reads its input between two delays. So a timeout of many ticks expires only if the other
 * party was silent while this process listened. It still expires on a node that is always late.
 *
 * Do not use this clock for a lease, for the heartbeats that this node owes to others, or to limit the work
 * in a turn of the event loop. Those need the time that has really passed.
 */
export class ListeningClock implements Clock {
  readonly #clock: Clock;
  #ticker: Timer | undefined;
  /** The time of `#clock` at which this clock stops, unless the next tick comes first. */
  #stopsAtMs = Infinity;
  /** The delays before the latest tick. */
  #earlierDelaysMs = 0;

  /** Runs like `clock` until `start`. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts to measure delays, with a timer every `tickMs`. Call once. */
  start(tickMs: number): void {
    const tick = (): void => {
      this.#runFor(MAX_COUNTED_TICKS * tickMs);
      this.#ticker = this.#clock.setTimer(tickMs, tick);
    };
    tick();
  }

  /** Stops measuring. Pending timers still run. Idempotent. */
  close(): void {
    this.#ticker?.cancel();
    this.#runFor(Infinity);
  }

  /** How long this clock has stood still in total, in ms. Never decreases. */
  get delayedMs(): number {
    return this.#earlierDelaysMs + Math.max(0, this.#clock.monotonicMs() - this.#stopsAtMs);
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
    return Math.min(this.#clock.monotonicMs(), this.#stopsAtMs) - this.#earlierDelaysMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    let { delayedMs } = this;
    const expire = (): void => {
      // The timer waits again for as long as this clock has stood still since it was set.
      const leftMs = this.delayedMs > delayedMs ? dueMs - this.monotonicMs() : 0;
      ({ delayedMs } = this);
      if (leftMs > 0) timer = this.#clock.setTimer(Math.ceil(leftMs), expire);
      else callback();
    };
    const dueMs = this.monotonicMs() + delayMs;
    let timer = this.#clock.setTimer(delayMs, expire);
    return { cancel: () => timer.cancel() };
  }

  #runFor(ms: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#earlierDelaysMs += Math.max(0, nowMs - this.#stopsAtMs);
    this.#stopsAtMs = nowMs + ms;
  }
}

/**
 * Reports the delays of a `ListeningClock` to a state machine that must run on the real time, because it also
 * sends heartbeats or delivers records when they are due. The machine extends its timeouts by these delays.
 */
export class DelayMeter {
  readonly #listening: ListeningClock;
  #takenMs: number;

  constructor(listening: ListeningClock) {
    this.#listening = listening;
    this.#takenMs = listening.delayedMs;
  }

  /** Returns how long the clock has stood still since the previous call, in ms. */
  take(): number {
    const beforeMs = this.#takenMs;
    this.#takenMs = this.#listening.delayedMs;
    return this.#takenMs - beforeMs;
  }
}
