// Delays on the Clock port that can be cancelled, so that nothing waits for the timer of a closed node or
// client.

import type { Clock, Timer } from '@tidemark/core';
import { abortReason, type AbortSignalLike } from './cancellation.ts';

/**
 * Resolves after `ms`, rounded up to whole milliseconds. On abort, cancels the timer and rejects with the
 * signal's reason.
 */
export function sleep(clock: Clock, ms: number, signal?: AbortSignalLike): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) {
      reject(abortReason(signal));
      return;
    }
    const stop = (): void => {
      timer.cancel();
      reject(abortReason(signal!));
    };
    const timer = clock.setTimer(Math.ceil(ms), () => {
      signal?.removeEventListener('abort', stop);
      resolve();
    });
    signal?.addEventListener('abort', stop, { once: true });
  });
}

/** What a retry needs in order to wait. Its delays never reject, and may end early. */
export type SleeperLike = Pick<Sleeper, 'clock' | 'isClosed' | 'sleep'>;

/** Returns a sleeper that is closed once `signal` aborts. It has a listener only during a delay. */
export function sleeperUntil(clock: Clock, signal: AbortSignalLike): SleeperLike {
  return {
    clock,
    get isClosed() {
      return signal.aborted;
    },
    sleep: (ms) => sleep(clock, ms, signal).catch(() => undefined),
  };
}

/** The delays of one component. `close` ends them all without an error, so check `isClosed` after each. */
export class Sleeper {
  readonly clock: Clock;
  readonly #waiting = new Map<() => void, Timer>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Resolves after `ms` milliseconds or on `close`. */
  sleep(ms: number): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.clock.setTimer(ms, () => {
        this.#waiting.delete(resolve);
        resolve();
      });
      this.#waiting.set(resolve, timer);
    });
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
