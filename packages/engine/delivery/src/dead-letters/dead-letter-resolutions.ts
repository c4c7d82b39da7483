// The control records with which the leader of a dead-letter topic persists that dead letters were resent or
// discarded. Such a record is called a resolution. Consumers skip control records. A resolution follows its
// dead letters in the same partition, so retention never deletes it before them.
//
// The batches have a producer ID but no sequence number, which distinguishes them from scheduled records.
// Resent copies are written with the producer ID and epoch of their resolution, so that the target log can
// deduplicate them.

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
import { MAX_INT32, type PartitionIndex, type TimestampMs, type TopicId } from '@tidemark/core';
import { BatchBuilder, type RecordCursor } from '@tidemark/record';

export interface ResendProducer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

const whole = integer<number>(Number.MAX_SAFE_INTEGER);

const resolutionCodec = struct({
  groupId: text,
  /** Idempotency key chosen by the client, so that a retried request returns the same result. */
  requestId: text,
  source: struct({
    topic: text,
    topicId: text,
    partition: whole,
    leaderEpoch: integer<number>(MAX_INT32, -1),
  }),
  /**
   * The offsets of the dead letters. The parallel list `recordOffsets` has the offsets of the original
   * records in `source`.
   */
  offsets: listOf(whole),
  recordOffsets: listOf(whole),
  /**
   * The resolution applies only below this offset of the dead-letter topic. Later dead letters of the same
   * original records stay open.
   */
  endOffset: whole,
  /**
   * The partition to which copies are resent, if any. Leaders keep retrying that write until a `completion`
   * record follows.
   */
  target: optional(struct({ topicId: uuid<TopicId>(), partition: integer<PartitionIndex>(MAX_INT32) })),
});
/**
 * A completion marks a resend as done. `offset` is the offset of the control record that started the resend.
 */
const completionCodec = struct({ offset: whole });

export type DeadLetterResolution = CodecValue<typeof resolutionCodec>;

export type DeadLetterResolutionRecord =
  | { readonly type: 'resolution'; readonly resolution: DeadLetterResolution }
  /**
   * The decision to deliver the original records to the group again. If that succeeds, a `resolution` record
   * follows and closes the dead letters.
   */
  | { readonly type: 'redelivery'; readonly resolution: DeadLetterResolution }
  | { readonly type: 'completion'; readonly offset: number };

/** The keys of the control records: a 16-bit version followed by a 16-bit type. */
const KEYS = {
  resolution: [0, 0, 0x54, 0x51],
  completion: [0, 0, 0x54, 0x52],
  redelivery: [0, 0, 0x54, 0x53],
} as const;

export function deadLetterResolutionBatch(
  record: DeadLetterResolutionRecord,
  producer: ResendProducer,
  nowMs: TimestampMs,
): Uint8Array {
  const value =
    record.type === 'completion'
      ? encoded(completionCodec, record)
      : encoded(resolutionCodec, record.resolution);
  const builder = new BatchBuilder({ capacityBytes: 256 });
  builder.append(nowMs, new Uint8Array(KEYS[record.type]), value);
  return builder.build({ ...producer, isControl: true });
}

/**
 * Decodes the cursor's current control record. Returns undefined if it is not one of the three types in this
 * file.
 */
export function readDeadLetterResolution(cursor: RecordCursor): DeadLetterResolutionRecord | undefined {
  const [key, value] = [cursor.key()?.join(), cursor.value()];
  if (value === null) return undefined;
  for (const type of ['resolution', 'redelivery'] as const) {
    if (key === KEYS[type].join()) return { type, resolution: resolutionCodec.read(new FieldReader(value)) };
  }
  if (key !== KEYS.completion.join()) return undefined;
  return { type: 'completion', offset: completionCodec.read(new FieldReader(value)).offset };
}

function encoded<T>(codec: FieldCodec<T>, value: T): Uint8Array {
  const writer = new FieldWriter();
  codec.write(writer, value);
  return writer.finish();
}
