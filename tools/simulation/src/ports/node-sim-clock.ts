// NodeSimClock: a node's view of the shared SimClock. Its monotonic clock runs slightly fast or slow, and its
// wall clock has an offset and jumps. It can be paused like a process with SIGSTOP: no callbacks run, and
// overdue ones run right after it resumes. After `kill` no callback runs. Everything a node waits for uses
// this clock, including its disk. Callbacks take no time, unless they call `spend`.

import { type Timer } from '@tidemark/core';
import { NEVER_FIRING_TIMER, type SimClock, type SimTime } from './sim-clock.ts';
import { type Trace } from './trace.ts';

/** A shorter time is an error of rounding. */
const ROUNDING_MS = 1e-3;

export interface NodeSimClockOptions {
  /** Speed relative to the world's clock, 0.5 to 2. Default: 1. */
  readonly rate?: number;
  /** Initial error of the wall clock. Default: 0. */
  readonly wallOffsetMs?: number;
  /** Receives errors thrown by callbacks. By default they reach the code that runs the simulation. */
  readonly onError?: (cause: unknown) => void;
}

class NodeTimer implements Timer {
  readonly #owner: NodeSimClock;
  readonly dueMs: number;
  readonly callback: () => void;
  /** The event in the world's clock. Undefined once it has expired while the node was paused or busy. */
  event: Timer | undefined;
  /** Neighbours in the list of pending timers. Undefined at the ends of the list and after removal. */
  before: NodeTimer | undefined;
  after: NodeTimer | undefined;
  isPending = false;

  constructor(owner: NodeSimClock, dueMs: number, callback: () => void) {
    this.#owner = owner;
    this.dueMs = dueMs;
    this.callback = callback;
  }

  cancel(): void {
    this.event?.cancel();
    this.#owner.forget(this);
  }

  readonly runOut = (): void => this.#owner.ranOut(this);
}

/**
 * The pending timers, in the order in which they were set. This is a linked list, because a Set would cost as
 * much as running the timers.
 */
class PendingTimers {
  #first: NodeTimer | undefined;
  #last: NodeTimer | undefined;

  add(timer: NodeTimer): void {
    timer.isPending = true;
    timer.before = this.#last;
    if (this.#last === undefined) this.#first = timer;
    else this.#last.after = timer;
    this.#last = timer;
  }

  /** Idempotent. */
  remove(timer: NodeTimer): void {
    if (!timer.isPending) return;
    const { before, after } = timer;
    if (before === undefined) this.#first = after;
    else before.after = after;
    if (after === undefined) this.#last = before;
    else after.before = before;
    timer.isPending = false;
    timer.before = undefined;
    timer.after = undefined;
  }

  list(): readonly NodeTimer[] {
    const timers: NodeTimer[] = [];
    for (let timer = this.#first; timer !== undefined; timer = timer.after) timers.push(timer);
    return timers;
  }
}

export class NodeSimClock implements SimTime {
  readonly #world: SimClock;
  readonly #onError: ((cause: unknown) => void) | undefined;
  readonly #pending = new PendingTimers();
  #overdue: NodeTimer[] = [];
  #rate: number;
  /** The world's time and this clock's time at the last change of the rate. */
  #worldBaseMs: number;
  #baseMs: number;
  /** Lower bound of the clock, which keeps rounding errors from making a timer run early. */
  #floorMs = 0;
  #wallOffsetMs: number;
  /** The world's time until which the event loop is blocked. */
  #busyUntilMs = 0;
  /**
   * The timers that wait for the event loop, in the order of their expiry. It is undefined if that is idle.
   */
  #backlog: NodeTimer[] | undefined;
  #isPaused = false;
  #isDead = false;

  constructor(world: SimClock, options: NodeSimClockOptions = {}) {
    this.#world = world;
    this.#onError = options.onError;
    this.#rate = options.rate ?? 1;
    this.#worldBaseMs = world.monotonicMs();
    this.#baseMs = this.#worldBaseMs;
    this.#wallOffsetMs = world.wallMs() - this.#baseMs + (options.wallOffsetMs ?? 0);
  }

  get trace(): Trace {
    return this.#world.trace;
  }

  get rate(): number {
    return this.#rate;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  wallMs(): number {
    return Math.floor(this.monotonicMs() + this.#wallOffsetMs);
  }

  monotonicMs(): number {
    return Math.max(
      this.#floorMs,
      this.#baseMs + (this.#world.monotonicMs() - this.#worldBaseMs) * this.#rate,
    );
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (!(delayMs >= 0)) throw new RangeError(`the delay must be at least 0 ms, but is ${delayMs}`);
    return delayMs === Infinity ? NEVER_FIRING_TIMER : this.after(delayMs, callback);
  }

  after(delayMs: number, callback: () => void): Timer {
    const timer = new NodeTimer(this, this.monotonicMs() + delayMs, callback);
    if (this.#isDead) return timer;
    this.#pending.add(timer);
    this.#arm(timer);
    return timer;
  }

  /** Changes the speed of the clock. Pending timers are rescheduled. */
  setRate(rate: number): void {
    this.#baseMs = this.monotonicMs();
    this.#worldBaseMs = this.#world.monotonicMs();
    this.#rate = rate;
    this.#world.trace.note('clock rate', rate);
    for (const timer of this.#pending.list()) {
      if (timer.event === undefined) continue;
      timer.event.cancel();
      this.#arm(timer);
    }
  }

  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
    this.#world.trace.note('wall jumps', byMs);
  }

  /** The running callback takes `ms` longer. This clock advances at once, and all other callbacks wait. */
  spend(ms: number): void {
    this.#floorMs = this.monotonicMs() + ms;
    this.#busyUntilMs = this.#world.monotonicMs() + this.#busyMs + ms / this.#rate;
    if (this.#backlog !== undefined) return;
    this.#backlog = [];
    this.#world.after(this.#busyMs, this.#runBacklog);
  }

  /** Runs `callback` after the microtasks of the running callback, and before all others of this node. */
  afterMicrotasks(callback: () => void): void {
    if (this.#isDead) return;
    const timer = new NodeTimer(this, this.monotonicMs(), callback);
    this.#pending.add(timer);
    this.spend(0);
    this.#backlog!.unshift(timer);
  }

  get #busyMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#world.monotonicMs());
  }

  /** Runs one timer in each event, so that its microtasks finish before the next one. */
  readonly #runBacklog = (): void => {
    if (this.#busyMs < ROUNDING_MS) {
      const timer = this.#backlog!.shift();
      if (timer === undefined) {
        this.#backlog = undefined;
        return;
      }
      if (timer.isPending) this.#run(timer);
    }
    this.#world.after(this.#busyMs, this.#runBacklog);
  };

  /** Stops all callbacks of this node until `resume`. The clock continues to run. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    const overdue = this.#overdue;
    this.#overdue = [];
    for (const timer of overdue) if (timer.isPending) this.#arm(timer);
  }

  /** Ends the process: no callback runs any more. */
  kill(): void {
    this.#isDead = true;
    for (const timer of this.#pending.list()) {
      timer.event?.cancel();
      this.#pending.remove(timer);
    }
    this.#overdue = [];
  }

  /** Only called by timers. */
  forget(timer: NodeTimer): void {
    this.#pending.remove(timer);
  }

  #arm(timer: NodeTimer): void {
    const leftMs = Math.max(0, timer.dueMs - this.monotonicMs());
    timer.event = this.#world.after(this.#busyMs + leftMs / this.#rate, timer.runOut);
  }

  /** Only called by timers, when they are due in the world's clock. */
  ranOut(timer: NodeTimer): void {
    timer.event = undefined;
    if (this.#backlog === undefined) this.#run(timer);
    else this.#backlog.push(timer);
  }

  #run(timer: NodeTimer): void {
    if (this.#isPaused) {
      this.#overdue.push(timer);
      return;
    }
    this.#pending.remove(timer);
    this.#floorMs = Math.max(this.#floorMs, timer.dueMs);
    if (this.#onError === undefined) timer.callback();
    else {
      try {
        timer.callback();
      } catch (cause) {
        this.#onError(cause);
      }
    }
  }
}
