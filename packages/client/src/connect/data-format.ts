// Converts the data of jobs and records to bytes and back. The default is JSON. `undefined` is a record without a value.
import { errorMessageOf } from '../handler-outcome.ts';
import { serializationError } from '../producer/record-serialization.ts';
import { jsonDeserializer, stringSerializer, type Deserializer, type Serializer } from '../serializers.ts';
import { UnrecoverableError } from './retries.ts';

export interface FormatOptions<T> {
  /** Default: JSON. Data with a Promise, Map or Set is rejected, because JSON would store `{}`. */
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
    this.#serializer = serializer ?? checkedJson;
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

function checkedJson(data: unknown, topic: string): Uint8Array {
  const text = JSON.stringify(data) as string | undefined;
  if (text === undefined) throw new TypeError(`a ${typeof data} has no JSON form`);
  // A replacer is slow, and the values that it rejects leave an empty object.
  if (text.includes('{}')) JSON.stringify(data, rejectLostValue);
  return stringSerializer(text, topic);
}

function rejectLostValue(key: string, value: unknown): unknown {
  if (!(value instanceof Promise || value instanceof Map || value instanceof Set)) return value;
  const remedy =
    value instanceof Promise ? 'await it' : 'convert it to an array or object, or pass a serializer';
  throw new TypeError(
    `${key === '' ? 'the data' : JSON.stringify(key)} is a ${value[Symbol.toStringTag]}; ${remedy}`,
  );
}
