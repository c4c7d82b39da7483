// Building blocks for Tidemark's own binary formats (metadata records, messages between nodes): a growing
// buffer, a bounds-checked cursor, and codecs for fields that combine into structs. Integers are unsigned
// varints (LEB128) up to 2^53 - 1.
//
// Declared counts are checked against the remaining bytes before any allocation.

import { isTopicName, type TopicName, decodeUtf8Strict, encodeUtf8, uuidCache } from '@tidemark/core';

/** Thrown by readers. Decoders of complete records convert it to a `Failure`. */
export class MalformedRecord extends Error {
  override readonly name = 'MalformedRecord';
}

/**
 * V8 stores typed arrays up to this size on its own heap. Larger ones have a separate buffer, which costs
 * more than a copy of a small one.
 */
const MAX_HEAP_BYTES = 64;
/**
 * Longest string, in UTF-16 code units, that takes the ASCII fast path. Up to this length, the length prefix
 * is one byte.
 */
const MAX_SHORT_TEXT = 0x7f;
const NO_BYTES = new Uint8Array(0);

export class FieldWriter {
  #bytes: Uint8Array;
  #size = 0;

  /** `capacity`: the initial buffer, or its size in bytes. A larger one is allocated if needed. */
  constructor(capacity: number | Uint8Array = MAX_HEAP_BYTES) {
    this.#bytes = typeof capacity === 'number' ? new Uint8Array(capacity) : capacity;
  }

  /** Number of bytes written so far. */
  get sizeBytes(): number {
    return this.#size;
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#size++] = value;
  }

  unsigned(value: number): void {
    let rest = value;
    while (rest > 0x7f) {
      this.byte((rest % 0x80) | 0x80);
      rest = Math.floor(rest / 0x80);
    }
    this.byte(rest);
  }

  bytes(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#bytes.set(value, this.#size);
    this.#size += value.length;
  }

  /** Writes the length in UTF-8 bytes, then the bytes. */
  text(value: string): void {
    if (value.length <= MAX_SHORT_TEXT && this.#shortAscii(value)) return;
    const bytes = encodeUtf8(value);
    this.unsigned(bytes.length);
    this.bytes(bytes);
  }

  /** Returns a copy of the written bytes. */
  finish(): Uint8Array {
    return this.#bytes.slice(0, this.#size);
  }

  /** A view of the bytes that were written from position `from` on. Later writes do not change it. */
  since(from: number): Uint8Array {
    return this.#bytes.subarray(from, this.#size);
  }

  /** Like `finish`, but does not copy large contents. The writer must not be used afterwards. */
  handOver(): Uint8Array {
    // Small contents are copied, because creating a view would make V8 move them from its heap to a separate
    // buffer.
    if (this.#bytes.length <= MAX_HEAP_BYTES) return this.finish();
    const bytes = this.#bytes.subarray(0, this.#size);
    this.#bytes = NO_BYTES;
    this.#size = 0;
    return bytes;
  }

  /**
   * Fast path for short ASCII strings such as names, where calling the encoder costs more than the copy.
   * Returns false for other strings, which leaves the writer's position unchanged.
   */
  #shortAscii(value: string): boolean {
    const { length } = value;
    this.#reserve(1 + length);
    const bytes = this.#bytes;
    const from = this.#size + 1;
    for (let at = 0; at < length; at++) {
      const unit = value.charCodeAt(at);
      if (unit > 0x7f) return false;
      bytes[from + at] = unit;
    }
    bytes[from - 1] = length;
    this.#size = from + length;
    return true;
  }

  #reserve(count: number): void {
    if (this.#size + count <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.#bytes.length * 2, this.#size + count));
    grown.set(this.#bytes.subarray(0, this.#size));
    this.#bytes = grown;
  }
}

export class FieldReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  byte(): number {
    if (this.left < 1) throw new MalformedRecord('ends in the middle of a field');
    return this.#bytes[this.#at++]!;
  }

  /** Reads 4 bytes as a signed little-endian integer. */
  word(): number {
    if (this.left < 4) throw new MalformedRecord('ends in the middle of a field');
    const bytes = this.#bytes;
    const at = this.#at;
    this.#at += 4;
    return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
  }

  unsigned(maximum = Number.MAX_SAFE_INTEGER): number {
    let byte = this.byte();
    if (byte < 0x80 && byte <= maximum) return byte;
    let value = 0;
    let scale = 1;
    for (; ; byte = this.byte()) {
      value += (byte & 0x7f) * scale;
      if (value > maximum) throw new MalformedRecord(`has a number above ${maximum}`);
      if (byte < 0x80) return value;
      scale *= 0x80;
      if (scale > Number.MAX_SAFE_INTEGER) throw new MalformedRecord('has a number that is too long');
    }
  }

  /** Reads the number of list members. Each member must take at least one byte. */
  count(): number {
    const count = this.unsigned();
    if (count > this.left) throw new MalformedRecord(`has ${count} list members in only ${this.left} bytes`);
    return count;
  }

  /** Returns a view, not a copy. */
  bytes(length: number): Uint8Array {
    if (length > this.left)
      throw new MalformedRecord(`has a field of ${length} bytes, but only ${this.left} are left`);
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }
}

/** The values of a codec, from which tests derive generators. */
type FieldValues =
  | { readonly kind: 'integer'; readonly minimum: number; readonly maximum: number }
  | { readonly kind: 'double' | 'text' | 'topic name' | 'uuid' | 'bytes' | 'text map' }
  | { readonly kind: 'constant'; readonly value: unknown }
  | { readonly kind: 'either'; readonly of: readonly DescribedCodec[] }
  | { readonly kind: 'list'; readonly of: DescribedCodec }
  | { readonly kind: 'struct'; readonly fields: Readonly<Record<string, DescribedCodec>> };

export interface DescribedCodec {
  /** Undefined for codecs that are not tested with generated values. */
  readonly values?: FieldValues | undefined;
}

export interface FieldCodec<T> extends DescribedCodec {
  readonly write: (writer: FieldWriter, value: T) => void;
  readonly read: (reader: FieldReader) => T;
}

/** Fields by name, in the order in which they are written. */
export type FieldCodecs = Readonly<Record<string, DescribedCodec & Pick<FieldCodec<unknown>, 'read'>>>;

/** The type of a codec's values. */
export type CodecValue<C extends Pick<FieldCodec<unknown>, 'read'>> = ReturnType<C['read']>;

/** The object type of fields. Fields that may be undefined are optional. */
export type FieldsOf<F extends FieldCodecs> = {
  readonly [K in keyof F as undefined extends CodecValue<F[K]> ? never : K]: CodecValue<F[K]>;
} & {
  readonly [K in keyof F as undefined extends CodecValue<F[K]> ? K : never]?: CodecValue<F[K]>;
};

/** An integer from `minimum` (0 or -1) to `maximum`. The type parameter is the branded type of the result. */
export function integer<T extends number>(maximum: number, minimum: 0 | -1 = 0): FieldCodec<T> {
  return {
    values: { kind: 'integer', minimum, maximum },
    write: (writer, value) => writer.unsigned(value - minimum),
    read: (reader) => (reader.unsigned(maximum - minimum) + minimum) as T,
  };
}

/** A value that takes no bytes. */
export function constant<const T>(value: T): FieldCodec<T> {
  return { values: { kind: 'constant', value }, write: () => undefined, read: () => value };
}

export const flag: FieldCodec<boolean> = {
  values: { kind: 'either', of: [constant(false), constant(true)] },
  write: (writer, value) => writer.byte(value ? 1 : 0),
  read: (reader) => {
    const byte = reader.byte();
    if (byte > 1) throw new MalformedRecord(`has ${byte} instead of 0 or 1`);
    return byte === 1;
  },
};

export const text: FieldCodec<string> = {
  values: { kind: 'text' },
  write: (writer, value) => writer.text(value),
  read: (reader) => {
    const value = decodeUtf8Strict(reader.bytes(reader.unsigned()));
    if (value === undefined) throw new MalformedRecord('has text that is not UTF-8');
    return value;
  },
};

export const topicName: FieldCodec<TopicName> = {
  values: { kind: 'topic name' },
  write: text.write,
  read: (reader) => {
    const value = text.read(reader);
    if (!isTopicName(value)) throw new MalformedRecord('has an invalid topic name');
    return value;
  },
};

/** A UUID: 16 bytes in binary form, text form in memory. */
export function uuid<T extends string>(): FieldCodec<T> {
  return {
    values: { kind: 'uuid' },
    write: (writer, value) => writer.bytes(uuidCache.bytes(value)),
    read: (reader) => uuidCache.text(reader.word(), reader.word(), reader.word(), reader.word()) as T,
  };
}

/** Writes 0 for `null`, otherwise 1 and the value. */
export function nullable<T>(codec: FieldCodec<T>): FieldCodec<T | null> {
  return {
    values: { kind: 'either', of: [constant(null), codec] },
    write: (writer, value) => {
      flag.write(writer, value !== null);
      if (value !== null) codec.write(writer, value);
    },
    read: (reader) => (flag.read(reader) ? codec.read(reader) : null),
  };
}

/** Like `nullable`, but for undefined. */
export function optional<T>(codec: FieldCodec<T>): FieldCodec<T | undefined> {
  return {
    values: { kind: 'either', of: [constant(undefined), codec] },
    write: (writer, value) => {
      flag.write(writer, value !== undefined);
      if (value !== undefined) codec.write(writer, value);
    },
    read: (reader) => (flag.read(reader) ? codec.read(reader) : undefined),
  };
}

/**
 * An optional field at the end of a message, which takes no space if it is undefined. Only other
 * trailing fields can follow, and these must be undefined if this one is.
 */
export function trailingOptional<T>(codec: FieldCodec<T>): FieldCodec<T | undefined> {
  return {
    write: (writer, value) => {
      if (value !== undefined) codec.write(writer, value);
    },
    read: (reader) => (reader.left === 0 ? undefined : codec.read(reader)),
  };
}

/** A count followed by the members. Each member must take at least one byte. */
export function listOf<T>(codec: FieldCodec<T>): FieldCodec<readonly T[]> {
  return {
    values: { kind: 'list', of: codec },
    write: (writer, value) => {
      writer.unsigned(value.length);
      for (const member of value) codec.write(writer, member);
    },
    read: (reader) => {
      const members: T[] = [];
      for (let left = reader.count(); left > 0; left--) members.push(codec.read(reader));
      return members;
    },
  };
}

/**
 * The fields in the given order. Fields that are read as undefined are omitted from the result. The type of
 * the result is that of the fields, unless it is given.
 */
export function struct<F extends FieldCodecs>(fields: F): FieldCodec<FieldsOf<F>>;
export function struct<T extends object>(fields: {
  readonly [K in keyof Required<T>]: FieldCodec<T[K]>;
}): FieldCodec<T>;
export function struct(fields: FieldCodecs): FieldCodec<Readonly<Record<string, unknown>>> {
  const entries = Object.entries(fields) as [string, FieldCodec<unknown>][];
  return {
    values: { kind: 'struct', fields },
    write: (writer, value) => {
      for (const [key, codec] of entries) codec.write(writer, value[key]);
    },
    read: (reader) => {
      const value: Record<string, unknown> = {};
      for (const [key, codec] of entries) {
        const field = codec.read(reader);
        if (field !== undefined) value[key] = field;
      }
      return value;
    },
  };
}

/** A length followed by the bytes. Reading returns a view, not a copy. */
export const byteString: FieldCodec<Uint8Array> = {
  values: { kind: 'bytes' },
  write: (writer, value) => {
    writer.unsigned(value.length);
    writer.bytes(value);
  },
  read: (reader) => reader.bytes(reader.unsigned()),
};

/**
 * A codec for one of up to 128 strings. It stores the string's index in `values`, so new values must be added
 * at the end.
 */
export function oneOf<T extends string>(values: readonly T[]): FieldCodec<T> {
  return {
    write: (writer, value) => writer.byte(values.indexOf(value)),
    read: (reader) => values[reader.unsigned(values.length - 1)]!,
  };
}
