// Field encodings of Kafka's messages: big-endian integers, strings with an int16 length, bytes and arrays with an int32 length, and -1
// for null. Flexible versions (KIP-482) use compact strings and end with tagged fields. Reading beyond the end, or an impossible count,
// throws `MalformedRecord`.

import {
  readInt16,
  readInt32,
  readInt64,
  writeInt16,
  writeInt32,
  writeInt64,
  topicIdFromBytes,
  topicIdToBytes,
  type TopicId,
  decodeUtf8Strict,
  encodeUtf8,
} from '@tidemark/core';
import { FieldReader, FieldWriter, MalformedRecord } from './field-codec.ts';

/** The maximum of an int16 length. */
export const MAX_STRING_BYTES = 2 ** 15 - 1;

/** Whether a string is too long for an int16 length. */
export function isTooLong(text: string): boolean {
  // A code unit takes at most three bytes, so most strings need not be encoded.
  return text.length * 3 > MAX_STRING_BYTES && encodeUtf8(text).length > MAX_STRING_BYTES;
}

export class KafkaWriter {
  readonly #fields = new FieldWriter();

  int8(value: number): void {
    this.#fields.byte(value & 0xff);
  }

  int16(value: number): void {
    const bytes = new Uint8Array(2);
    writeInt16(bytes, 0, value);
    this.#fields.bytes(bytes);
  }

  int32(value: number): void {
    const bytes = new Uint8Array(4);
    writeInt32(bytes, 0, value);
    this.#fields.bytes(bytes);
  }

  int64(value: number): void {
    const bytes = new Uint8Array(8);
    writeInt64(bytes, 0, value);
    this.#fields.bytes(bytes);
  }

  string(value: string): void {
    const bytes = encodeUtf8(value);
    if (bytes.length > MAX_STRING_BYTES) {
      throw new RangeError(`the string has ${bytes.length} bytes, above the limit of ${MAX_STRING_BYTES}`);
    }
    this.int16(bytes.length);
    this.#fields.bytes(bytes);
  }

  nullableString(value: string | undefined): void {
    if (value === undefined) this.int16(-1);
    else this.string(value);
  }

  bytes(value: Uint8Array): void {
    this.int32(value.length);
    this.#fields.bytes(value);
  }

  nullableBytes(value: Uint8Array | undefined): void {
    if (value === undefined) this.int32(-1);
    else this.bytes(value);
  }

  compactString(value: string): void {
    const bytes = encodeUtf8(value);
    this.#fields.unsigned(bytes.length + 1);
    this.#fields.bytes(bytes);
  }

  nullableCompactString(value: string | undefined): void {
    if (value === undefined) this.#fields.unsigned(0);
    else this.compactString(value);
  }

  compactBytes(value: Uint8Array): void {
    this.#fields.unsigned(value.length + 1);
    this.#fields.bytes(value);
  }

  uuid(value: TopicId): void {
    this.#fields.bytes(topicIdToBytes(value));
  }

  /** `fields` must be sorted by tag. */
  taggedFields(fields: readonly (readonly [tag: number, value: Uint8Array])[]): void {
    this.#fields.unsigned(fields.length);
    for (const [tag, value] of fields) {
      this.#fields.unsigned(tag);
      this.#fields.unsigned(value.length);
      this.#fields.bytes(value);
    }
  }

  array<T>(values: readonly T[], write: (value: T) => void): void {
    this.int32(values.length);
    for (const value of values) write(value);
  }

  compactArray<T>(values: readonly T[], write: (value: T) => void): void {
    this.#fields.unsigned(values.length + 1);
    for (const value of values) write(value);
  }

  finish(): Uint8Array {
    return this.#fields.handOver();
  }
}

export class KafkaReader {
  readonly #fields: FieldReader;

  constructor(bytes: Uint8Array) {
    this.#fields = new FieldReader(bytes);
  }

  get left(): number {
    return this.#fields.left;
  }

  int8(): number {
    return (this.#fields.byte() << 24) >> 24;
  }

  int16(): number {
    return readInt16(this.#fields.bytes(2), 0);
  }

  int32(): number {
    return readInt32(this.#fields.bytes(4), 0);
  }

  int64(): number {
    const value = readInt64(this.#fields.bytes(8), 0);
    if (!Number.isSafeInteger(value)) throw new MalformedRecord(`has the number ${value}, above 2^53`);
    return value;
  }

  string(): string {
    const value = this.nullableString();
    if (value === undefined) throw new MalformedRecord('has null instead of a string');
    return value;
  }

  nullableString(): string | undefined {
    const length = this.int16();
    if (length === -1) return undefined;
    const value = decodeUtf8Strict(this.#fields.bytes(this.#length(length)));
    if (value === undefined) throw new MalformedRecord('has a string that is not UTF-8');
    return value;
  }

  compactString(): string {
    const value = this.nullableCompactString();
    if (value === undefined) throw new MalformedRecord('has null instead of a string');
    return value;
  }

  nullableCompactString(): string | undefined {
    const length = this.#fields.unsigned(MAX_STRING_BYTES + 1);
    if (length === 0) return undefined;
    const value = decodeUtf8Strict(this.#fields.bytes(length - 1));
    if (value === undefined) throw new MalformedRecord('has a string that is not UTF-8');
    return value;
  }

  /** Returns a copy, so that the source buffer can be released. */
  compactBytes(): Uint8Array {
    const length = this.#fields.unsigned();
    if (length === 0) throw new MalformedRecord('has null instead of bytes');
    return this.#fields.bytes(length - 1).slice();
  }

  uuid(): TopicId {
    return topicIdFromBytes(this.#fields.bytes(16));
  }

  /** Views of all fields by tag, including unknown tags. */
  taggedFields(): ReadonlyMap<number, Uint8Array> {
    const count = this.#fields.count();
    const fields = new Map<number, Uint8Array>();
    for (let at = 0; at < count; at++) {
      const tag = this.#fields.unsigned();
      fields.set(tag, this.#fields.bytes(this.#fields.unsigned()));
    }
    return fields;
  }

  /** Returns a copy, so that the source buffer can be released. */
  bytes(): Uint8Array {
    const value = this.nullableBytes();
    if (value === undefined) throw new MalformedRecord('has null instead of bytes');
    return value;
  }

  nullableBytes(): Uint8Array | undefined {
    const length = this.int32();
    return length === -1 ? undefined : this.#fields.bytes(this.#length(length)).slice();
  }

  array<T>(read: () => T): T[] {
    return this.#elements(this.#length(this.int32()), read);
  }

  /** Returns an empty list for null. */
  nullableArray<T>(read: () => T): T[] {
    const count = this.int32();
    if (count === -1) return [];
    return this.#elements(this.#length(count), read);
  }

  /** Returns an empty list for null. */
  compactArray<T>(read: () => T): T[] {
    return this.#elements(Math.max(0, this.#fields.unsigned() - 1), read);
  }

  /** Each element takes at least two bytes. */
  #elements<T>(count: number, read: () => T): T[] {
    if (count * 2 > this.left)
      throw new MalformedRecord(`has ${count} list members in only ${this.left} bytes`);
    return Array.from({ length: count }, read);
  }

  #length(length: number): number {
    if (length < 0) throw new MalformedRecord(`has the invalid length ${length}`);
    return length;
  }
}
