// Limits how many actions run at the same time. Contract: the others start in FIFO order, urgent ones first. An action that does not have
// to wait starts synchronously.

import { invariant } from '@tidemark/core';

export class Semaphore {
  readonly #urgent: (() => void)[] = [];
  readonly #waiting: (() => void)[] = [];
  #permits: number;

  constructor(permits: number) {
    invariant(permits >= 1, 'a semaphore has a permit', { permits });
    this.#permits = permits;
  }

  async run<T>(action: () => Promise<T>, isUrgent = false): Promise<T> {
    if (this.#permits > 0) this.#permits -= 1;
    else await new Promise<void>((start) => (isUrgent ? this.#urgent : this.#waiting).push(start));
    try {
      return await action();
    } finally {
      const next = this.#urgent.shift() ?? this.#waiting.shift();
      if (next === undefined) this.#permits += 1;
      else next();
    }
  }
}
