// `connect()`: queues, topics and transactions with safe defaults and without a setup step. A layer over the producer and the consumers.
import process from 'node:process';
import { inspect } from 'node:util';
import { clientConfigs, saslLogin } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { jobHeaders } from '@tidemark/record';
import { errorMessageWithCauses } from '../handler-outcome.ts';
import { SharedAddresses } from '../metadata/broker-addresses.ts';
import type { ClientOptions } from '../settings/client-settings.ts';
import { resolveClientConfig } from '../settings/config-values.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { addFlow, type Flow, type FlowOptions } from './add-flow.ts';
import type { AddResult } from './add-result.ts';
import { requireInteger } from './argument-checks.ts';
import type { FormatOptions } from './data-format.ts';
import { durationMs, type Duration } from './duration.ts';
import { Queue, type QueueOptions } from './queue.ts';
import {
  SharedClients,
  type BorrowOptions,
  type CloseOptions,
  type ErrorListener,
} from './shared-clients.ts';
import { Topic, type TopicOptions } from './topic.ts';
import type { TransactionBuffer } from './transaction-buffer.ts';
import { userTransactionPrefix } from './transactional-ids.ts';

export interface ConnectOptions extends Pick<
  ClientOptions,
  'channel' | 'clock' | 'config' | 'namespace' | 'random' | 'tokenProvider' | 'transport'
> {
  /** Receives the errors of handlers, and errors of workers, which try again. If it fails itself, that becomes a process warning. Default: emits a process warning. */
  readonly onError?: ErrorListener | undefined;
  /**
   * How long `add`, `send`, `cron` and the commit of `transaction` may take, for example while a queue is full. This includes the setup on first use.
   * Nothing is sent after it. From 100 ms. Default: `'2m'`.
   */
  readonly sendTimeout?: Duration | undefined;
  /** See `ClientOptions`. @internal */
  readonly freesBuffers?: boolean | undefined;
  /** The beginning of the transactional IDs. A broker sets it, because its clients do not log in. @internal */
  readonly transactionPrefix?: string | undefined;
}

const connectOptions = createPropertyCheck<ConnectOptions>({
  config: true,
  namespace: true,
  onError: true,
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
 * Creates a client for queues and topics. `brokers` are addresses as `host:port`, in a list or separated by commas. The first call that needs a
 * broker connects. Throws INVALID_CONFIG for an invalid address or setting, and INVALID_REQUEST for an unknown option.
 */
export function connect(brokers: string | readonly string[], options: ConnectOptions = {}): Tidemark {
  if (typeof brokers !== 'string' && !Array.isArray(brokers)) {
    // Such an object can contain a password.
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
  const { user } = saslLogin(resolveClientConfig(clientConfigs, options.config));
  const {
    onError = warnOfError,
    sendTimeout,
    transactionPrefix = userTransactionPrefix(user),
    ...shared
  } = options;
  const sendTimeoutMs = sendTimeout === undefined ? undefined : durationMs('sendTimeout', sendTimeout);
  requireInteger('sendTimeout in ms', sendTimeoutMs, 100, 2 ** 31 - 1);
  const addresses = typeof brokers === 'string' ? brokers.split(',').map((each) => each.trim()) : brokers;
  // A broker would create a deleted topic without its partitions and settings.
  const clientOptions = {
    ...shared,
    brokers: addresses,
    skipTopicCreation: true,
    sharedAddresses: new SharedAddresses(),
  };
  return new Tidemark(new SharedClients(clientOptions, transactionPrefix, guarded(onError), sendTimeoutMs));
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
   * A queue of jobs, each for one worker. `T` is the type of their data, `R` that of the handler's result. Throws INVALID_TOPIC_EXCEPTION for an
   * invalid name, and INVALID_REQUEST for an invalid option.
   */
  queue<T = unknown, R = unknown>(name: string, options: QueueOptions<T> = {}): Queue<T, R> {
    return new Queue(this.#clients, name, options);
  }

  /**
   * A topic, whose records each group processes in order. Throws INVALID_TOPIC_EXCEPTION for an invalid name, and INVALID_REQUEST for an invalid
   * option.
   */
  topic<T = unknown>(name: string, options: TopicOptions<T> = {}): Topic<T> {
    return new Topic(this.#clients, name, options);
  }

  /**
   * Stores all jobs and records that `work` adds with the option `transaction`, or none of them. Resolves with its result after the commit. If it
   * rejects with `TransactionOutcomeUnknown`, the transaction may have been committed. Transactions with the same queues and topics are committed
   * in order, and concurrent ones can share a commit. A refused record fails only its own transaction.
   * `sendTimeout` begins when `work` has returned. Rejects with the error of `work` or of a record, and with
   * RECORD_LIST_TOO_LARGE above 32 MiB.
   */
  transaction<T>(work: (transaction: TransactionBuffer) => T): Promise<Awaited<T>> {
    return this.#clients.transaction(work);
  }

  /**
   * Adds a tree of jobs, or none of them. Each parent runs after its children, and gets their results from `job.children()`. Resolves with the ID of
   * the root. If that is taken, nothing is added. Rejects like `transaction`, with INVALID_REQUEST for a cycle or a flow that is too wide or deep,
   * with RESOURCE_NOT_FOUND for a missing queue, and with DUPLICATE_RESOURCE if the ID of a child is taken. With the option `transaction`, it
   * resolves at once, and the commit fails in those cases.
   */
  addFlow(flow: Flow, options: FlowOptions = {}): Promise<AddResult> {
    return addFlow(this.#clients, flow, options, {});
  }

  /** See `borrowClient` in internal-queue-calls.ts. @internal */
  borrow(options: BorrowOptions): Tidemark {
    return new Tidemark(this.#clients.borrow(options));
  }

  /** See internal-queue-calls.ts. @internal */
  addFlowWith(flow: Flow, format: FormatOptions<never>): Promise<AddResult> {
    return addFlow(this.#clients, flow, {}, format);
  }

  /**
   * Closes the workers, whose running handlers can still add jobs. Then waits for jobs and records that are being stored, rejects requests that still
   * wait, and closes the connections. In a handler, call it without `await`. Idempotent.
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

/** A failing logger must not stop a worker or change the outcome of a job. */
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
