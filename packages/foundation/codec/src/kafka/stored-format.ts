// The key or the value of a record in one of Kafka's formats: a 16-bit version, then the fields of that
// version. Decoding throws only `MalformedRecord`.

import { readInt16 } from '@tidemark/core';
import { MalformedRecord } from '../field-codec.ts';
import { ProtocolError, WireReader, type EntryLimit } from './reader.ts';
import { MessageSchema, type Field } from './schema.ts';
import { WireWriter } from './writer.ts';

/**
 * Stored records have no limit on their number of elements, because every record that was written must be
 * readable. The record's size already bounds that number.
 */
const NO_LIMIT: EntryLimit = { max: Infinity, numberWeight: 1 };

interface FormatOptions {
  /**
   * The highest version that changes the fields. Higher versions are handled like this version. The default
   * of 0 suits keys, whose version only identifies the type of the record.
   */
  readonly lastVersion?: number;
  /** The first version with compact lengths and tagged fields. Default: none. */
  readonly flexibleSince?: number;
  /** Ignores bytes after the last field. */
  readonly isExtensible?: boolean;
  /** The bytes do not start with their version, so `decode` must be given one. */
  readonly omitsVersion?: boolean;
}

/** The version with which a key or value starts. */
export function versionOf(bytes: Uint8Array): number {
  if (bytes.length < 2) throw new MalformedRecord('ends in the middle of its version');
  return readInt16(bytes, 0);
}

export class StoredFormat<Decoded, Encoded> {
  readonly #schema: MessageSchema<Decoded, Encoded>;
  readonly #options: FormatOptions;

  constructor(field: Field<Decoded, Encoded>, options: FormatOptions = {}) {
    this.#schema = new MessageSchema(field, options.flexibleSince ?? Infinity);
    this.#options = options;
  }

  encode(value: Encoded, version = 0): Uint8Array {
    const writer = new WireWriter();
    if (this.#options.omitsVersion !== true) writer.int16(version);
    this.#schema.write(writer, this.#known(version), value);
    return writer.toBytes();
  }

  decode(bytes: Uint8Array, version = versionOf(bytes)): Decoded {
    const reader = new WireReader(bytes);
    reader.limitEntries(NO_LIMIT);
    try {
      if (this.#options.omitsVersion !== true) reader.int16();
      const value = this.#schema.read(reader, this.#known(version));
      if (reader.remaining === 0 || this.#options.isExtensible === true) return value;
    } catch (error) {
      throw error instanceof ProtocolError ? new MalformedRecord(`is malformed: ${error.message}`) : error;
    }
    throw new MalformedRecord(`has ${reader.remaining} unexpected bytes at its end`);
  }

  /** Like `encode`, but undefined is a tombstone. */
  encodeValue(value: Encoded | undefined, version = 0): Uint8Array | null {
    return value === undefined ? null : this.encode(value, version);
  }

  /** Like `decode`, but a tombstone is undefined. */
  decodeValue(bytes: Uint8Array | null): Decoded | undefined {
    return bytes === null ? undefined : this.decode(bytes);
  }

  /**
   * Clamps a version to the range from 0 to `lastVersion`. A codec is generated and cached for each version,
   * so clients must not be able to choose among thousands of versions.
   */
  #known(version: number): number {
    return Math.max(0, Math.min(version, this.#options.lastVersion ?? 0));
  }
}
