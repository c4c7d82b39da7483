// The types of fields in Kafka's requests and responses. `schema.ts` shows how they combine.

import { ProtocolError, type WireReader } from './reader.ts';
import { Field, type CodecOf, type Primitive } from './schema.ts';
import { exceedsMaxStringBytes, MAX_STRING_BYTES, type WireWriter } from './writer.ts';

export { struct } from './struct.ts';

/** Declares a type whose encoding is the same in all versions. */
export const fixed = <T>(
  type: Primitive,
  read: (reader: WireReader) => T,
  write: (writer: WireWriter, value: T) => void,
  absent: T,
) => {
  const codec = { read, write };
  return new Field<T>({ type }, () => codec, absent);
};

export const int8 = fixed<number>(
  'int8',
  (r) => r.int8(),
  (w, value) => w.int8(value),
  0,
);
export const int16 = fixed<number>(
  'int16',
  (r) => r.int16(),
  (w, value) => w.int16(value),
  0,
);
export const uint16 = fixed<number>(
  'uint16',
  (r) => r.uint16(),
  (w, value) => w.uint16(value),
  0,
);
export const int32 = fixed<number>(
  'int32',
  (r) => r.int32(),
  (w, value) => w.int32(value),
  0,
);
export const int64 = fixed<number>(
  'int64',
  (r) => r.int64(),
  (w, value) => w.int64(value),
  0,
);
export const float64 = fixed<number>(
  'float64',
  (r) => r.float64(),
  (w, value) => w.float64(value),
  0,
);
export const boolean = fixed<boolean>(
  'boolean',
  (r) => r.int8() !== 0,
  (w, value) => w.int8(value ? 1 : 0),
  false,
);

/**
 * Read and written as 22 characters of base64url, like Kafka's tools print them. The zero UUID, which means
 * none, is an empty string.
 */
export const uuid = fixed<string>(
  'uuid',
  (r) => r.uuid(),
  (w, value) => w.uuid(value),
  '',
);

type WriteLength = (writer: WireWriter, length: number) => void;

/** Builds the codec of a type that starts with its length. `null` has the length -1. */
function withLength<R, S>(
  isShort: boolean,
  read: (reader: WireReader, length: number) => R,
  write: (writer: WireWriter, value: S, writeLength: WriteLength) => void,
): CodecOf<R, S> {
  return (_version, isFlexible, isNullable) => {
    const readLength = (reader: WireReader): number =>
      isFlexible ? reader.uvarint() - 1 : isShort ? reader.int16() : reader.int32();
    const writeLength: WriteLength = (writer, length) => {
      if (isFlexible) writer.uvarint(length + 1);
      else if (isShort) writer.int16(length);
      else writer.int32(length);
    };
    return {
      read: (reader) => {
        const length = readLength(reader);
        if (length >= 0) return read(reader, length);
        if (length < -1 || !isNullable) throw new ProtocolError(`a length is ${length}`);
        return null as R;
      },
      write: (writer, value) => {
        if (value === null) writeLength(writer, isNullable ? -1 : 0);
        else write(writer, value, writeLength);
      },
    };
  };
}

/**
 * A string with this many UTF-16 code units always fits `MAX_STRING_BYTES`, because a code unit takes at most
 * three bytes in UTF-8.
 */
const MAX_CODE_UNITS = Math.floor(MAX_STRING_BYTES / 3);

/**
 * Truncates a string that does not fit a 16-bit length. This can happen to error messages, which quote what
 * the client has sent. All other strings have their own limits.
 */
const cut = (text: string): string => (exceedsMaxStringBytes(text) ? text.slice(0, MAX_CODE_UNITS) : text);

const stringField = (read: (reader: WireReader, length: number) => string) =>
  new Field<string>(
    { type: 'string' },
    (version, isFlexible, isNullable) =>
      withLength<string, string>(true, read, (writer, value, writeLength) =>
        writer.string(isFlexible ? value : cut(value), writeLength),
      )(version, isFlexible, isNullable),
    '',
  );

/** Must be valid UTF-8, so that different bytes never name the same thing. */
export const string = stringField((reader, length) => reader.string(length));

/** A string that is no key, such as the metadata of an offset. As in Kafka, malformed bytes become U+FFFD. */
export const freeText = stringField((reader, length) => reader.freeText(length));

const EMPTY = new Uint8Array(0);

/** A view of the received message. */
export const bytes = new Field<Uint8Array>(
  { type: 'bytes' },
  withLength(
    false,
    (reader, length) => reader.bytes(length),
    (writer, value: Uint8Array, writeLength) => {
      writeLength(writer, value.length);
      writer.bytes(value);
    },
  ),
  EMPTY,
);

/**
 * Record batches. Read as a view of the received message, written without a copy, also from several parts.
 */
export const records = new Field<Uint8Array, Uint8Array | readonly Uint8Array[]>(
  { type: 'records' },
  withLength(
    false,
    (reader, length) => reader.bytes(length),
    (writer, value: Uint8Array | readonly Uint8Array[], writeLength) => {
      const parts = value instanceof Uint8Array ? [value] : value;
      let length = 0;
      for (const part of parts) length += part.length;
      writeLength(writer, length);
      for (const part of parts) writer.bytes(part);
    },
  ),
  EMPTY,
);

export function array<R, S>(element: Field<R, S>): Field<readonly R[], readonly S[]> {
  return new Field<readonly R[], readonly S[]>(
    { type: 'array', element },
    (version, isFlexible, isNullable) => {
      const codec = element.codecOf(version, isFlexible, false);
      const areNumbers = element.shape.type === 'int32';
      return withLength<readonly R[], readonly S[]>(
        false,
        (reader, length) => {
          const values: R[] = [];
          for (let left = reader.count(length, areNumbers); left > 0; left--) values.push(codec.read(reader));
          return values;
        },
        (writer, values, writeLength) => {
          writeLength(writer, values.length);
          for (const value of values) codec.write(writer, value);
        },
      )(version, isFlexible, isNullable);
    },
    [],
  );
}
