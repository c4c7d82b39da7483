// The schema of a Kafka message: its fields in order, each with the versions that have it. Reader, writer and TypeScript types are derived from
// the schema, so they cannot disagree.
//
//   const schema = struct({
//     name: string,
//     topicId: uuid.since(10),
//     authorizedOperations: int32.or(-2147483648).since(8).until(10),
//     isInternal: boolean.or(false).since(1),
//   });
//
// A field that the version lacks is read as its default, and not written. In flexible versions, strings and arrays have compact lengths and
// every struct ends with tagged fields (KIP-482).

import { WireError, type WireReader } from './reader.ts';
import { type Codec, structCodec } from './struct-codec.ts';
import { WireWriter } from './writer.ts';

/** Builds the codec of a type for one version. `isNullable` is only true for strings, bytes, arrays and structs. */
type CodecOf<Received, Sent> = (
  version: number,
  isFlexible: boolean,
  isNullable: boolean,
) => Codec<Received, Sent>;

interface Rules {
  readonly since: number;
  readonly until: number;
  readonly nullableSince: number;
  readonly tag: number | undefined;
}

const always: Rules = { since: 0, until: Infinity, nullableSince: Infinity, tag: undefined };

type Primitive =
  | 'int8'
  | 'int16'
  | 'uint16'
  | 'int32'
  | 'uint32'
  | 'int64'
  | 'float64'
  | 'boolean'
  | 'uuid'
  | 'string'
  | 'bytes'
  | 'records';

/** The type of a field on the wire, for code that walks a schema. */
export type Shape =
  | { readonly type: Primitive }
  | { readonly type: 'array'; readonly element: FieldDescription }
  | { readonly type: 'struct'; readonly fields: Readonly<Record<string, FieldDescription>> };

export interface FieldDescription {
  readonly shape: Shape;
  readonly absent: unknown;
  readonly rules: Rules;
}

/** `Received` is the type after reading, `Sent` the one for writing. */
export class Field<Received, Sent = Received> {
  /** Only for type inference. */
  declare readonly types: { readonly received: Received; readonly sent: Sent };
  readonly shape: Shape;
  readonly codecOf: CodecOf<Received, Sent>;
  /** The value if the version or the message lacks the field. */
  readonly absent: Received;
  readonly rules: Rules;

  constructor(shape: Shape, codecOf: CodecOf<Received, Sent>, absent: Received, rules = always) {
    this.shape = shape;
    this.codecOf = codecOf;
    this.absent = absent;
    this.rules = rules;
  }

  #with(rules: Partial<Rules>): this {
    const Own = this.constructor as new (...args: readonly unknown[]) => this;
    return new Own(this.shape, this.codecOf, this.absent, { ...this.rules, ...rules });
  }

  /** The first version that has the field. */
  since(version: number): this {
    return this.#with({ since: version });
  }

  /** The last version that has the field. */
  until(version: number): this {
    return this.#with({ until: version });
  }

  /** Makes it the tagged field with this number. It may be omitted, and is written only if it differs from the default. */
  tagged(tag: number): OptionalField<Received, Sent> {
    return new OptionalField(this.shape, this.codecOf, this.absent, { ...this.rules, tag });
  }

  /** The value may be null from this version on. In earlier versions, null is written as an empty string or array. */
  nullable(since = 0): Field<Received | null, Sent | null> {
    const rules = { ...this.rules, nullableSince: since };
    return new Field<Received | null, Sent | null>(this.shape, this.codecOf as never, this.absent, rules);
  }

  /** Sets the default. The field may then be omitted when a message is written. */
  or(value: Received): OptionalField<Received, Sent> {
    return new OptionalField(this.shape, this.codecOf, value, this.rules);
  }
}

/** A field that may be omitted when a message is written. */
export class OptionalField<Received, Sent = Received> extends Field<Received, Sent> {
  declare readonly isOptional: true;
}

export type Fields = Readonly<Record<string, Field<never, never> | Field<unknown, never>>>;
type AnyFields = Record<string, Field<any, any>>; // oxlint-disable-line typescript/no-explicit-any

export type Received<F extends AnyFields> = {
  readonly [K in keyof F]: F[K] extends { readonly types: { readonly received: infer R } } ? R : never;
};
type SentOf<T> = T extends { readonly types: { readonly sent: infer S } } ? S : never;
type OptionalKeys<F extends AnyFields> = {
  [K in keyof F]: F[K] extends { readonly isOptional: true } ? K : never;
}[keyof F];
export type Sent<F extends AnyFields> = {
  readonly [K in Exclude<keyof F, OptionalKeys<F>>]: SentOf<F[K]>;
} & { readonly [K in OptionalKeys<F>]?: SentOf<F[K]> | undefined };

const fixed = <T>(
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
export const uint32 = fixed<number>(
  'uint32',
  (r) => r.uint32(),
  (w, value) => w.uint32(value),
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

/** Read and written as 22 characters of base64url, like Kafka's tools print them. The zero UUID, which means none, is an empty string. */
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
        if (length < -1 || !isNullable) throw new WireError(`a length is ${length}`);
        return null as R;
      },
      write: (writer, value) => {
        if (value === null) writeLength(writer, isNullable ? -1 : 0);
        else write(writer, value, writeLength);
      },
    };
  };
}

/** Maximum length of a string in versions that are not flexible, in bytes of UTF-8. */
const MAX_STRING_BYTES = 2 ** 15 - 1;
/** A code unit takes at most three bytes. */
const MAX_CODE_UNITS = Math.floor(MAX_STRING_BYTES / 3);

/** Error messages can be too long, because they quote what the client has sent. All other strings have their own limits. */
function cut(text: string): string {
  if (text.length <= MAX_CODE_UNITS || Buffer.byteLength(text) <= MAX_STRING_BYTES) return text;
  return text.slice(0, MAX_CODE_UNITS);
}

export const string = new Field<string>(
  { type: 'string' },
  (version, isFlexible, isNullable) => {
    return withLength<string, string>(
      true,
      (reader, length) => reader.string(length),
      (writer, value, writeLength) => writer.string(isFlexible ? value : cut(value), writeLength),
    )(version, isFlexible, isNullable);
  },
  '',
);

const EMPTY = Buffer.alloc(0);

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

/** Record batches. Read as a view of the received message, written without a copy, also from several parts. */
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

interface Compiled {
  readonly name: string;
  readonly codec: Codec<unknown, unknown>;
  readonly absent: unknown;
  readonly tag: number | undefined;
}

function compile(fields: AnyFields, version: number, isFlexible: boolean): readonly Compiled[] {
  return Object.entries(fields).flatMap(([name, { codecOf, absent, rules }]) => {
    if (version < rules.since || version > rules.until) return [];
    const codec = codecOf(version, isFlexible, version >= rules.nullableSince) as Codec<unknown, unknown>;
    return [{ name, codec, absent: absent as unknown, tag: rules.tag }];
  });
}

export function struct<F extends AnyFields>(fields: F): Field<Received<F>, Sent<F>> {
  const absent = Object.fromEntries(
    Object.entries(fields).map(([name, field]) => [name, field.absent as unknown]),
  );
  const codecOf = (version: number, isFlexible: boolean): Codec<Received<F>, Sent<F>> => {
    const all = compile(fields, version, isFlexible);
    const plain = structCodec(
      Object.keys(fields).map((name) => ({
        name,
        absent: absent[name],
        codec: all.find((each) => each.name === name && each.tag === undefined)?.codec,
      })),
    );
    const tagged = all.filter(({ tag }) => tag !== undefined).sort((a, b) => a.tag! - b.tag!);
    return {
      read: (reader) => {
        const value = plain.read(reader);
        if (isFlexible) readTagged(reader, tagged, value);
        return value as Received<F>;
      },
      write: (writer, value) => {
        plain.write(writer, value);
        if (isFlexible) writeTagged(writer, tagged, value);
      },
    };
  };
  return new Field({ type: 'struct', fields }, nullableStruct(codecOf), absent as Received<F>);
}

/** A nullable struct starts with one byte: -1 for null, else 1. */
const nullableStruct =
  <R, S>(codecOf: (version: number, isFlexible: boolean) => Codec<R, S>): CodecOf<R, S> =>
  (version, isFlexible, isNullable) => {
    const codec = codecOf(version, isFlexible);
    if (!isNullable) return codec;
    return {
      read: (reader) => (reader.int8() < 0 ? (null as R) : codec.read(reader)),
      write: (writer, value) => {
        writer.int8(value === null ? -1 : 1);
        if (value !== null) codec.write(writer, value);
      },
    };
  };

/** Skips the tagged fields at the end of a struct. */
export const skipTagged = (reader: WireReader): void => readTagged(reader, [], {});

function readTagged(reader: WireReader, known: readonly Compiled[], value: Record<string, unknown>): void {
  const count = reader.uvarint();
  if (count === 0) return;
  for (let left = reader.count(count); left > 0; left--) {
    const tag = reader.uvarint();
    const field = reader.bytes(reader.uvarint());
    const found = known.find((each) => each.tag === tag);
    if (found !== undefined) value[found.name] = found.codec.read(reader.within(field));
  }
}

function writeTagged(
  writer: WireWriter,
  known: readonly Compiled[],
  value: Readonly<Record<string, unknown>>,
): void {
  let present = 0;
  for (const field of known) if (isPresent(field, value)) present++;
  writer.uvarint(present);
  if (present === 0) return;
  for (const field of known) {
    if (!isPresent(field, value)) continue;
    const part = new WireWriter();
    field.codec.write(part, value[field.name]);
    writer.uvarint(field.tag!);
    writer.uvarint(part.length);
    writer.append(part);
  }
}

const isPresent = ({ name, absent }: Compiled, value: Readonly<Record<string, unknown>>): boolean =>
  value[name] !== undefined && !isSame(value[name], absent);

const isSame = (value: unknown, absent: unknown): boolean =>
  value === absent || (Array.isArray(value) && value.length === 0 && Array.isArray(absent));

/** Reads and writes one message. Codecs are built once for each version. */
export class MessageSchema<R, S> {
  readonly field: Field<R, S>;
  readonly #flexibleSince: number;
  readonly #codecs: (Codec<R, S> | undefined)[] = [];

  /** `flexibleSince` is the first version with compact lengths and tagged fields. */
  constructor(field: Field<R, S>, flexibleSince: number) {
    this.field = field;
    this.#flexibleSince = flexibleSince;
  }

  #codec(version: number): Codec<R, S> {
    return (this.#codecs[version] ??= this.field.codecOf(version, version >= this.#flexibleSince, false));
  }

  read(reader: WireReader, version: number): R {
    return this.#codec(version).read(reader);
  }

  write(writer: WireWriter, version: number, value: S): void {
    this.#codec(version).write(writer, value);
  }
}
