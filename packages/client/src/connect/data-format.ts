// Converts the data of jobs and records to bytes and back. The default is JSON. `undefined` is a record
// without a value.
import { errorMessageOf } from '../handler-outcome.ts';
import { serializationError } from '../producer/record-serialization.ts';
import { jsonDeserializer, jsonSerializer, type Deserializer, type Serializer } from '../serializers.ts';
import { Postpone, RetryAfter, UnrecoverableError } from '../jobs/retries.ts';

/**
 * Pass it to `Topic.send` to store a record without a value, which deletes its key in a compacted topic.
 *
 * @example
 * await tidemark.topic('prices').send(TOMBSTONE, { key: 'apples' });
 */
export const TOMBSTONE: unique symbol = Symbol.for('tidemark.tombstone');

export interface FormatOptions<T> {
  /**
   * Converts data to bytes. The default is `jsonSerializer`, which rejects data that JSON would change, such
   * as a Buffer, NaN or a Map. If the serializer throws `Postpone` or `RetryAfter`, the call rejects with
   * `Postpone`, so a handler that passes the error on uses no attempt.
   */
  readonly serializer?: Serializer<T> | undefined;
  /**
   * Converts bytes to data. The default parses JSON without checking the type. If the deserializer throws,
   * the job or record becomes a dead letter at once, so you can also use it for validation. For a failure
   * that passes, throw `Postpone` or `RetryAfter`: the job or record then waits, and uses no attempt.
   */
  readonly deserializer?: Deserializer<T> | undefined;
}

export class DataFormat<T> {
  readonly #topic: string;
  readonly #serializer: Serializer<T>;
  readonly #deserializer: Deserializer<T>;

  constructor(topic: string, { serializer, deserializer }: FormatOptions<T> = {}) {
    this.#topic = topic;
    this.#serializer = serializer ?? jsonSerializer;
    this.#deserializer = deserializer ?? jsonDeserializer<T>;
  }

  /** Serializes data. Throws INVALID_RECORD if the serializer fails, or `Postpone`. */
  encode(data: T): Uint8Array | null {
    try {
      if (data === TOMBSTONE)
        throw new TypeError('TOMBSTONE is only for topics; for a job without data, pass undefined');
      return data === undefined ? null : this.#serializer(data, this.#topic);
    } catch (cause) {
      throw postponement(cause) ?? serializationError(this.#topic, cause);
    }
  }

  /**
   * Deserializes a value. Throws `UnrecoverableError` if the deserializer fails, because a retry would fail
   * too, and `Postpone` if it asks for a later call.
   */
  decode(bytes: Uint8Array | null): T {
    try {
      return bytes === null ? (undefined as T) : this.#deserializer(bytes, this.#topic);
    } catch (cause) {
      throw (
        postponement(cause) ??
        new UnrecoverableError(`the value cannot be deserialized: ${errorMessageOf(cause)}`, { cause })
      );
    }
  }
}

/**
 * The outage of a schema registry says nothing about a job or record, so `RetryAfter` uses no attempt here.
 */
function postponement(thrown: unknown): Postpone | undefined {
  if (thrown instanceof RetryAfter) return new Postpone(thrown.delayMs, { cause: thrown });
  return thrown instanceof Postpone ? thrown : undefined;
}
