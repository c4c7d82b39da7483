// Converts application values to key and value bytes, and back. `undefined` and `null` become a null key or a
// tombstone without calling a serializer.
import { Buffer } from 'node:buffer';
import { checkedJson } from './checked-json.ts';

/** Converts a key or value to bytes. `topic` is the record's topic, for example to look up a schema. */
export type Serializer<T> = (value: T, topic: string) => Uint8Array;
/**
 * Converts the bytes of a key or value. The bytes are a view of a fetched batch, so copy data that must
 * outlive the record.
 */
export type Deserializer<T> = (bytes: Uint8Array, topic: string) => T;

export type Bytes = Uint8Array | string;

/** Default of producers: UTF-8 for strings, unchanged for bytes. */
export const bytesSerializer: Serializer<Bytes> = (value) =>
  typeof value === 'string' ? Buffer.from(value, 'utf8') : value;

/** Encodes a string as UTF-8. */
export const stringSerializer: Serializer<string> = (value) => Buffer.from(value, 'utf8');

/**
 * Encodes a value as JSON in UTF-8. Throws TypeError for a BigInt, a cycle, or an object that JSON would
 * empty, such as a Map.
 */
export const jsonSerializer: Serializer<unknown> = (value) => Buffer.from(checkedJson(value), 'utf8');

/** Default of consumers: returns the bytes without copying them. */
export const bytesDeserializer: Deserializer<Uint8Array> = (bytes) => bytes;

/** Decodes UTF-8. Invalid bytes become U+FFFD. */
export const stringDeserializer: Deserializer<string> = (bytes) =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8');

/**
 * Parses UTF-8 bytes as JSON. Write `jsonDeserializer<Order>` to give the values a type, which is not checked
 * at run time. Throws SyntaxError, like JSON.parse.
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller states the type
export const jsonDeserializer = <T = unknown>(bytes: Uint8Array, topic = ''): T =>
  JSON.parse(stringDeserializer(bytes, topic)) as T;
