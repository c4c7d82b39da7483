// Builds the records that are appended to a topic when dead letters are resent as copies.

import type { MetadataImage } from '@tidemark/controller';
import { encodeUtf8, type PartitionIndex, type TimestampMs } from '@tidemark/core';
import {
  BatchBuilder,
  DEAD_LETTER_HEADER_PREFIX,
  DERIVED_JOB_ID_HEADER,
  JOB_OWNER_HEADER,
  JOB_TOPIC_HEADER,
  jobHeaders,
  partitionForKey,
  readDeadLetterHeaders,
  withSameJobId,
  type BuildOptions,
} from '@tidemark/record';
import type { DeadLetterResolution } from './dead-letter-resolutions.ts';
import type { OpenDeadLetter, StoredDeadLetter } from './stored-dead-letters.ts';

/**
 * Returns the partition for a resent copy. A keyed record goes to the key's current partition, so that it is
 * ordered with other jobs of that key.
 */
export const copyPartition = ({ key, origin }: OpenDeadLetter, partitionCount: number): PartitionIndex =>
  (key === null ? origin.partition % partitionCount : partitionForKey(key, partitionCount)) as PartitionIndex;

/**
 * Returns the original topic's name if the copies go to a different topic. The result depends only on the
 * stored resolution, so every leader builds the same copies.
 */
export const movedFrom = ({
  groupId,
  source,
  target,
}: Pick<DeadLetterResolution, 'groupId' | 'source' | 'target'>): string | undefined =>
  source.topic === groupId || source.topicId === target?.topicId ? undefined : source.topic;

/**
 * Returns the target's topic ID if the group is a queue and the target is its own topic, and otherwise
 * undefined.
 */
export function targetQueueTopicId(
  image: MetadataImage,
  { groupId, target }: Pick<DeadLetterResolution, 'groupId' | 'target'>,
): string | undefined {
  const isOwn = image.queue(groupId) !== undefined && image.topicByName(groupId)?.id === target?.topicId;
  return isOwn ? target?.topicId : undefined;
}

/**
 * Maximum size of the header that preserves a resent job's derived ID (the ID generated from its original
 * position).
 */
const DERIVED_ID_BYTES = DERIVED_JOB_ID_HEADER.length + 59;

/**
 * Returns the size of the headers that brokers add to a copy, which do not count against `max.message.bytes`.
 * The length fields of a header take up to 5 bytes.
 */
export function addedHeaderBytes({ headers }: StoredDeadLetter, from: string | undefined): number {
  const sizeOf = (key: string, value: string | undefined): number =>
    value === undefined ? 0 : 5 + encodeUtf8(key + value).length;
  return (
    sizeOf(JOB_OWNER_HEADER, jobHeaders(headers)?.owner) + sizeOf(JOB_TOPIC_HEADER, from) + DERIVED_ID_BYTES
  );
}

/**
 * Builds a batch that restores the original records from their dead letters. All headers with the dead-letter
 * prefix are removed, including the original delay and expiration.
 *
 * @param from The original topic, if the copies go to a different topic.
 * @param queueTopicId Set if the copies go to their queue's own topic, where they keep their job IDs.
 */
export function buildCopyBatch(
  letters: readonly StoredDeadLetter[],
  nowMs: TimestampMs,
  options: BuildOptions,
  from: string | undefined,
  queueTopicId: string | undefined,
): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 16_384 });
  for (const { key, value, headers } of letters) {
    const own = headers.filter((header) => !header.key.startsWith(DEAD_LETTER_HEADER_PREFIX));
    if (from !== undefined) own.push({ key: JOB_TOPIC_HEADER, value: encodeUtf8(from) });
    const copied =
      queueTopicId === undefined ? own : withSameJobId(own, readDeadLetterHeaders(headers), queueTopicId);
    builder.append(nowMs, key, value, copied);
  }
  // Compress the copies if any dead letter was compressed, because a record may exceed the topic's size limit
  // otherwise.
  const compression = letters.find((letter) => letter.compression !== 'none')?.compression;
  return builder.build({ ...options, compression, baseSequence: 0 });
}
