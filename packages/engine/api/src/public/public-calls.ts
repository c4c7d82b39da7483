// Decides whether this broker can serve the public API, and ends the open streams when it no longer can.
// Clients of that API know only one address, so they try another broker only after they receive an error
// status.

import { settledWithin } from '@tidemark/async';
import { TidemarkError, type Clock } from '@tidemark/core';
import type { ReplicaManager } from '@tidemark/replica';
import { ConsumerStreams } from './consumer-streams.ts';

export interface OpenStream {
  /** Ends the stream at once. */
  fail(error: TidemarkError): void;
  /** Resolves when the handler has finished the work that it has begun. */
  drain(): Promise<void>;
}

export const shuttingDownError = (): TidemarkError =>
  new TidemarkError('NETWORK_EXCEPTION', 'this broker is shutting down; connect to another one');

const isolatedError = (): TidemarkError =>
  new TidemarkError(
    'NETWORK_EXCEPTION',
    'this broker has lost contact with the controller; connect to another one',
  );

type Isolation = Pick<ReplicaManager, 'isIsolated' | 'onIsolated'>;

export class PublicCalls {
  readonly consumers = new ConsumerStreams();
  readonly #clock: Clock;
  readonly #replicas: Isolation | undefined;
  readonly #streams = new Set<OpenStream>();
  #isClosed = false;

  /** `replicas` is undefined on a node without the broker role. */
  constructor(clock: Clock, replicas: Isolation | undefined) {
    this.#clock = clock;
    this.#replicas = replicas;
    replicas?.onIsolated(() => this.#failAll(isolatedError()));
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /** Returns the error for a new call, or undefined if this broker can serve it. */
  check(): TidemarkError | undefined {
    if (this.#isClosed) return shuttingDownError();
    return this.#replicas?.isIsolated === true ? isolatedError() : undefined;
  }

  add(stream: OpenStream): void {
    this.#streams.add(stream);
  }

  remove(stream: OpenStream): void {
    this.#streams.delete(stream);
  }

  /**
   * Refuses new calls, and ends each stream when it is drained, or after `timeoutMs`. The broker must still
   * lead its partitions, so that it can store what the streams have received.
   */
  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    const error = shuttingDownError();
    const ending = [...this.#streams].map((stream) => stream.drain().then(() => stream.fail(error)));
    await settledWithin(this.#clock, ending, timeoutMs);
    this.#failAll(error);
  }

  #failAll(error: TidemarkError): void {
    for (const stream of [...this.#streams]) stream.fail(error);
  }
}
