// Declares a queue, which creates it or updates its options. A client declares each distinct set of options
// once, however many `Queue` objects use that set. The broker decides which options apply.
import { TidemarkError, type Clock } from '@tidemark/core';
import type { QueueCalls } from '../jobs/queues.ts';
import { toWireDeclaration, type NewQueueOptions } from '../jobs/queue-options.ts';
import { once } from './once.ts';

/**
 * Declares the queue. If the client is not permitted to change the stored options, the promise resolves with
 * that error instead of rejecting.
 */
export type Declare = () => Promise<TidemarkError | undefined>;

export class QueueDeclaration {
  readonly #name: string;
  readonly #queues: Pick<QueueCalls, 'declare'>;
  readonly #clock: Clock;
  /** Map from a set of options, as JSON, to the function that declares it once. */
  readonly #declarations = new Map<string, Declare>();
  /** The latest value of each option that was declared. */
  #options: NewQueueOptions = {};
  #declaredAtMs: number | undefined;
  /** The tail of the chain that runs declaration requests one at a time. */
  #previous: Promise<unknown> = Promise.resolve();
  #topicId: string | undefined;
  /** The request in flight that checks the queue after its topic ID has changed. */
  #checking: Promise<void> | undefined;
  /** The queue was deleted and could not be created again, so each use has to ask the broker again. */
  #isLost = false;

  constructor(name: string, queues: Pick<QueueCalls, 'declare'>, clock: Clock) {
    this.#name = name;
    this.#queues = queues;
    this.#clock = clock;
  }

  get isDeclared(): boolean {
    return this.#declaredAtMs !== undefined;
  }

  /** Resolves when the declarations so far have ended. */
  get settled(): Promise<unknown> {
    return this.#previous;
  }

  /**
   * Returns a function that declares the queue with these options. Nothing is sent until that function is
   * called.
   */
  with(options: NewQueueOptions): Declare {
    const key = JSON.stringify(toWireDeclaration(options));
    const declare = this.#declarations.get(key) ?? once(() => this.#inTurn(() => this.#declare(options)));
    this.#declarations.set(key, declare);
    return () => (this.#isLost ? this.renew().then(declare) : declare());
  }

  /** Makes later `Queue` objects declare the queue again. */
  forget(): void {
    this.#declarations.clear();
  }

  /** Creates the queue again if it was deleted. Changes nothing otherwise. */
  async renew(): Promise<void> {
    try {
      await this.#inTurn(() => this.#queues.declare(this.#name, this.#options));
      this.#isLost = false;
    } catch (error) {
      this.#isLost ||= error instanceof TidemarkError && !error.retriable;
      throw error;
    }
  }

  /**
   * Checks that `topicId` belongs to this queue. Returns undefined if that is already known. A new ID means
   * that the topic was deleted and recreated, so the queue is declared again. The returned promise rejects if
   * the new topic is not a queue.
   */
  usesTopic(topicId: string): Promise<void> | undefined {
    if (topicId === (this.#topicId ??= topicId))
      return this.#checking ?? (this.#isLost ? Promise.resolve() : undefined);
    const previous = this.#topicId;
    this.#topicId = topicId;
    this.#checking = this.renew()
      .catch((error: unknown) => {
        // After a retriable error, the next job checks the topic again.
        if (error instanceof TidemarkError && error.retriable) this.#topicId = previous;
        throw error;
      })
      .finally(() => (this.#checking = undefined));
    return this.#checking;
  }

  async #declare(options: NewQueueOptions): ReturnType<Declare> {
    const given = Object.entries(options).filter(([, value]) => value !== undefined);
    const earlier: Record<string, unknown> = { ...this.#options };
    const contradicts = given.some(
      ([option, value]) => option in earlier && JSON.stringify(earlier[option]) !== JSON.stringify(value),
    );
    // The broker lets the newest declaration win, and declarations are normally dated at the start of the
    // client. If this one contradicts an earlier one of the same client, date it later, or request latency
    // would pick the winner.
    const sinceMs = contradicts ? this.#declaredAtMs : undefined;
    const { optionsError, topicId } = await this.#queues.declare(this.#name, options, sinceMs);
    this.#topicId ??= topicId;
    this.#options = { ...earlier, ...Object.fromEntries(given) };
    this.#declaredAtMs = this.#clock.monotonicMs();
    return optionsError;
  }

  #inTurn<T>(request: () => Promise<T>): Promise<T> {
    const result = this.#previous.then(request);
    this.#previous = result.catch(() => undefined);
    return result;
  }
}
