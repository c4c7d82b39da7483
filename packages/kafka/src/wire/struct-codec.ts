// Generates the functions that read and write the untagged fields of a struct, as protobufjs does for gRPC. A loop over the fields would share its
// property accesses and calls between all messages, so V8 could neither cache nor inline them. Only field names of the schemas become code.

import { compileFunction } from 'node:vm';
import type { WireReader } from './reader.ts';
import type { WireWriter } from './writer.ts';

export interface Codec<Received, Sent> {
  readonly read: (reader: WireReader) => Received;
  readonly write: (writer: WireWriter, value: Sent) => void;
}

export interface StructField {
  readonly name: string;
  /** Undefined if the field is not among the untagged ones of this version. It is then read as `absent`, and not written. */
  readonly codec: Codec<unknown, unknown> | undefined;
  /** Also written instead of undefined. */
  readonly absent: unknown;
}

type StructCodec = Codec<Record<string, unknown>, object>;

/** `fields` are in the order of the message. */
export function structCodec(fields: readonly StructField[]): StructCodec {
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
  const source = `${constants.join('\n')}
    return { read: (reader) => ({ ${reads.join(', ')} }), write: (writer, value) => { ${writes.join('\n')} } };`;
  return (compileFunction(source, ['fields']) as (all: typeof fields) => StructCodec)(fields);
}
