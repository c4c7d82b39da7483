// Abandons handlers that take too long. JavaScript cannot stop a handler, so the worker only stops waiting
// for it. Otherwise, a handler that never returns would occupy a slot of the worker forever.
import { deferred, settledUntil, type Deferred } from '@tidemark/async';
import { DeadlineTimer, TidemarkError, type Clock, type Timer } from '@tidemark/core';
import { durationMs, type Duration } from '../settings/duration.ts';

export interface TimeLimitOptions {
  /**
   * The time limit of one handler call. When it passes, the handler's signal is aborted, the attempt fails,
   * and the worker continues without waiting for the handler. Must be above 0. Default: `'1h'`.
   */
  readonly maxProcessingTime?: Duration | undefined;
}

export class TimeLimitExceeded extends TidemarkError {}

/** Returns `maxProcessingTime` in ms. Throws INVALID_REQUEST if it is invalid or 0. */
export function timeLimitMs({ maxProcessingTime = '1h' }: TimeLimitOptions): number {
  const ms = durationMs('maxProcessingTime', maxProcessingTime);
  if (ms > 0) return ms;
  throw new TidemarkError('INVALID_REQUEST', "maxProcessingTime is 0; use a longer time, such as '1h'");
}

/** Replaces the limit of the worker for one job. */
export interface JobTimeout {
  readonly timeoutMs: number;
  /** When the attempt times out, on the monotonic clock. */
  readonly deadlineMs: number;
}

/** Abandoned handlers keep their memory and connections, so a worker with this many takes no more work. */
const MAX_ABANDONED = 100;

type Abandon = (error: TimeLimitExceeded) => void;

export class TimeLimit {
  readonly #clock: Clock;
  readonly #limitMs: number;
  /** The deadlines of the running handlers, in ascending order. They share a timer. */
  readonly #running = new Map<Abandon, number>();
  readonly #timer: DeadlineTimer;
  readonly #ownTimers = new Set<Timer>();
  #abandoned = 0;
  #room: Deferred | undefined;
  #isClosed = false;
  readonly #onFull: () => void;

  /** @param onFull Called when the number of abandoned handlers reaches its limit. */
  constructor(clock: Clock, limitMs: number, onFull = (): void => undefined) {
    this.#onFull = onFull;
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.#timer = new DeadlineTimer(clock, () => this.#expire());
  }

  /** The number of asynchronous handlers that are within their time limit. */
  get running(): number {
    return this.#running.size + this.#ownTimers.size;
  }

  /** The number of handlers that have exceeded their time limit and not ended since. */
  get abandoned(): number {
    return this.#abandoned;
  }

  get isFull(): boolean {
    return this.#abandoned >= MAX_ABANDONED;
  }

  /** Resolves when the worker is below its limit of abandoned handlers, or `closing` is aborted. */
  async waitForRoom(closing: AbortSignal): Promise<void> {
    if (this.isFull) await settledUntil([(this.#room ??= deferred()).promise], closing);
  }

  /**
   * Takes what a handler has returned. A promise is replaced by one that rejects with `TimeLimitExceeded`
   * when the time is over.
   */
  apply(result: unknown, timeout?: JobTimeout): unknown {
    if (typeof (result as Partial<PromiseLike<unknown>> | undefined)?.then !== 'function') return result;
    if (timeout !== undefined) return this.#applyOwn(Promise.resolve(result), timeout);
    return new Promise((resolve, reject) => {
      const deadlineMs = this.#clock.monotonicMs() + this.#limitMs;
      const handled = Promise.resolve(result);
      const abandon: Abandon = (error) => {
        this.#count(handled);
        reject(error);
      };
      this.#running.set(abandon, deadlineMs);
      if (!this.#isClosed) this.#timer.setAt(deadlineMs);
      const end = (): void => void this.#running.delete(abandon);
      handled.then(end, end);
      handled.then(resolve, reject);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
    for (const timer of this.#ownTimers) timer.cancel();
  }

  #applyOwn(handled: Promise<unknown>, { timeoutMs, deadlineMs }: JobTimeout): Promise<unknown> {
    if (this.#isClosed) return handled;
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel();
        this.#ownTimers.delete(timer);
      };
      const timer = this.#clock.setTimer(
        Math.ceil(Math.max(0, deadlineMs - this.#clock.monotonicMs())),
        () => {
          end();
          this.#count(handled);
          reject(
            new TimeLimitExceeded(
              'REQUEST_TIMED_OUT',
              `the handler took longer than ${timeoutMs} ms (timeout)`,
            ),
          );
        },
      );
      this.#ownTimers.add(timer);
      handled.then(end, end);
      handled.then(resolve, reject);
    });
  }

  /** Counts a handler as abandoned until it ends. */
  #count(handled: Promise<unknown>): void {
    const end = (): void => {
      this.#abandoned -= 1;
      if (this.isFull) return;
      this.#room?.resolve();
      this.#room = undefined;
    };
    handled.then(end, end);
    if (++this.#abandoned === MAX_ABANDONED) this.#onFull();
  }

  #expire(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [abandon, deadlineMs] of this.#running) {
      if (deadlineMs > nowMs) {
        this.#timer.setAt(deadlineMs);
        return;
      }
      this.#running.delete(abandon);
      const text = `the handler took longer than ${this.#limitMs} ms (maxProcessingTime)`;
      abandon(new TimeLimitExceeded('REQUEST_TIMED_OUT', text));
    }
  }
}
