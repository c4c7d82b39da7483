// The partitions of a committed transaction. Commit markers in tiered partitions carry them, so that a
// restore can tell which transactions are incomplete. They name topics by ID, because every consumer of the
// partition receives the marker.

import {
  FieldReader,
  FieldWriter,
  integer,
  listOf,
  MalformedRecord,
  struct,
  text,
  uuid,
  type CodecValue,
  type FieldCodec,
} from '@tidemark/codec';
import type { MetadataImage } from '@tidemark/controller';
import { isInternalTopic, type TopicId, type TopicPartition } from '@tidemark/core';

/**
 * Maximum size of the encoded participants. If they are larger, the commit marker is written without them.
 */
const MAX_BYTES = 2_048;

/** Bit N stands for partition N. */
export const partitionSetCodec: FieldCodec<bigint> = {
  write: (writer, bits) => writer.text(bits.toString(16)),
  read: (reader) => {
    const digits = text.read(reader);
    if (!/^[\da-f]+$/.test(digits)) throw new MalformedRecord('has an invalid set of partitions');
    return BigInt(`0x${digits}`);
  },
};

const codec = struct({
  /** When the coordinator decided to commit. All records of the transaction were appended before. */
  decidedMs: integer<number>(Number.MAX_SAFE_INTEGER),
  /** The partitions that the transaction wrote to, except those of internal topics. */
  topics: listOf(struct({ topicId: uuid<TopicId>(), partitions: partitionSetCodec })),
});
export type TransactionParticipants = CodecValue<typeof codec>;

/**
 * Encodes the partitions of a transaction for its commit marker. Returns undefined if the result would exceed
 * MAX_BYTES, or if `image` lacks one of the topics.
 */
export function encodeParticipants(
  image: MetadataImage,
  partitions: readonly TopicPartition[],
  decidedMs: number,
): Uint8Array | undefined {
  const sets = new Map<TopicId, bigint>();
  for (const { topic, partition } of partitions) {
    if (isInternalTopic(topic)) continue;
    const topicId = image.topicByName(topic)?.id;
    if (topicId === undefined) return undefined;
    sets.set(topicId, (sets.get(topicId) ?? 0n) | (1n << BigInt(partition)));
  }
  const writer = new FieldWriter();
  const topics = [...sets].map(([topicId, bits]) => ({ topicId, partitions: bits }));
  codec.write(writer, { decidedMs: Math.floor(decidedMs), topics });
  return writer.sizeBytes > MAX_BYTES ? undefined : writer.finish();
}

export const decodeParticipants = (bytes: Uint8Array): TransactionParticipants =>
  codec.read(new FieldReader(bytes));
