// The types of fields in records of internal topics and in the consumer protocol. They have the encodings of
// `kafka-types.ts`, but other rules: a value is read exactly or not at all, keeps no reference to its buffer,
// and is undefined instead of null. Of an integer that is too large for its field, the low bits are written.

import { topicIdToBytes, type TopicId } from '@tidemark/core';
import { MalformedRecord } from '../field-codec.ts';
import * as kafka from './kafka-types.ts';
import { ZERO_UUID } from './reader.ts';
import { Field, type OptionalField } from './schema.ts';
import { exceedsMaxStringBytes, MAX_STRING_BYTES } from './writer.ts';

export { struct } from './struct.ts';

const TWO_TO_32 = 2 ** 32;
const same = <T>(value: T): T => value;

export const int8 = kafka.fixed<number>(
  'int8',
  (reader) => reader.int8(),
  (writer, value) => writer.int8((value << 24) >> 24),
  0,
);
export const int16 = kafka.fixed<number>(
  'int16',
  (reader) => reader.int16(),
  (writer, value) => writer.uint16(value & 0xffff),
  0,
);
export const int32 = kafka.fixed<number>(
  'int32',
  (reader) => reader.int32(),
  (writer, value) => writer.int32(value | 0),
  0,
);
export const int64 = kafka.fixed<number>(
  'int64',
  (reader) => {
    const value = reader.int32() * TWO_TO_32 + reader.uint32();
    if (!Number.isSafeInteger(value)) throw new MalformedRecord(`has the number ${value}, above 2^53`);
    return value;
  },
  (writer, value) => {
    writer.int32(Math.floor(value / TWO_TO_32) | 0);
    writer.int32(Math.floor(value) | 0);
  },
  0,
);

export const topicId = kafka.fixed(
  'uuid',
  (reader) => (reader.uuid() || ZERO_UUID) as TopicId,
  (writer, id) => writer.bytes(topicIdToBytes(id)),
  ZERO_UUID as TopicId,
);

/** Throws RangeError if a string does not fit its 16-bit length. */
export const string = new Field<string>(
  kafka.string.shape,
  (version, isFlexible, isNullable) => {
    const { read, write } = kafka.string.codecOf(version, isFlexible, isNullable);
    const isAboveLimit = (text: string | null): boolean => text !== null && exceedsMaxStringBytes(text);
    const problem = `a string above the limit of ${MAX_STRING_BYTES} bytes`;
    return {
      read: (reader) => {
        const text = read(reader);
        if (isAboveLimit(text)) throw new MalformedRecord(`has ${problem}`);
        return text;
      },
      write: (writer, text) => {
        if (!isFlexible && isAboveLimit(text)) throw new RangeError(`cannot write ${problem}`);
        write(writer, text);
      },
    };
  },
  '',
);

export const bytes = kafka.bytes.map<Uint8Array>((view) => new Uint8Array(view), same);

/** All remaining bytes of a tagged field, as a view. */
export const rest = kafka.fixed<Uint8Array>(
  'bytes',
  (reader) => reader.bytes(reader.remaining),
  (writer, value) => writer.bytes(value),
  new Uint8Array(0),
);

/** In flexible versions, and in all with `acceptsNull`, null is read as an empty array. */
export function array<R, S>(
  element: Field<R, S>,
  { acceptsNull = false } = {},
): Field<readonly R[], readonly S[]> {
  const { shape, codecOf } = kafka.array(element).nullable();
  return new Field<readonly R[], readonly S[]>(
    shape,
    (version, isFlexible) => {
      const { read, write } = codecOf(version, isFlexible, isFlexible || acceptsNull);
      return { read: (reader) => read(reader) ?? [], write };
    },
    [],
  );
}

/** A string or struct that is null in the record if it is undefined. */
export const optional = <R, S>(field: Field<R, S>): OptionalField<R | undefined, S | undefined> =>
  field
    .nullable()
    .map<R | undefined, S | undefined>(
      (value) => value ?? undefined,
      (value) => value ?? null,
    )
    .or(undefined);

export const optionalBytes = optional(kafka.bytes).map<Uint8Array | undefined>(
  (view) => view && new Uint8Array(view),
  same,
);

/** A tagged field without a default: it is written unless it is undefined. */
export const tag = <R, S>(
  number: number,
  { shape, codecOf, rules }: Field<R, S>,
): OptionalField<R | undefined, S> =>
  new Field<R | undefined, S>(shape, codecOf, undefined, rules).tagged(number);

/** Gives a string or number the type of an ID. */
export const branded = <Id extends string | number>(
  field: Field<Id extends string ? string : number>,
): Field<Id> => field as unknown as Field<Id>;

/**
 * One of several names, stored as its code. `what` is for the message about an unknown code. One of the codes
 * must be 0.
 */
export function coded<Name extends string>(what: string, codes: Readonly<Record<Name, number>>): Field<Name> {
  const names = new Map((Object.keys(codes) as Name[]).map((name) => [codes[name], name]));
  const nameOf = (code: number): Name => {
    const name = names.get(code);
    if (name === undefined) throw new MalformedRecord(`has the unknown ${what} ${code}`);
    return name;
  };
  return int8.map(nameOf, (name: Name) => codes[name]);
}
