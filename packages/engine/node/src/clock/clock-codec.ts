// The messages with which nodes read each other's clocks, and what they store about jumps. Contract: nodes
// ignore what they cannot read.

import {
  FieldReader,
  FieldWriter,
  flag,
  integer,
  listOf,
  MalformedRecord,
  oneOf,
  optional,
  struct,
  trailingOptional,
  type CodecValue,
  type FieldCodec,
} from '@tidemark/codec';
import { TIME_BASES, type ClockJump, type JumpHistory } from '@tidemark/controller';

const VERSION = 1;
const milliseconds = integer<number>(Number.MAX_SAFE_INTEGER - 1);
/** Takes the time of any clock, even of one that is before 1970. */
const wallTime: FieldCodec<number> = {
  ...milliseconds,
  write: (writer, wallMs) => milliseconds.write(writer, Math.max(0, Math.floor(wallMs))),
};

const historyCodec = struct<JumpHistory>({
  wallMs: wallTime,
  jumps: listOf(
    struct<ClockJump>({ toMs: wallTime, skippedMs: milliseconds, untilMs: wallTime, isAccepted: flag }),
  ),
});

const messageCodec = struct({
  /** When the request was sent, by the monotonic clock of its sender. */
  sentMs: milliseconds,
  /** Missing in a request. `basis` is missing until the node has learned the cluster time. */
  response: optional(struct({ hostMs: wallTime, clusterMs: wallTime, basis: optional(oneOf(TIME_BASES)) })),
  /** Part of a response; see `JumpWitness`. 0.1.0 reads no further than `response`. */
  history: trailingOptional(historyCodec),
});
export type ClockMessage = CodecValue<typeof messageCodec>;

export const encodeClockMessage = (message: ClockMessage): Uint8Array => encode(messageCodec, message);
export const decodeClockMessage = (bytes: Uint8Array): ClockMessage | undefined =>
  decode(messageCodec, bytes);
export const encodeJumpHistory = (history: JumpHistory): Uint8Array => encode(historyCodec, history);
export const decodeJumpHistory = (bytes: Uint8Array): JumpHistory | undefined => decode(historyCodec, bytes);

function encode<T>(codec: FieldCodec<T>, value: T): Uint8Array {
  const writer = new FieldWriter(32);
  writer.unsigned(VERSION);
  codec.write(writer, value);
  return writer.finish();
}

/** Returns undefined if the bytes are malformed or have another version. */
function decode<T>(codec: FieldCodec<T>, bytes: Uint8Array): T | undefined {
  try {
    const reader = new FieldReader(bytes);
    return reader.unsigned() === VERSION ? codec.read(reader) : undefined;
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
