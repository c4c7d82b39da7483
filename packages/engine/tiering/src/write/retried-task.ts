// Background work that uses the store. Contract: runs do not overlap, and a failed one is repeated after a
// backoff.

import { Backoff, jitterFrom, type Semaphore } from '@tidemark/async';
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

export class RetriedTask {
  readonly #context: TaskContext;
  readonly #options: RetriedTaskOptions;
  readonly #backoff: Backoff;
  /** Earliest monotonic time of the next run. Infinity while a run is in progress. */
  #nextRunMs = -Infinity;
  #consecutiveFailures = 0;
  /** The error of the last run. */
  error: Error | undefined;

  constructor(context: TaskContext, options: RetriedTaskOptions) {
    const { taskIntervalMs } = context.settings;
    this.#context = context;
    this.#options = options;
    this.#backoff = new Backoff(
      { firstMs: taskIntervalMs / 2, maxMs: MAX_BACKOFF_INTERVALS * taskIntervalMs },
      jitterFrom(context.prng),
    );
  }

  /** The error of the last run, if it has repeated itself or needs an operator. */
  get persistentError(): Error | undefined {
    const isRejected = this.error instanceof ObjectStoreError && this.error.code === 'rejected';
    return isRejected || this.#consecutiveFailures > TOLERATED_FAILURES ? this.error : undefined;
  }

  /** Starts a run if one is due. */
  poll(): void {
    const nowMs = this.#context.clock.monotonicMs();
    if (nowMs < this.#nextRunMs) return;
    if (this.#options.isDue(nowMs)) this.#run().catch(this.#options.onFatal);
    else this.error = undefined;
  }

  async #run(): Promise<void> {
    const { slots, run, onError } = this.#options;
    this.#nextRunMs = Infinity;
    try {
      const hasProgressed = await slots.run(run);
      this.error = undefined;
      this.#backoff.reset();
      this.#nextRunMs = -Infinity;
      if (hasProgressed === true) this.poll();
    } catch (cause) {
      if (!(cause instanceof ObjectStoreError || cause instanceof TidemarkError)) throw cause;
      this.#consecutiveFailures = this.error === undefined ? 1 : this.#consecutiveFailures + 1;
      this.error = cause;
      this.#nextRunMs = this.#context.clock.monotonicMs() + this.#backoff.next();
      onError(cause);
    }
  }
}
