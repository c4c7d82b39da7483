// `connect()` is the high-level API for queues, topics and transactions. It wraps the producer and the
// consumers with safe defaults, and creates queues and topics on first use.
import process from 'node:process';
import { inspect } from 'node:util';
import { MAX_INT32, TidemarkError } from '@tidemark/core';
import { jobHeaders } from '@tidemark/record';
import { errorMessageWithCauses } from '../handler-outcome.ts';
import { SharedAddresses } from '../metadata/broker-addresses.ts';
import type { ClientOptions } from '../settings/client-settings.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { addFlow, type Flow, type FlowOptions } from './add-flow.ts';
import type { AddResult } from './add-result.ts';
import { requireHandler, requireInteger } from '../settings/argument-checks.ts';
import type { FormatOptions } from './data-format.ts';
import { detached } from './detached.ts';
import { durationMs, type Duration } from '../settings/duration.ts';
import { MiddlewareChain, type Middleware } from './middleware.ts';
import type { QueueOptions } from './queue-arguments.ts';
import { Queue } from './queue.ts';
import {
  SharedClients,
  type BorrowOptions,
  type CloseOptions,
  type ErrorListener,
  type Worker,
} from './shared-clients.ts';
import type { TopicEvent } from './topic-event.ts';
import { Topic, type TopicOptions, type TopicProcessOptions } from './topic.ts';
import type { TransactionBuffer } from './transaction-buffer.ts';
import { loginTransactionPrefix } from './transactional-ids.ts';

export interface ConnectOptions extends Pick<
  ClientOptions,
  'channel' | 'clock' | 'config' | 'namespace' | 'random' | 'tokenProvider' | 'transport'
> {
  /**
   * Receives the errors that handlers throw, and the errors of workers, which keep retrying. If this callback
   * throws or rejects, a process warning is emitted. Default: emits a process warning for each error.
   */
  readonly onError?: ErrorListener | undefined;
  /** Runs around each write and each call of a handler, the first outermost. See `tracing`. Default: none. */
  readonly middleware?: readonly Middleware[] | undefined;
  /**
   * How long `add`, `send`, `cron` and the commit of a `transaction` may take, for example while a queue is
   * full. The time includes creating the queue or topic on first use. After the timeout, the call rejects and
   * sends nothing more. At least 100 ms. Default: `'2m'`.
   */
  readonly sendTimeout?: Duration | undefined;
  /** Passed on to the underlying clients as `ClientOptions.freesBuffers`. @internal */
  readonly freesBuffers?: boolean | undefined;
  /**
   * The prefix of generated transactional IDs. It is normally derived from the login name, so a broker sets
   * it for its embedded clients, which do not log in. @internal
   */
  readonly transactionPrefix?: string | undefined;
}

const connectOptions = createPropertyCheck<ConnectOptions>({
  config: true,
  namespace: true,
  onError: true,
  middleware: true,
  sendTimeout: true,
  tokenProvider: true,
  channel: true,
  clock: true,
  random: true,
  transport: true,
  freesBuffers: true,
  transactionPrefix: true,
});

/**
 * Creates a client for queues and topics. `brokers` are addresses as `host:port`, in a list or separated by
 * commas. The first call that needs a broker connects. Throws INVALID_CONFIG for an invalid address or
 * setting, and INVALID_REQUEST for an unknown option.
 */
export function connect(brokers: string | readonly string[], options: ConnectOptions = {}): Tidemark {
  if (typeof brokers !== 'string' && !Array.isArray(brokers)) {
    // Do not print an object: it may be misplaced options that contain a password.
    const given = typeof brokers === 'object' ? 'an object' : inspect(brokers);
    throw new TidemarkError(
      'INVALID_CONFIG',
      `brokers is ${given}; call for example connect('localhost:9290')`,
    );
  }
  requireKnownProperties('connect', connectOptions, options);
  if (Object.hasOwn(options.config ?? {}, 'acks')) {
    const text =
      '`acks` is no setting of connect(), because jobs and transactions need acks=all; use topic(name, { acks })';
    throw new TidemarkError('INVALID_CONFIG', text);
  }
  const defaultPrefix = loginTransactionPrefix(options.config);
  const {
    onError = warnOfError,
    middleware,
    sendTimeout,
    transactionPrefix = defaultPrefix,
    ...shared
  } = options;
  const sendTimeoutMs = sendTimeout === undefined ? undefined : durationMs('sendTimeout', sendTimeout);
  requireInteger('sendTimeout in ms', sendTimeoutMs, 100, MAX_INT32);
  const addresses = typeof brokers === 'string' ? brokers.split(',').map((each) => each.trim()) : brokers;
  // Disable automatic topic creation: a broker would recreate a deleted topic without the declared partition
  // count and settings.
  const clientOptions = {
    ...shared,
    brokers: addresses,
    skipTopicCreation: true,
    sharedAddresses: new SharedAddresses(),
  };
  const chain = new MiddlewareChain(middleware);
  return new Tidemark(
    detached(
      () => new SharedClients(clientOptions, transactionPrefix, guarded(onError), chain, sendTimeoutMs),
    ),
  );
}

/**
 * The client that `connect` returns. Its queues and topics are created on first use, and are closed with it.
 *
 * @example
 * await using tidemark = connect('localhost:9290');
 * await tidemark.queue('emails').add({ to: 'ann@example.com' });
 */
export class Tidemark {
  readonly #clients: SharedClients;

  /** @internal */
  constructor(clients: SharedClients) {
    this.#clients = clients;
  }

  /**
   * Returns a handle to a job queue, in which each job goes to one worker. The queue is created on first use.
   * `T` is the type of the jobs' data, and `R` the type of the handler's result.
   *
   * Throws INVALID_TOPIC_EXCEPTION for an invalid name, and INVALID_REQUEST for an invalid option.
   */
  queue<T = unknown, R = unknown>(name: string, options: QueueOptions<T> = {}): Queue<T, R> {
    return new Queue(this.#clients, name, options);
  }

  /**
   * Returns a handle to a topic, whose records every consumer group processes in order. The topic is created
   * on first use.
   *
   * Throws INVALID_TOPIC_EXCEPTION for an invalid name, and INVALID_REQUEST for an invalid option.
   */
  topic<T = unknown>(name: string, options: TopicOptions<T> = {}): Topic<T> {
    return new Topic(this.#clients, name, options);
  }

  /**
   * Like `Topic.process`, with one worker for several topics of this client. Each record is decoded by the
   * deserializer of its own topic, which `event.topic` names.
   *
   * @example
   * const topics = [tidemark.topic('orders'), tidemark.topic('refunds')];
   * tidemark.process(topics, 'billing', ({ topic, data }) => console.log(topic, data));
   */
  process<Data extends readonly unknown[]>(
    topics: { readonly [Index in keyof Data]: Topic<Data[Index]> },
    group: string,
    handler: (event: TopicEvent<Data[number]>) => unknown,
    options: TopicProcessOptions = {},
  ): Worker {
    requireHandler(handler, 'process(topics, group, handler, options)');
    return Topic.processAll<Data[number]>(this.#clients, topics, group, handler, options);
  }

  /**
   * Calls `work`, and then atomically stores all jobs and records that it added with the `transaction`
   * option. Resolves with the result of `work` after the commit.
   *
   * Transactions that write to the same set of queues and topics are committed in order. Concurrent
   * transactions can share a commit, but a rejected record fails only its own transaction. `sendTimeout`
   * starts when `work` has returned.
   *
   * Rejects with:
   * - the error of `work` or of a record.
   * - RECORD_LIST_TOO_LARGE if the records exceed 32 MiB.
   * - `TransactionOutcomeUnknown` if the transaction may or may not have been committed.
   */
  transaction<T>(work: (transaction: TransactionBuffer) => T): Promise<Awaited<T>> {
    return this.#clients.transaction(work);
  }

  /**
   * Atomically adds a tree of jobs. A parent runs after its children have finished, and reads their results
   * with `job.children()`. Resolves with the ID of the root job. If the root's ID is taken, nothing is added
   * and `isDuplicate` is true.
   *
   * Rejects with the errors of `transaction`, and with:
   * - INVALID_REQUEST for a cycle, more than 32 levels, or more than 20,000 children of one job.
   * - RESOURCE_NOT_FOUND if a queue that is given by name does not exist.
   * - DUPLICATE_RESOURCE if the ID of a child is taken.
   *
   * With the `transaction` option, the call does not wait for a broker, and these errors fail the
   * transaction.
   */
  addFlow(flow: Flow, options: FlowOptions = {}): Promise<AddResult> {
    return addFlow(this.#clients, flow, options, {});
  }

  /**
   * Whether all workers of this client are healthy, as their `status` says. Closed workers do not count. It
   * is false once the client's `close` was called, and makes no call to a broker.
   */
  isHealthy(): boolean {
    return this.#clients.isHealthy();
  }

  /**
   * Returns a client that shares this client's connections. The gateway calls it through `borrowClient`.
   * @internal
   */
  borrow(options: BorrowOptions): Tidemark {
    return new Tidemark(this.#clients.borrow(options));
  }

  /** Like `addFlow`, with a serializer for the queues that are given by name. @internal */
  addFlowWith(flow: Flow, format: FormatOptions<never>): Promise<AddResult> {
    return addFlow(this.#clients, flow, {}, format);
  }

  /**
   * Shuts the client down in this order:
   * 1. Closes the workers and waits for running handlers, which can still add jobs.
   * 2. Waits for the jobs and records that are being stored.
   * 3. Ends pending reads, waits and `Queue.request` calls, and closes the connections.
   *
   * Inside a handler, call it without `await`, because it waits for that handler. Calling it again is safe.
   */
  close(options: CloseOptions = {}): Promise<void> {
    return this.#clients.close(options);
  }

  /** Calls `close` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

const warnOfError: ErrorListener = (error, record) => {
  const location = record === undefined ? '' : `${record.topic}:${record.partition}:${record.offset}: `;
  const id = record && jobHeaders(record.headers)?.id;
  const job = id === undefined ? '' : `job ${JSON.stringify(id)}: `;
  process.emitWarning(location + job + errorMessageWithCauses(error), 'TidemarkWarning');
};

/**
 * Wraps `onError` so that its own failures become warnings. A failing logger must not stop a worker or change
 * the outcome of a job.
 */
function guarded(listener: (...args: Parameters<ErrorListener>) => unknown): ErrorListener {
  return (error, record) => {
    new Promise((resolve) => resolve(listener(error, record))).catch((thrown: unknown) =>
      warnOfError(
        `onError has failed (${errorMessageWithCauses(thrown)}) for: ${errorMessageWithCauses(error)}`,
        record,
      ),
    );
  };
}
