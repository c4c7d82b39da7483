// Structs of Kafka's formats: the fields in order, followed by tagged fields in flexible versions (KIP-482).

import type { WireReader } from './reader.ts';
import {
  Field,
  type AnyFields,
  type Codec,
  type CodecOf,
  type DecodedFields,
  type EncodableFields,
} from './schema.ts';
import type { WireWriter } from './writer.ts';

interface StructField {
  readonly name: string;
  /**
   * Undefined if the field is not among the untagged ones of this version. It is then read as `absent`, and
   * not written.
   */
  readonly codec: Codec<unknown, unknown> | undefined;
  /**
   * The field's default value. It is read if the field is missing, and written if the given value is
   * undefined.
   */
  readonly absent: unknown;
}

/**
 * Generates the functions that read and write a struct, as protobufjs does for gRPC. A loop over the fields
 * would share its property accesses and calls between all messages, so V8 could neither cache nor inline
 * them. `tagged` is undefined if the struct does not end with tagged fields.
 */
function structCodec<R, S>(
  fields: readonly StructField[],
  tagged: readonly Compiled[] | undefined,
): Codec<R, S> {
  const constants: string[] = [];
  const reads: string[] = [];
  const writes: string[] = [];
  for (const [at, { name, codec }] of fields.entries()) {
    const key = JSON.stringify(name);
    constants.push(`const { absent: absent${at}, codec: codec${at} } = fields[${at}];`);
    reads.push(`${key}: ${codec === undefined ? `absent${at}` : `codec${at}.read(reader)`}`);
    if (codec !== undefined)
      writes.push(`codec${at}.write(writer, value[${key}] === undefined ? absent${at} : value[${key}]);`);
  }
  if (tagged !== undefined) {
    // Tagged fields are rare, so the generated code skips them without a loop.
    const isGiven = tagged.map(({ name }) => `value[${JSON.stringify(name)}] !== undefined`).join(' || ');
    writes.push(`if (${isGiven || 'false'}) writeTagged(writer, tagged, value); else writer.int8(0);`);
  }
  const source = `${constants.join('\n')}
    return {
      read: (reader) => {
        const value = { ${reads.join(', ')} };
        ${tagged === undefined ? '' : 'readTagged(reader, tagged, value);'}
        return value;
      },
      write: (writer, value) => { ${writes.join('\n')} },
    };`;
  const scope = { fields, tagged, readTagged, writeTagged };
  // oxlint-disable-next-line typescript/no-implied-eval -- only field names of the schemas become code
  const build = new Function(...Object.keys(scope), source) as (...values: unknown[]) => Codec<R, S>;
  return build(...Object.values(scope));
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

/**
 * Without `hasTags`, the struct does not end with tagged fields even in flexible versions. Kafka has no such
 * structs.
 */
export function struct<F extends AnyFields>(
  fields: F,
  { hasTags = true } = {},
): Field<DecodedFields<F>, EncodableFields<F>> {
  const absent = Object.fromEntries(
    Object.entries(fields).map(([name, field]) => [name, field.absent as unknown]),
  );
  const codecOf = (version: number, isFlexible: boolean): Codec<DecodedFields<F>, EncodableFields<F>> => {
    const all = compile(fields, version, isFlexible);
    const tagged = all.filter(({ tag }) => tag !== undefined).sort((a, b) => a.tag! - b.tag!);
    return structCodec(
      Object.keys(fields).map((name) => ({
        name,
        absent: absent[name],
        codec: all.find((each) => each.name === name && each.tag === undefined)?.codec,
      })),
      isFlexible && hasTags ? tagged : undefined,
    );
  };
  return new Field({ type: 'struct', fields }, nullableStruct(codecOf), absent as DecodedFields<F>);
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
export const skipTaggedFields = (reader: WireReader): void => readTagged(reader, [], {});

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
    const part = writer.part();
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
