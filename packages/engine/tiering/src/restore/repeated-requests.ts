// Work that can take longer than a request may. It outlives its request, which the client repeats until it
// gets the outcome. Nothing is stored: after a restart, the same request begins again.

import { withTimeout } from '@tidemark/async';
import { failure, isFailure, type Clock, type Failure } from '@tidemark/core';

interface Work<T> {
  readonly outcome: Promise<T | Failure>;
  isDone: boolean;
}

/** Limits the remembered requests, including finished ones whose client has gone. */
const MAX_REQUESTS = 32;

export class RepeatedRequests<T> {
  readonly #clock: Clock;
  readonly #what: string;
  readonly #running = new Map<string, Work<T>>();

  /** `what` names the work in the plural. */
  constructor(clock: Clock, what: string) {
    this.#clock = clock;
    this.#what = what;
  }

  /**
   * Calls `start`, unless the ID is known. Resolves with undefined if the work is still running after
   * `waitMs`.
   */
  async run(id: string, waitMs: number, start: () => Promise<T | Failure>): Promise<T | Failure | undefined> {
    if (id === '') return failure('INVALID_REQUEST', 'request_id is empty. Set it to a unique value.');
    const work = this.#running.get(id) ?? this.#start(id, start);
    if (isFailure(work)) return work;
    const outcome = await withTimeout(
      this.#clock,
      waitMs,
      () => work.outcome,
      () => undefined,
    );
    if (outcome !== undefined) this.#running.delete(id);
    return outcome;
  }

  #start(id: string, start: () => Promise<T | Failure>): Work<T> | Failure {
    const running = this.#running;
    for (const [other, { isDone }] of running)
      if (isDone && running.size >= MAX_REQUESTS) running.delete(other);
    if (running.size >= MAX_REQUESTS)
      return failure(
        'THROTTLING_QUOTA_EXCEEDED',
        `This broker is running ${MAX_REQUESTS} ${this.#what}, which is the limit. Try again later.`,
      );
    const work: Work<T> = { isDone: false, outcome: start().finally(() => (work.isDone = true)) };
    running.set(id, work);
    return work;
  }
}
