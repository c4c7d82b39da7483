// Background work that uses the store. Contract: runs do not overlap, and a failed one is repeated after a
// backoff.

import { jitterFrom, RetryTimer, type Semaphore } from '@tidemark/async';
import { ObjectStoreError, TidemarkError } from '@tidemark/core';
import type { WriterContext } from './writer-context.ts';

type TaskContext = Pick<WriterContext, 'clock' | 'prng' | 'settings'>;

export interface RetriedTaskOptions {
  /** Limits the concurrent runs of all tasks that share this semaphore. */
  readonly slots: Semaphore;
  readonly isDue: (nowMs: number) => boolean;
  /** After a result of true, the next run does not wait for a `poll`. */
  readonly run: () => Promise<unknown>;
  readonly onError: (cause: Error) => void;
  readonly onFatal: (cause: unknown) => void;
}

const MAX_BACKOFF_INTERVALS = 15;
/**
 * Number of consecutive failures that do not yet count as a persistent error, because object stores fail a
 * request from time to time.
 */
const TOLERATED_FAILURES = 2;

/** Whether the last of `failures` consecutive errors has repeated itself or needs an operator. */
export const isPersistent = (error: Error | undefined, failures: number): boolean =>
  (error instanceof ObjectStoreError && error.code === 'rejected') || failures > TOLERATED_FAILURES;

export class RetriedTask {
  readonly #context: TaskContext;
  readonly #options: RetriedTaskOptions;
  readonly #retry: RetryTimer;
  #isRunning = false;
  /** The error of the last run. */
  error: Error | undefined;

  constructor(context: TaskContext, options: RetriedTaskOptions) {
    const { taskIntervalMs } = context.settings;
    this.#context = context;
    this.#options = options;
    const range = { firstMs: taskIntervalMs / 2, maxMs: MAX_BACKOFF_INTERVALS * taskIntervalMs };
    this.#retry = new RetryTimer(context.clock, { ...range, random: jitterFrom(context.prng) });
  }

  /** The error of the last run, if it has repeated itself or needs an operator. */
  get persistentError(): Error | undefined {
    return isPersistent(this.error, this.#retry.failures) ? this.error : undefined;
  }

  /** Starts a run if one is due. */
  poll(): void {
    if (this.#isRunning || this.#retry.isWaiting) return;
    if (this.#options.isDue(this.#context.clock.monotonicMs())) this.#run().catch(this.#options.onFatal);
    else this.error = undefined;
  }

  async #run(): Promise<void> {
    const { slots, run, onError } = this.#options;
    if (this.error === undefined) this.#retry.reset();
    this.#isRunning = true;
    try {
      const hasProgressed = await slots.run(run);
      this.error = undefined;
      this.#isRunning = false;
      if (hasProgressed === true) this.poll();
    } catch (cause) {
      if (!(cause instanceof ObjectStoreError || cause instanceof TidemarkError)) throw cause;
      this.error = cause;
      this.#isRunning = false;
      this.#retry.backOff();
      onError(cause);
    }
  }
}
