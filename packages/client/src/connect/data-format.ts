// Converts the data of jobs and records to bytes and back. The default is JSON. `undefined` is a record without a value.
import { errorMessageOf } from '../handler-outcome.ts';
import { serializationError } from '../producer/record-serialization.ts';
import { jsonDeserializer, jsonSerializer, type Deserializer, type Serializer } from '../serializers.ts';
import { UnrecoverableError } from './retries.ts';

export interface FormatOptions<T> {
  /** Default: JSON. Data with an object such as a Promise, Map, Set or Error is rejected, because JSON would store `{}`. */
  readonly serializer?: Serializer<T> | undefined;
  /** Default: JSON, whose type is not checked. If it throws, the job or record becomes a dead letter at once, so it can also validate. */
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

  /** Throws INVALID_RECORD. */
  encode(data: T): Uint8Array | null {
    try {
      return data === undefined ? null : this.#serializer(data, this.#topic);
    } catch (cause) {
      throw serializationError(this.#topic, cause);
    }
  }

  /** Throws UnrecoverableError. */
  decode(bytes: Uint8Array | null): T {
    try {
      return bytes === null ? (undefined as T) : this.#deserializer(bytes, this.#topic);
    } catch (cause) {
      throw new UnrecoverableError(`the value cannot be deserialized: ${errorMessageOf(cause)}`, { cause });
    }
  }
}
