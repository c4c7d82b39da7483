// SimClock: virtual time. `advance`, `settle` and `runUntilIdle` run the due events one at a time, and let
// all promise continuations finish before the next event. Timers, disk completions and network deliveries are
// all events, so the seed determines their order.

import { type Clock, invariant, type Timer } from '@tidemark/core';
import { EventQueue } from './event-queue.ts';
import { Trace } from './trace.ts';

export const DEFAULT_WALL_MS = Date.UTC(2030, 0, 1);
const DEFAULT_MAX_EVENTS = 1_000_000;
/**
 * process.nextTick starves the event loop. After this many events the host gets a turn, so that a test's own
 * timeout can fire.
 */
const EVENTS_PER_TURN = 512;

/** A timer that never fires. */
export const NEVER_FIRING_TIMER: Timer = { cancel: () => undefined };
const settled: Promise<void> = Promise.resolve();

export interface SimClockOptions {
  /** Initial wall time in whole milliseconds since the Unix epoch. */
  readonly wallMs?: number;
  readonly trace?: Trace;
}

/** The time source of simulated components: the world's clock, or a node's view of it. */
export interface SimTime extends Clock {
  readonly trace: Trace;
  /** Schedules a simulated event. `delayMs` may have a fractional part. */
  after(delayMs: number, callback: () => void): Timer;
}

export class SimClock implements SimTime {
  readonly trace: Trace;
  readonly #queue = new EventQueue();
  #nowMs = 0;
  #wallOffsetMs: number;
  #events = 0;

  constructor(options: SimClockOptions = {}) {
    this.trace = options.trace ?? new Trace();
    this.#wallOffsetMs = options.wallMs ?? DEFAULT_WALL_MS;
  }

  wallMs(): number {
    return Math.floor(this.#nowMs + this.#wallOffsetMs);
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (!(delayMs >= 0)) throw new RangeError(`the delay must be at least 0 ms, but is ${delayMs}`);
    return delayMs === Infinity ? NEVER_FIRING_TIMER : this.after(delayMs, callback);
  }

  /** Schedules a simulated event. `delayMs` may have a fractional part. */
  after(delayMs: number, callback: () => void): Timer {
    return this.#queue.add(this.#nowMs + delayMs, callback);
  }

  /** Number of pending events. */
  get pending(): number {
    return this.#queue.size;
  }

  /** Number of events that have run. */
  get events(): number {
    return this.#events;
  }

  /**
   * Moves the wall clock forward or (if negative) back, like an operator or NTP. Monotonic time does not
   * change.
   */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
    this.trace.note('wall jumps', byMs);
  }

  /**
   * Runs all events due within the next `ms` milliseconds. The clock then stands exactly at the end of this
   * period.
   */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    await this.#drive(() => {
      if ((this.#queue.peek()?.atMs ?? Infinity) > endMs) return false;
      this.#step();
      return true;
    });
    this.#nowMs = endMs;
  }

  /**
   * Runs until no events are pending. Throws after `maxEvents` events, for example if a timer re-arms
   * forever.
   */
  async runUntilIdle(maxEvents = DEFAULT_MAX_EVENTS): Promise<void> {
    let events = 0;
    await this.#drive(() => {
      if (this.#queue.size === 0) return false;
      invariant(events++ < maxEvents, 'the simulation does not become idle', { maxEvents });
      this.#step();
      return true;
    });
  }

  /**
   * Runs until `work` has settled and returns its outcome. Throws if `work` is still pending when there are
   * no more events, which reveals a lost wake-up immediately.
   */
  async settle<T>(work: Promise<T>, maxEvents = DEFAULT_MAX_EVENTS): Promise<T> {
    let isSettled = false;
    const mark = (): void => {
      isSettled = true;
    };
    work.then(mark, mark);
    let events = 0;
    await this.#drive(() => {
      if (isSettled) return false;
      // Check first, because formatting the last events is only worthwhile for a failure.
      if (this.#queue.size === 0) {
        invariant(false, 'deadlock: the work is waiting, but no events are left', {
          last: this.trace.tail().slice(-10),
        });
      }
      invariant(events++ < maxEvents, 'the simulation does not settle', { maxEvents });
      this.#step();
      return true;
    });
    return work;
  }

  #step(): void {
    const event = this.#queue.take()!;
    if (event.atMs > this.#nowMs) this.#nowMs = event.atMs;
    this.#events++;
    event.run();
  }

  /**
   * Calls `turn` until it returns false. Before each call, all promise continuations run, because a tick
   * requested by a continuation comes after all of them. (A tick requested elsewhere, e.g. right after an
   * await of the host, could come before them.) Uses a plain callback instead of `await`, because this runs
   * for every event.
   */
  #drive(turn: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      let turns = 0;
      const take = (): void => {
        try {
          if (turn()) rest();
          else resolve();
        } catch (error) {
          reject(error instanceof Error ? error : new Error(String(error)));
        }
      };
      const requestTick = (): void => process.nextTick(take);
      const rest = (): void => {
        if (++turns % EVENTS_PER_TURN === 0) setImmediate(take);
        else void settled.then(requestTick);
      };
      rest();
    });
  }
}
