// The messages with which nodes read each other's clocks. Contract: nodes ignore unreadable messages.

import {
  FieldReader,
  FieldWriter,
  integer,
  MalformedRecord,
  oneOf,
  optional,
  struct,
  type CodecValue,
} from '@tidemark/codec';
import { TIME_BASES } from '@tidemark/controller';

const VERSION = 1;
const milliseconds = integer<number>(Number.MAX_SAFE_INTEGER - 1);

const messageCodec = struct({
  /** When the request was sent, by the monotonic clock of its sender. */
  sentMs: milliseconds,
  /** Missing in a request. `basis` is missing until the node has learned the cluster time. */
  response: optional(
    struct({ hostMs: milliseconds, clusterMs: milliseconds, basis: optional(oneOf(TIME_BASES)) }),
  ),
});
export type ClockMessage = CodecValue<typeof messageCodec>;

export function encodeClockMessage(message: ClockMessage): Uint8Array {
  const writer = new FieldWriter(32);
  writer.unsigned(VERSION);
  messageCodec.write(writer, message);
  return writer.finish();
}

/** Returns undefined if the message is malformed or has another version. */
export function decodeClockMessage(payload: Uint8Array): ClockMessage | undefined {
  try {
    const reader = new FieldReader(payload);
    return reader.unsigned() === VERSION ? messageCodec.read(reader) : undefined;
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
