// The types of all commands, and their binary formats: frame version, type code and fields. In a response, a
// byte after the code is set if the whole command failed. It is then followed by the failure.

import { type FieldCodecs, FieldReader, FieldWriter, flag, MalformedRecord } from '@tidemark/codec';
import { type Failure, isFailure } from '@tidemark/core';
import type { CommandOf, CommandSchema, ResponseOf } from './commands/command.ts';
import * as registry from './commands/registry.ts';
import { failureFields } from './field-codecs.ts';
import {
  FrameFields,
  NewerVersion,
  expectEndOfFrame,
  readFrame,
  decodeFailure,
  writeFrame,
} from './frame.ts';

type AnyCommand = (typeof registry)[keyof typeof registry];
export type ControllerCommand = CommandOf<AnyCommand>;
export type CommandType = ControllerCommand['type'];
export type ControllerResponses = {
  readonly [C in AnyCommand as C['type']]: ResponseOf<C>;
};
export type ResponseTo<C extends ControllerCommand> = ControllerResponses[C['type']];

type AnySchema = CommandSchema<string, FieldCodecs, FieldCodecs, FieldCodecs>;
export const commandSchemas = Object.values(registry) as unknown as readonly AnySchema[];

interface Layout {
  readonly schema: AnySchema;
  readonly fields: FrameFields;
  readonly response: FrameFields;
}

const layouts = commandSchemas.map((schema): Layout => {
  const { fields, optional, response } = schema;
  return { schema, fields: new FrameFields(fields, optional), response: new FrameFields(response) };
});
const layoutByType = new Map(layouts.map((layout) => [layout.schema.type, layout]));
const layoutByCode = new Map(layouts.map((layout) => [layout.schema.code, layout]));

export const commandSchemaOf = (type: CommandType): AnySchema => layoutByType.get(type)!.schema;

/** Throws RangeError if the command contains an invalid id, which is a bug of the sender. */
export function encodeCommand(command: ControllerCommand): Uint8Array {
  const { schema, fields } = layoutByType.get(command.type)!;
  const writer = new FieldWriter();
  writeFrame(writer, schema.code);
  fields.write(writer, command);
  return writer.finish();
}

const SENT_BY_NEWER = 'It was sent by a newer version.';

export type DecodedCommand = { readonly ok: true; readonly command: ControllerCommand } | Failure;

/** Keeps no reference to `bytes`. */
export function decodeCommand(bytes: Uint8Array): DecodedCommand {
  try {
    const reader = new FieldReader(bytes);
    const code = readFrame(reader);
    const layout = layoutByCode.get(code);
    if (layout === undefined) throw new NewerVersion(`type ${code}`);
    const { type } = layout.schema;
    const command = { type };
    layout.fields.read(reader, command, type);
    expectEndOfFrame(reader);
    return { ok: true, command: command as unknown as ControllerCommand };
  } catch (error) {
    return decodeFailure(error, 'command', SENT_BY_NEWER);
  }
}

/** The response to a command, or the failure of the whole command. */
type Outcome<T extends CommandType> = ControllerResponses[T] | Failure;

export function encodeResponse<T extends CommandType>(type: T, outcome: Outcome<T>): Uint8Array {
  const { schema, response } = layoutByType.get(type)!;
  const rejected = isFailure(outcome);
  const writer = new FieldWriter();
  writeFrame(writer, schema.code);
  flag.write(writer, rejected);
  if (rejected) failureFields.write(writer, outcome);
  else response.write(writer, outcome);
  return writer.finish();
}

/**
 * Returns the response to a command of `type` or its failure. If the bytes are invalid, returns a decoding
 * failure, and the outcome of the command is unknown. Keeps no reference to `bytes`.
 */
export function decodeResponse<T extends CommandType>(type: T, bytes: Uint8Array): Outcome<T> {
  try {
    const reader = new FieldReader(bytes);
    const { schema, response } = layoutByType.get(type)!;
    const code = readFrame(reader);
    if (code !== schema.code) throw new MalformedRecord(`answers type ${code}, not ${type}`);
    const isRejected = flag.read(reader);
    const outcome = isRejected ? failureFields.read(reader) : {};
    if (!isRejected) response.read(reader, outcome, type);
    expectEndOfFrame(reader);
    return outcome as Outcome<T>;
  } catch (error) {
    return decodeFailure(error, 'response', SENT_BY_NEWER);
  }
}
