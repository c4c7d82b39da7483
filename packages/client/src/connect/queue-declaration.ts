// Declares a queue for one client: once for each set of options, however many `Queue` objects have it. The broker decides which options apply.
import { TidemarkError, type Clock } from '@tidemark/core';
import type { QueueCalls } from '../admin/queues.ts';
import { toWireDeclaration, type NewQueueOptions } from '../admin/queue-options.ts';
import { once } from './once.ts';

/** Resolves with the reason if the client may not change the stored options. */
export type Declare = () => Promise<TidemarkError | undefined>;

export class QueueDeclaration {
  readonly #name: string;
  readonly #queues: Pick<QueueCalls, 'declare'>;
  readonly #clock: Clock;
  /** By the options as text. */
  readonly #declarations = new Map<string, Declare>();
  /** The latest value of each option that was declared. */
  #options: NewQueueOptions = {};
  #declaredAtMs: number | undefined;
  /** Settles when the requests so far have ended. */
  #previous: Promise<unknown> = Promise.resolve();
  #topicId: string | undefined;
  /** The declaration that a new topic has caused, while it runs. */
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

  /** Has no effect until the result is called. */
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
   * Returns undefined if the topic is known to be that of the queue. Another ID means that the queue was deleted, and
   * the first check of that ID rejects if the new topic is a plain one.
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
    // Both declarations would be dated at the start of the client, and the latency of their requests would decide.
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
