// A topic whose records are processed in order and exactly once. It is created on first use.
import { inspect } from 'node:util';
import { deadLetterTopicName, TidemarkError } from '@tidemark/core';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import {
  requireDeadLetterTopic,
  requireHandler,
  requireName,
  requireInteger,
} from '../settings/argument-checks.ts';
import { DataFormat, TOMBSTONE, type FormatOptions } from './data-format.ts';
import type { TopicSource } from './record-attempts.ts';
import { toProducerRecord, type SendOptions } from './record-options.ts';
import { MAX_ATTEMPTS, retryPolicy, type RetryOptions } from '../jobs/retries.ts';
import { sendReceipt, type SendReceipt } from './send-receipt.ts';
import type { SharedClients, Worker } from './shared-clients.ts';
import { timeLimitMs, type TimeLimitOptions } from './time-limit.ts';
import type { TopicEvent } from './topic-event.ts';
import { TopicProcessor } from './topic-processor.ts';
import { readTopic, type ReadTopicOptions } from './topic-reader.ts';
import type { TopicRecord } from './topic-record.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

export interface TopicOptions<T> extends FormatOptions<T> {
  /**
   * The number of partitions, at least 1. It applies only when the topic is created. Each partition is
   * processed by one worker of a group, so this limits parallelism. Default: the cluster's `num.partitions`.
   */
  readonly partitions?: number | undefined;
  /**
   * Which replicas must have a record before `send` resolves: all in-sync replicas, the leader (`1`), or none
   * (`0`). With `1`, a failure of the leader can lose or repeat records, and `0` also hides errors.
   * Transactions and dead letters always use `all`. Default: `'all'`.
   */
  readonly acks?: 0 | 1 | 'all' | undefined;
}

export interface TopicProcessOptions extends RetryOptions, TimeLimitOptions {
  /**
   * The topic for dead letters. It is created if it does not exist. Default: the name of the group, followed
   * by `-dead`.
   */
  readonly deadLetterTopic?: string | undefined;
}

const topicOptions = createPropertyCheck<TopicOptions<never>>({
  partitions: true,
  acks: true,
  serializer: true,
  deserializer: true,
});
const sendOptions = createPropertyCheck<SendOptions>({
  key: true,
  routingKey: true,
  headers: true,
  delay: true,
  at: true,
  transaction: true,
});
const processOptions = createPropertyCheck<TopicProcessOptions>({
  attempts: true,
  backoff: true,
  deadLetterTopic: true,
  maxProcessingTime: true,
});

/**
 * A stream of records that each group processes in order. `T` is the type of their data. Calls fail with
 * INVALID_REQUEST for an invalid option or a closed client.
 *
 * @example
 * const orders = tidemark.topic<{ total: number }>('orders');
 * orders.process('billing', (event) => console.log(event.key, event.data.total));
 * await orders.send({ total: 42 }, { key: 'ann' });
 */
export class Topic<T = unknown> {
  readonly name: string;
  readonly #clients: SharedClients;
  readonly #format: DataFormat<T>;
  readonly #acks: 0 | 1 | 'all';
  readonly #setUp: () => Promise<void>;

  /** @internal */
  constructor(clients: SharedClients, name: string, options: TopicOptions<T>) {
    requireName('topic', name);
    requireKnownProperties('topic', topicOptions, options);
    const { partitions, acks = 'all' } = options;
    if (![0, 1, 'all'].includes(acks)) {
      throw new TidemarkError('INVALID_REQUEST', `acks is ${inspect(acks)}; use 'all', 1 or 0`);
    }
    requireInteger('partitions', partitions, 1);
    this.name = name;
    this.#acks = acks;
    this.#clients = clients;
    this.#format = new DataFormat(name, options);
    this.#setUp = clients.provisioner.declareTopic({ name, partitions });
  }

  /**
   * Appends a record, and resolves with its position when it is stored as `acks` demands. In a transaction,
   * it resolves at once, and the record is stored with the commit. `TOMBSTONE` and undefined store a record
   * without a value. Rejects with INVALID_RECORD if `data` cannot be serialized, and with the errors of
   * `Producer.send`.
   */
  send(data: T | typeof TOMBSTONE, options: SendOptions = {}): Promise<SendReceipt> {
    let write: BufferedWrite;
    return this.#clients.write(
      'record',
      () => {
        requireKnownProperties('send', sendOptions, options);
        const value = data === TOMBSTONE ? null : this.#format.encode(data);
        const record = toProducerRecord(this.name, value, options);
        return (write = { record, setUp: this.#setUp, acks: this.#acks });
      },
      options.transaction,
      (receipt) => sendReceipt(receipt, () => write),
    );
  }

  /**
   * Iterates over the committed records without a group, in the order of each partition. Each record comes
   * once, also across failures of brokers. The read begins when the first record is requested, and does not
   * create the topic.
   *
   * The iteration fails with:
   * - UNKNOWN_TOPIC_OR_PARTITION if the topic or a partition does not exist, or the topic is deleted.
   * - OFFSET_OUT_OF_RANGE if `start` has an offset beyond the end of its partition.
   * - INVALID_REQUEST for an invalid option, and when the client is closed.
   */
  read(options: ReadTopicOptions = {}): AsyncGenerator<TopicRecord<T>, void, undefined> {
    return readTopic(this.#clients, this.name, this.#format, options);
  }

  /**
   * Starts a worker of the consumer group, which gets all committed records, from the earliest one. What the
   * handler writes with the event's `transaction` is committed together with the group's position, so it is
   * written exactly once. The handler itself can be called again for a record.
   *
   * If it throws, its writes are dropped, and the partition waits for the backoff, or as `RetryAfter` or
   * `Postpone` says. After the last attempt or
   * an `UnrecoverableError`, the record becomes a dead letter, and the partition continues. An attempt that
   * crashes the process counts, too, but a rebalance or `close` does not. If a handler ignores its
   * signal after `maxProcessingTime`, its partition moves to another worker of the group, if there is one.
   *
   * Throws INVALID_TOPIC_EXCEPTION for an invalid group name. Later errors go to `onError` of `connect`.
   */
  process(
    group: string,
    handler: (event: TopicEvent<T>) => unknown,
    options: TopicProcessOptions = {},
  ): Worker {
    requireHandler(handler, 'process(group, handler, options)');
    return Topic.processAll(this.#clients, [this], group, handler, options);
  }

  /** Starts one worker for several topics. @internal */
  static processAll<T>(
    clients: SharedClients,
    topics: readonly Topic<T>[],
    group: string,
    handler: (event: TopicEvent<T>) => unknown,
    options: TopicProcessOptions,
  ): Worker {
    const isOwn = (topic: unknown): boolean => topic instanceof Topic && topic.#clients === clients;
    const given: unknown = topics;
    if (!Array.isArray(given) || given.length === 0 || !given.every(isOwn)) {
      const text = "topics must be a list of this client's topics, such as [tidemark.topic('orders')]";
      throw new TidemarkError('INVALID_REQUEST', text);
    }
    requireName('group', group, deadLetterTopicName(''));
    requireKnownProperties('process', processOptions, options);
    const { attempts = 5, backoff, deadLetterTopic = deadLetterTopicName(group) } = options;
    requireInteger('attempts', attempts, 1, MAX_ATTEMPTS);
    const sources = new Map<string, TopicSource<T>>();
    for (const topic of topics) {
      const { name } = topic;
      if (sources.has(name))
        throw new TidemarkError('INVALID_REQUEST', `topics has ${name} twice; remove one`);
      requireDeadLetterTopic(deadLetterTopic, name);
      const setUp = (): Promise<void> => clients.provisioner.ensureSourceTopic(name, topic.#setUp);
      sources.set(name, { format: topic.#format, setUp });
    }
    const processor = {
      sources,
      group,
      handler,
      attempts,
      retries: retryPolicy(backoff),
      deadLetterTopic,
      maxProcessingMs: timeLimitMs(options),
    };
    return clients.startWorker((contact) => new TopicProcessor(clients, processor, contact));
  }
}
