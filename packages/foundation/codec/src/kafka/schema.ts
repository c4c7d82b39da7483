// The schema of a Kafka message: its fields in order, each with the versions that have it. Reader, writer and
// TypeScript types are derived from the schema, so they cannot disagree.
//
//   const schema = struct({
//     name: string,
//     topicId: uuid.since(10),
//     authorizedOperations: int32.or(-2147483648).since(8).until(10),
//     isInternal: boolean.or(false).since(1),
//   });
//
// A field that the version lacks is read as its default, and not written. In flexible versions, strings and
// arrays have compact lengths and every struct ends with tagged fields (KIP-482).

import type { WireReader } from './reader.ts';
import type { WireWriter } from './writer.ts';

export interface Codec<Received, Sent> {
  readonly read: (reader: WireReader) => Received;
  readonly write: (writer: WireWriter, value: Sent) => void;
}

/**
 * Builds the codec of a type for one version. `isNullable` is only true for strings, bytes, arrays and
 * structs.
 */
export type CodecOf<Received, Sent> = (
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

export type Primitive =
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
export type FieldShape =
  | { readonly type: Primitive }
  | { readonly type: 'array'; readonly element: FieldDescription }
  | { readonly type: 'struct'; readonly fields: Readonly<Record<string, FieldDescription>> };

export interface FieldDescription {
  readonly shape: FieldShape;
  readonly absent: unknown;
  readonly rules: Rules;
}

/** `Received` is the type after reading, `Sent` the one for writing. */
export class Field<Received, Sent = Received> {
  /** Only for type inference. */
  declare readonly types: { readonly received: Received; readonly sent: Sent };
  readonly shape: FieldShape;
  readonly codecOf: CodecOf<Received, Sent>;
  /** The value if the version or the message lacks the field. */
  readonly absent: Received;
  readonly rules: Rules;

  constructor(shape: FieldShape, codecOf: CodecOf<Received, Sent>, absent: Received, rules = always) {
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

  /**
   * Makes it the tagged field with this number. It may be omitted, and is written only if it differs from the
   * default.
   */
  tagged(tag: number): OptionalField<Received, Sent> {
    return new OptionalField(this.shape, this.codecOf, this.absent, { ...this.rules, tag });
  }

  /**
   * The value may be null from this version on. In earlier versions, null is written as an empty string or
   * array.
   */
  nullable(since = 0): Field<Received | null, Sent | null> {
    const rules = { ...this.rules, nullableSince: since };
    return new Field<Received | null, Sent | null>(this.shape, this.codecOf as never, this.absent, rules);
  }

  /**
   * Keeps the encoding of versions that are not flexible in all versions: fixed-size lengths and no tagged
   * fields.
   */
  inflexible(): Field<Received, Sent> {
    return new Field(
      this.shape,
      (version, _, isNullable) => this.codecOf(version, false, isNullable),
      this.absent,
      this.rules,
    );
  }

  /** Converts the value after it is read and before it is written. `decode` also converts the default. */
  map<R, S = R>(decode: (value: Received) => R, encode: (value: S) => Sent): Field<R, S> {
    const codecOf: CodecOf<R, S> = (version, isFlexible, isNullable) => {
      const { read, write } = this.codecOf(version, isFlexible, isNullable);
      return {
        read: (reader) => decode(read(reader)),
        write: (writer, value) => write(writer, encode(value)),
      };
    };
    return new Field(this.shape, codecOf, decode(this.absent), this.rules);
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

export type AnyFields = Record<string, Field<any, any>>; // oxlint-disable-line typescript/no-explicit-any

export type DecodedFields<F extends AnyFields> = {
  readonly [K in keyof F]: F[K] extends { readonly types: { readonly received: infer R } } ? R : never;
};
type SentOf<T> = T extends { readonly types: { readonly sent: infer S } } ? S : never;
type OptionalKeys<F extends AnyFields> = {
  [K in keyof F]: F[K] extends { readonly isOptional: true } ? K : never;
}[keyof F];
export type EncodableFields<F extends AnyFields> = {
  readonly [K in Exclude<keyof F, OptionalKeys<F>>]: SentOf<F[K]>;
} & { readonly [K in OptionalKeys<F>]?: SentOf<F[K]> | undefined };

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
