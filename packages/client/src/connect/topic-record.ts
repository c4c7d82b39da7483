// A record of a topic as an application sees it, in `Topic.read` and in a handler.
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import { applicationHeaders, type ApplicationHeaders } from './application-headers.ts';
import type { DataFormat } from './data-format.ts';

/**
 * The fields that `TopicRecord` and `TopicEvent` have in common.
 *
 * @example
 * tidemark.topic('prices').process('cache', ({ key, isTombstone, headers }) => console.log(key, isTombstone, headers));
 */
export abstract class RecordFields {
  readonly key: string | undefined;
  /** The stored record, with its bytes, its timestamp and all its headers. */
  readonly record: ConsumerRecord<string, Uint8Array>;
  #headers: ApplicationHeaders | undefined;

  /** @internal */
  constructor(record: ConsumerRecord<string, Uint8Array>) {
    this.key = record.key ?? undefined;
    this.record = record;
  }

  /** The name of the record's topic. */
  get topic(): string {
    return this.record.topic;
  }

  /** The number of the record's partition, starting at 0. */
  get partition(): number {
    return this.record.partition;
  }

  /** The position of the record in its partition. */
  get offset(): number {
    return this.record.offset;
  }

  /**
   * Whether the record has no value, which deletes its key in a compacted topic. `data` is then undefined.
   */
  get isTombstone(): boolean {
    return this.record.valueBytes === null;
  }

  /** The headers without Tidemark's own. They can be passed on as the option `headers`. */
  get headers(): ApplicationHeaders {
    return (this.#headers ??= applicationHeaders(this.record.headers));
  }

  /** The routing key with which the record was sent, or undefined. */
  get routingKey(): string | undefined {
    return this.record.routingKey;
  }
}

/**
 * What `Topic.read` yields.
 *
 * @example
 * for await (const { offset, key, data } of tidemark.topic('orders').read()) console.log(offset, key, data);
 */
export class TopicRecord<T> extends RecordFields {
  readonly #format: DataFormat<T>;
  #decoded: { readonly data: T } | undefined;

  /** @internal */
  constructor(record: ConsumerRecord<string, Uint8Array>, format: DataFormat<T>) {
    super(record);
    this.#format = format;
  }

  /**
   * The data, which is deserialized on first access. If that fails, the access throws `UnrecoverableError` or
   * the deserializer's `Postpone`, and the iteration can continue.
   */
  get data(): T {
    return (this.#decoded ??= { data: this.#format.decode(this.record.valueBytes) }).data;
  }
}
