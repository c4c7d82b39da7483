// The control records with which the leader of a dead-letter topic stores that dead letters were resent or discarded. Consumers
// skip them. They follow their dead letters in the same partition, so retention never deletes them earlier.
//
// Their batches have a producer ID and no sequence, which distinguishes them from scheduled records. Copies are written with the ID and the epoch
// of their closure.

import {
  FieldReader,
  FieldWriter,
  integer,
  listOf,
  optional,
  struct,
  text,
  uuid,
  type FieldCodec,
  type CodecValue,
} from '@tidemark/codec';
import type { PartitionIndex, TimestampMs, TopicId } from '@tidemark/core';
import { BatchBuilder, type RecordCursor } from '@tidemark/record';

export interface ResendProducer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

const whole = integer<number>(Number.MAX_SAFE_INTEGER);

const closureCodec = struct({
  groupId: text,
  /** Chosen by the client, so that a repeated request has the same result. */
  requestId: text,
  source: struct({
    topic: text,
    topicId: text,
    partition: whole,
    leaderEpoch: integer<number>(2 ** 31 - 1, -1),
  }),
  /** The offsets of the dead letters, and those of their records. */
  offsets: listOf(whole),
  recordOffsets: listOf(whole),
  /** Dead letters of the same records from this offset on stay open. */
  endOffset: whole,
  /** Where copies go. They are written until a completion follows. */
  target: optional(struct({ topicId: uuid<TopicId>(), partition: integer<PartitionIndex>(2 ** 31 - 1) })),
});
/** `offset`: that of the closure with a target, or of the redelivery. */
const completionCodec = struct({ offset: whole });

export type DeadLetterClosure = CodecValue<typeof closureCodec>;

export type DeadLetterClosureRecord =
  | { readonly type: 'closure'; readonly closure: DeadLetterClosure }
  /** The decision to deliver the original records again. Its closure follows if that succeeds. */
  | { readonly type: 'redelivery'; readonly closure: DeadLetterClosure }
  | { readonly type: 'completion'; readonly offset: number };

/** The version and the type of the control record. */
const KEYS = {
  closure: [0, 0, 0x54, 0x51],
  completion: [0, 0, 0x54, 0x52],
  redelivery: [0, 0, 0x54, 0x53],
} as const;

export function deadLetterClosureBatch(
  record: DeadLetterClosureRecord,
  producer: ResendProducer,
  nowMs: TimestampMs,
): Uint8Array {
  const value =
    record.type === 'completion' ? encoded(completionCodec, record) : encoded(closureCodec, record.closure);
  const builder = new BatchBuilder({ capacityBytes: 256 });
  builder.append(nowMs, new Uint8Array(KEYS[record.type]), value);
  return builder.build({ ...producer, isControl: true });
}

/** The current control record of the cursor. Undefined for other types. */
export function readDeadLetterClosure(cursor: RecordCursor): DeadLetterClosureRecord | undefined {
  const [key, value] = [cursor.key()?.join(), cursor.value()];
  if (value === null) return undefined;
  for (const type of ['closure', 'redelivery'] as const) {
    if (key === KEYS[type].join()) return { type, closure: closureCodec.read(new FieldReader(value)) };
  }
  if (key !== KEYS.completion.join()) return undefined;
  return { type: 'completion', offset: completionCodec.read(new FieldReader(value)).offset };
}

function encoded<T>(codec: FieldCodec<T>, value: T): Uint8Array {
  const writer = new FieldWriter();
  codec.write(writer, value);
  return writer.finish();
}
