// The results of one produce request, which its partitions report one by one. It counts them instead of
// combining promises, which would take a dozen more for each request.

import { type Clock, failure, type Timer } from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type { ProduceOutcome, ProduceRequest } from '../requests.ts';
import { outcomeOf } from './acknowledgement.ts';

export interface PendingProduce {
  /** One outcome per partition, in request order. Resolves when `acks` is satisfied or has failed. */
  readonly outcomes: Promise<readonly ProduceOutcome[]>;
  /**
   * Resolves when the request's bytes are no longer needed. The caller keeps them valid until then. Never
   * rejects.
   */
  readonly released: Promise<void>;
}

/**
 * Collects the outcomes of one produce request. For each partition, the write path calls either `rejected`,
 * or `appended` and later both `settled` and `done`. `at` is the partition's position in the request.
 */
export class Production implements PendingProduce {
  readonly outcomes: Promise<readonly ProduceOutcome[]>;
  readonly released: Promise<void>;
  readonly #clock: Clock;
  readonly #request: ProduceRequest;
  readonly #outcomes: ProduceOutcome[] = [];
  readonly #appendedTo: Partition[] = [];
  /**
   * Counts of partitions: `#preparing` are neither appended nor rejected yet, `#unsettled` have no outcome
   * yet, and `#reading` still need the request's bytes.
   */
  #preparing: number;
  #unsettled: number;
  #reading: number;
  #timer: Timer | undefined;
  #resolve!: (outcomes: readonly ProduceOutcome[]) => void;
  #reject!: (cause: unknown) => void;
  #release!: () => void;

  constructor(clock: Clock, request: ProduceRequest) {
    this.#clock = clock;
    this.#request = request;
    this.#preparing = this.#unsettled = this.#reading = request.partitions.length;
    this.released = new Promise((resolve) => (this.#release = resolve));
    this.outcomes = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    if (request.partitions.length > 0) return;
    this.#resolve([]);
    this.#release();
  }

  rejected(at: number, outcome: ProduceOutcome): void {
    this.settled(at, outcome);
    this.done();
    this.#prepared();
  }

  appended(at: number, partition: Partition): void {
    this.#appendedTo[at] = partition;
    this.#prepared();
  }

  /** Only the first outcome of a partition counts. */
  settled(at: number, outcome: ProduceOutcome): void {
    if (this.#outcomes[at] !== undefined) return;
    this.#outcomes[at] = outcome;
    if (--this.#unsettled > 0) return;
    this.#timer?.cancel();
    this.#resolve(this.#outcomes);
  }

  /** A partition no longer needs its bytes. */
  done(): void {
    if (--this.#reading === 0) this.#release();
  }

  /** Rejects `outcomes` with an unexpected exception. */
  failed(cause: unknown): void {
    this.#timer?.cancel();
    this.#reject(cause);
  }

  /**
   * Starts the request's timeout once every partition is appended or rejected. The stages before that limit
   * their own waits.
   */
  #prepared(): void {
    if (--this.#preparing > 0 || this.#unsettled === 0) return;
    const { acks, timeoutMs } = this.#request;
    this.#timer = this.#clock.setTimer(timeoutMs, () => {
      const message = `acks=${acks} was not satisfied within ${timeoutMs} ms; the batch may still be committed`;
      const timedOut = failure('REQUEST_TIMED_OUT', message);
      this.#appendedTo.forEach((partition, at) => this.settled(at, outcomeOf(partition, timedOut)));
    });
  }
}
