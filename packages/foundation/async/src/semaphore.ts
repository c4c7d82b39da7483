// Limits how many actions run at the same time. Contract: waiting actions start in FIFO order, urgent actions
// first. An action that does not have to wait starts synchronously.

import { invariant } from '@tidemark/core';
import { abortReason, type AbortSignalLike } from './cancellation.ts';

export interface SemaphoreRunOptions {
  /** Starts the action before all waiting actions that are not urgent. Default: false. */
  readonly isUrgent?: boolean;
  /**
   * On abort, a waiting action leaves the queue, so that its memory is released even if the running ones
   * hang, and `run` rejects with the signal's reason. An action that already has its permit keeps it until it
   * ends.
   */
  readonly signal?: AbortSignalLike;
}

export class Semaphore {
  readonly #urgent: (() => void)[] = [];
  readonly #waiting: (() => void)[] = [];
  #permits: number;

  constructor(permits: number) {
    invariant(permits >= 1, 'a semaphore has a permit', { permits });
    this.#permits = permits;
  }

  async run<T>(action: () => Promise<T>, { isUrgent = false, signal }: SemaphoreRunOptions = {}): Promise<T> {
    if (signal?.aborted === true) throw abortReason(signal);
    if (this.#permits > 0) this.#permits -= 1;
    else await waitIn(isUrgent ? this.#urgent : this.#waiting, signal);
    try {
      return await action();
    } finally {
      const next = this.#urgent.shift() ?? this.#waiting.shift();
      if (next === undefined) this.#permits += 1;
      else next();
    }
  }
}

function waitIn(queue: (() => void)[], signal: AbortSignalLike | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const start = (): void => {
      signal?.removeEventListener('abort', leave);
      resolve();
    };
    const leave = (): void => {
      queue.splice(queue.indexOf(start), 1);
      reject(abortReason(signal!));
    };
    queue.push(start);
    signal?.addEventListener('abort', leave, { once: true });
  });
}
