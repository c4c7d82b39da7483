// A record for the application. Key and value are views of the fetched batch and are deserialized on access.
import { inspect, type InspectOptionsStylized } from 'node:util';
import type { SpanContext } from '@opentelemetry/api';
import { decodeUtf8Strict, partitionName, TidemarkError } from '@tidemark/core';
import { type RecordCursor, type RecordHeader, routingKeyOf } from '@tidemark/record';
import { errorMessageOf } from '../handler-outcome.ts';
import { bytesDeserializer, type Deserializer } from '../serializers.ts';
import { traceContextIn } from '../trace-context.ts';

const NO_HEADERS: readonly RecordHeader[] = [];

export interface RecordDeserializers<K, V> {
  readonly key: Deserializer<K>;
  readonly value: Deserializer<V>;
}

/**
 * Returns the configured deserializers, with raw bytes as the default. The casts rely on `K` and `V` also
 * defaulting to Uint8Array.
 */
export function deserializersOf<K, V>(options: {
  readonly keyDeserializer?: Deserializer<K> | undefined;
  readonly valueDeserializer?: Deserializer<V> | undefined;
}): RecordDeserializers<K, V> {
  const asBytes = bytesDeserializer as Deserializer<unknown>;
  return {
    key: options.keyDeserializer ?? (asBytes as Deserializer<K>),
    value: options.valueDeserializer ?? (asBytes as Deserializer<V>),
  };
}

/**
 * A record that a consumer has read. Its bytes are views of the fetched batch.
 *
 * @example
 * for (const record of await consumer.poll({ timeoutMs: 1000 })) {
 *   console.log(record.key, record.value, new Date(record.timestampMs));
 * }
 */
export class ConsumerRecord<K, V> {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Milliseconds since the Unix epoch; -1 if the record has no timestamp. */
  readonly timestampMs: number;
  readonly leaderEpoch: number;
  /** The headers, in the order in which the producer wrote them. Names may repeat. */
  readonly headers: readonly RecordHeader[];
  /** Null if the record has no key. */
  readonly keyBytes: Uint8Array | null;
  /** Null for a tombstone. */
  readonly valueBytes: Uint8Array | null;
  readonly #deserializers: RecordDeserializers<K, V>;

  /** Reads the record at the cursor. */
  constructor(
    topic: string,
    partition: number,
    cursor: Pick<RecordCursor, 'headerCount' | 'headers' | 'key' | 'offset' | 'timestampMs' | 'value'> & {
      readonly leaderEpoch: number;
    },
    deserializers: RecordDeserializers<K, V>,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.offset = cursor.offset;
    this.timestampMs = cursor.timestampMs;
    this.leaderEpoch = cursor.leaderEpoch;
    this.headers = cursor.headerCount === 0 ? NO_HEADERS : cursor.headers();
    this.keyBytes = cursor.key();
    this.valueBytes = cursor.value();
    this.#deserializers = deserializers;
  }

  /** Deserialized on each access. Throws INVALID_RECORD if the deserializer fails. */
  get key(): K | null {
    return this.keyBytes === null ? null : this.#decode('key', this.#deserializers.key, this.keyBytes);
  }

  /** Deserialized on each access. Throws INVALID_RECORD if the deserializer fails. */
  get value(): V | null {
    return this.valueBytes === null
      ? null
      : this.#decode('value', this.#deserializers.value, this.valueBytes);
  }

  /** The text of the header `routing-key`, which bindings match. Undefined if the record has none. */
  get routingKey(): string | undefined {
    return routingKeyOf(this.headers);
  }

  /** The value of the first header with this name, or undefined. */
  header(name: string): Uint8Array | null | undefined {
    return this.headers.find(({ key }) => key === name)?.value;
  }

  /**
   * The producer's OpenTelemetry span context from the record's headers, for linking or as a parent.
   * Undefined if the headers contain none.
   */
  get traceContext(): SpanContext | undefined {
    return this.headers.length === 0 ? undefined : traceContextIn(this.headers);
  }

  /** `console.log` does not call getters, so it would show neither key nor value. @internal */
  [inspect.custom](depth: number, options: InspectOptionsStylized): string {
    if (depth < 0) return options.stylize('[ConsumerRecord]', 'special');
    const { topic, partition, offset, timestampMs } = this;
    const key = shown(() => this.key, this.keyBytes);
    const value = shown(() => this.value, this.valueBytes);
    const headers = this.headers.map((header) => ({ key: header.key, value: readable(header.value) }));
    return `ConsumerRecord ${inspect({ topic, partition, offset, timestampMs, key, value, headers }, options)}`;
  }

  #decode<T>(what: string, deserializer: Deserializer<T>, bytes: Uint8Array): T {
    try {
      return deserializer(bytes, this.topic);
    } catch (cause) {
      const reason = errorMessageOf(cause);
      const at = `${partitionName(this.topic, this.partition)}@${this.offset}`;
      throw new TidemarkError('INVALID_RECORD', `the ${what} of ${at} cannot be deserialized: ${reason}`, {
        cause,
      });
    }
  }
}

/** Returns a key or value for `console.log`: deserialized if possible, and otherwise as raw bytes. */
function shown(deserialize: () => unknown, bytes: Uint8Array | null): unknown {
  try {
    return readable(deserialize());
  } catch {
    return readable(bytes);
  }
}

/** Bytes that are valid UTF-8 are shown as text, with a mark that they are bytes. */
function readable(value: unknown): unknown {
  const text = value instanceof Uint8Array ? decodeUtf8Strict(value) : undefined;
  if (text === undefined) return value;
  return {
    [inspect.custom]: (_depth: number, options: InspectOptionsStylized) =>
      `<Bytes ${inspect(text, options)}>`,
  };
}
