// Runs a task periodically on the Clock port, without overlapping runs. Errors go to `onError` and do not
// stop later runs, e.g. after a failed retention pass.

import type { Clock, Timer } from '@tidemark/core';

export class PeriodicTask {
  readonly #clock: Clock;
  readonly #intervalMs: () => number;
  readonly #run: () => Promise<void>;
  readonly #onError: (cause: unknown) => void;
  #timer: Timer | undefined;
  #running: Promise<void> = Promise.resolve();
  #closed = false;

  /** If `intervalMs` is a function, it is called before each wait. */
  constructor(
    clock: Clock,
    intervalMs: number | (() => number),
    run: () => Promise<void>,
    onError: (cause: unknown) => void,
  ) {
    this.#clock = clock;
    this.#intervalMs = typeof intervalMs === 'number' ? () => intervalMs : intervalMs;
    this.#run = run;
    this.#onError = onError;
    this.#arm();
  }

  #arm(): void {
    if (this.#closed) return;
    this.#timer = this.#clock.setTimer(this.#intervalMs(), () => {
      this.#running = this.#run()
        .catch(this.#onError)
        .then(() => this.#arm());
    });
  }

  /** Stops the task. Resolves when a run in progress has ended. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    await this.#running;
  }
}
