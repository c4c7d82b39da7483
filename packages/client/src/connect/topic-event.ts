// The argument of the handler in `Topic.process`.
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import { TransactionBuffer } from './transaction-buffer.ts';

/**
 * What the handler of a topic receives.
 *
 * @example
 * const invoices = tidemark.queue('invoices');
 * tidemark.topic('orders').process('billing', ({ data, transaction }) => invoices.add(data, { transaction }));
 */
export class TopicEvent<T> {
  readonly data: T;
  readonly key: string | undefined;
  /** 1 for the first attempt. */
  readonly attempt: number;
  /** The record, with its headers, partition and offset. */
  readonly record: ConsumerRecord<string, Uint8Array>;
  /** Pass it to `Queue.add` and `Topic.send`. Without it, they write at once, also if the attempt fails. */
  readonly transaction = new TransactionBuffer();
  /** Created on first use, because that takes time. */
  #controller: AbortController | undefined;

  /** @internal */
  constructor(record: ConsumerRecord<string, Uint8Array>, data: T, attempt: number) {
    this.data = data;
    this.key = record.key ?? undefined;
    this.attempt = attempt;
    this.record = record;
  }

  /** Undefined if it was sent without a routing key. */
  get routingKey(): string | undefined {
    return this.record.routingKey;
  }

  /** Aborted when the worker stops waiting for the handler: after `maxProcessingTime`, or the timeout of `close`. */
  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  /** @internal */
  abort(reason: unknown): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }
}
