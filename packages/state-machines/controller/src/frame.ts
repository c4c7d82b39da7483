// The parts that the binary formats of records, commands and responses have in common.

import {
  type FieldCodec,
  type FieldCodecs,
  type FieldReader,
  type FieldWriter,
  MalformedRecord,
  type CodecValue,
} from '@tidemark/codec';
import { failure, type Failure } from '@tidemark/core';

const FRAME_VERSION = 1;

/** The data was written by a newer version. */
export class NewerVersion extends Error {
  override readonly name = 'NewerVersion';
}

export function writeFrame(writer: FieldWriter, code: number): void {
  writer.unsigned(FRAME_VERSION);
  writer.unsigned(code);
}

/** Returns the code of the type. */
export function readFrame(reader: FieldReader): number {
  const frame = reader.unsigned();
  if (frame === 0) throw new MalformedRecord('has frame version 0');
  if (frame > FRAME_VERSION) throw new NewerVersion(`frame version ${frame}`);
  return reader.unsigned();
}

export function expectEndOfFrame(reader: FieldReader): void {
  if (reader.left > 0) throw new MalformedRecord(`has ${reader.left} unexpected bytes at its end`);
}

/** The object type of optional fields. */
export type OptionalFields<O extends FieldCodecs> = {
  readonly [N in keyof O]?: CodecValue<O[N]> | undefined;
};

type Values = Record<string, unknown>;

/**
 * Writes required fields, and those optional ones that are defined. A leading bitmap shows which of them
 * follow: one byte for up to 7, and there may be up to 31. A later version may append optional fields. Older
 * versions then reject only the data that has them.
 */
export class FrameFields {
  readonly #required: readonly (readonly [string, FieldCodec<unknown>])[];
  readonly #optional: readonly (readonly [string, FieldCodec<unknown>])[];

  constructor(required: FieldCodecs, optional: FieldCodecs = {}) {
    this.#required = Object.entries(required) as unknown as readonly [string, FieldCodec<unknown>][];
    this.#optional = Object.entries(optional) as unknown as readonly [string, FieldCodec<unknown>][];
  }

  write(writer: FieldWriter, from: object): void {
    const values = from as Values;
    const optional = this.#optional;
    let present = 0;
    for (let at = 0; at < optional.length; at++) {
      if (values[optional[at]![0]] !== undefined) present |= 1 << at;
    }
    writer.unsigned(present);
    this.writeRequired(writer, values);
    for (let at = 0; present >> at > 0; at++) {
      const [name, codec] = optional[at]!;
      if ((present >> at) & 1) codec.write(writer, values[name]);
    }
  }

  writeRequired(writer: FieldWriter, from: object): void {
    for (const [name, codec] of this.#required) codec.write(writer, (from as Values)[name]);
  }

  /** Adds the fields to `to`. `type` is only for the error message. */
  read(reader: FieldReader, to: object, type: string): void {
    const optional = this.#optional;
    const present = reader.unsigned();
    if (present >= 2 ** optional.length) throw new NewerVersion(`new fields of type ${type}`);
    this.readRequired(reader, to);
    for (let at = 0; present >> at > 0; at++) {
      const [name, codec] = optional[at]!;
      if ((present >> at) & 1) (to as Values)[name] = codec.read(reader);
    }
  }

  readRequired(reader: FieldReader, to: object): void {
    for (const [name, codec] of this.#required) {
      const value = codec.read(reader);
      if (value !== undefined) (to as Values)[name] = value;
    }
  }
}

/**
 * Converts decoding errors and rethrows all others. `what` is what was decoded, and `newer` is the message
 * for data of newer versions.
 */
export function decodeFailure(error: unknown, what: string, newer: string): Failure {
  if (error instanceof MalformedRecord) return failure('CORRUPT_MESSAGE', `A ${what} ${error.message}.`);
  if (!(error instanceof NewerVersion)) throw error;
  return failure(
    'UNSUPPORTED_VERSION',
    `A ${what} has ${error.message}, which this version does not support. ${newer}`,
  );
}
