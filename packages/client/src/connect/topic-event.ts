// The argument of the handler in `Topic.process`.
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import { RecordFields } from './topic-record.ts';
import { TransactionBuffer } from './transaction-buffer.ts';

/**
 * What the handler of a topic receives.
 *
 * @example
 * const invoices = tidemark.queue('invoices');
 * tidemark.topic('orders').process('billing', ({ data, transaction }) => invoices.add(data, { transaction }));
 */
export class TopicEvent<T> extends RecordFields {
  /** Tells an event from a `QueueJob` in a middleware. */
  readonly kind = 'record';
  readonly data: T;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /** The consumer group that processes the record. */
  readonly group: string;
  /**
   * A transaction to pass to `Queue.add` and `Topic.send`, which commits their writes together with this
   * record's offset. Writes without it are stored at once, even if the attempt then fails.
   */
  readonly transaction = new TransactionBuffer();
  /** The controller of `signal`. It is created lazily, because creating one for every record is expensive. */
  #controller: AbortController | undefined;

  /** @internal */
  constructor(record: ConsumerRecord<string, Uint8Array>, data: T, attempt: number, group: string) {
    super(record);
    this.data = data;
    this.attempt = attempt;
    this.group = group;
  }

  /**
   * Aborted when the worker stops waiting for the handler: after `maxProcessingTime`, or the timeout of
   * `close`. It is also aborted when the worker learns that it has lost the partition.
   */
  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  /** @internal */
  abort(reason: unknown): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }
}
