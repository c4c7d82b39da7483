// Converts application values to key and value bytes, and back. `undefined` and `null` become a null key or a
// tombstone without calling a serializer.
import { Buffer, isUtf8 } from 'node:buffer';
import { checkedJson } from './checked-json.ts';
import { parseExactly } from './exact-json.ts';
import { encodeExactly } from './exact-text.ts';

/** Converts a key or value to bytes. `topic` is the record's topic, for example to look up a schema. */
export type Serializer<T> = (value: T, topic: string) => Uint8Array;
/**
 * Converts the bytes of a key or value. The bytes are a view of a fetched batch, so copy data that must
 * outlive the record.
 */
export type Deserializer<T> = (bytes: Uint8Array, topic: string) => T;

export type Bytes = Uint8Array | string;

/** Default of producers: works like `stringSerializer` for strings, and leaves bytes unchanged. */
export const bytesSerializer: Serializer<Bytes> = (value) => {
  if (typeof value === 'string') return encodeExactly(value, 'the text');
  // JavaScript callers may pass another typed array, whose elements are wider than a byte.
  const view: unknown = value;
  if (view instanceof Uint8Array || !ArrayBuffer.isView(view)) return value;
  return new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
};

/** Encodes a string as UTF-8. Throws TypeError for a lone surrogate. */
export const stringSerializer: Serializer<string> = (value) => encodeExactly(value, 'the text');

/**
 * Encodes a value as JSON in UTF-8, with a BigInt as an integer. Throws TypeError for content that JSON would
 * change: NaN and infinities, bytes, invalid dates, lone surrogates, undefined in an array, a cycle, or an
 * object that would become `{}`, such as a Map.
 */
export const jsonSerializer: Serializer<unknown> = (value) => Buffer.from(checkedJson(value), 'utf8');

/** Default of consumers: returns the bytes without copying them. */
export const bytesDeserializer: Deserializer<Uint8Array> = (bytes) => bytes;

/** Decodes UTF-8. Invalid bytes become U+FFFD. */
export const stringDeserializer: Deserializer<string> = (bytes) =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8');

/**
 * Parses UTF-8 bytes as JSON. An integer beyond 2^53 - 1 becomes a BigInt. Write `jsonDeserializer<Order>` to
 * give the values a type, which is not checked at run time. Throws SyntaxError for invalid JSON or UTF-8, and
 * RangeError for a number that JavaScript cannot hold.
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller states the type
export const jsonDeserializer = <T = unknown>(bytes: Uint8Array, topic = ''): T => {
  const text = stringDeserializer(bytes, topic);
  if (text.includes('\uFFFD') && !isUtf8(bytes))
    throw new SyntaxError('the bytes are not valid UTF-8; read them with bytesDeserializer');
  return parseExactly(text) as T;
};
