// Converts the data of jobs and records to bytes and back. The default is JSON. `undefined` is a record
// without a value.
import { errorMessageOf } from '../handler-outcome.ts';
import { serializationError } from '../producer/record-serialization.ts';
import { jsonDeserializer, jsonSerializer, type Deserializer, type Serializer } from '../serializers.ts';
import { UnrecoverableError } from '../jobs/retries.ts';

export interface FormatOptions<T> {
  /**
   * Converts data to bytes. The default is JSON, which rejects data that contains a Promise, Map, Set, Error
   * or similar object, because it would be stored as `{}`.
   */
  readonly serializer?: Serializer<T> | undefined;
  /**
   * Converts bytes to data. The default parses JSON without checking the type. If the deserializer throws,
   * the job or record becomes a dead letter at once, so you can also use it for validation.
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

  /** Serializes data. Throws INVALID_RECORD if the serializer fails. */
  encode(data: T): Uint8Array | null {
    try {
      return data === undefined ? null : this.#serializer(data, this.#topic);
    } catch (cause) {
      throw serializationError(this.#topic, cause);
    }
  }

  /**
   * Deserializes a value. Throws `UnrecoverableError` if the deserializer fails, because a retry would fail
   * too.
   */
  decode(bytes: Uint8Array | null): T {
    try {
      return bytes === null ? (undefined as T) : this.#deserializer(bytes, this.#topic);
    } catch (cause) {
      throw new UnrecoverableError(`the value cannot be deserialized: ${errorMessageOf(cause)}`, { cause });
    }
  }
}
