// Decides whether this broker can serve the public API, and ends the open streams when it no longer can.
// Clients of that API know only one address, so they try another broker only after they receive an error
// status.

import { LongWork, settledWithin, type ListeningClock, type WorkScheduler } from '@tidemark/async';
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

const cutOffError = (): TidemarkError =>
  new TidemarkError(
    'NETWORK_EXCEPTION',
    'this broker has lost contact with the controller; connect to another one',
  );

/**
 * What the end of a stream counts in the scheduler. Most of its work follows in microtasks, which the
 * scheduler sees only after it has let all streams of a turn end.
 */
export const END_MS = 0.5;

type Isolation = Pick<ReplicaManager, 'isCutOff' | 'onCutOff'>;

export class PublicCalls {
  readonly consumers = new ConsumerStreams();
  /** Measures the silence of clients. */
  readonly listening: ListeningClock;
  readonly #clock: Clock;
  readonly #scheduler: WorkScheduler;
  readonly #replicas: Isolation | undefined;
  readonly #streams = new Set<OpenStream>();
  #isClosed = false;

  /** `replicas` is undefined on a node without the broker role. */
  constructor(
    clock: Clock,
    listening: ListeningClock,
    scheduler: WorkScheduler,
    replicas: Isolation | undefined,
  ) {
    this.listening = listening;
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#replicas = replicas;
    replicas?.onCutOff(() => void this.#failAll(cutOffError()));
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  /** Returns the error for a new call, or undefined if this broker can serve it. */
  check(): TidemarkError | undefined {
    if (this.#isClosed) return shuttingDownError();
    return this.#replicas?.isCutOff === true ? cutOffError() : undefined;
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
    const ending = await this.#mapStreams((stream) => stream.drain().then(() => stream.fail(error)));
    await settledWithin(this.#clock, ending, timeoutMs);
    await this.#failAll(error);
  }

  async #failAll(error: TidemarkError): Promise<void> {
    await this.#mapStreams((stream) => stream.fail(error));
  }

  /** Visits the streams that are open now, unless they end before it is their turn. */
  async #mapStreams<T>(visit: (stream: OpenStream) => T): Promise<T[]> {
    const results: T[] = [];
    const work = new LongWork(this.#scheduler, { owner: '', lane: this });
    await work.forEach([...this.#streams], (stream) => {
      if (!this.#streams.has(stream)) return;
      this.#scheduler.prepay(END_MS);
      results.push(visit(stream));
    });
    return results;
  }
}
