// The copies with which dead letters are appended to a topic again.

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
import type { DeadLetterClosure } from './dead-letter-closures.ts';
import type { OpenDeadLetter, StoredDeadLetter } from './stored-dead-letters.ts';

/** A copy goes where a producer sends its key now, so that it is ordered with the other jobs of that key. */
export const copyPartition = ({ key, origin }: OpenDeadLetter, partitionCount: number): PartitionIndex =>
  (key === null ? origin.partition % partitionCount : partitionForKey(key, partitionCount)) as PartitionIndex;

/** The topic of the originals, if the copies go to another one. It depends only on the closure, so every leader writes the same copies. */
export const movedFrom = ({
  groupId,
  source,
  target,
}: Pick<DeadLetterClosure, 'groupId' | 'source' | 'target'>): string | undefined =>
  source.topic === groupId || source.topicId === target?.topicId ? undefined : source.topic;

/** The ID of the target, if that is the topic of the queue `groupId`. */
export function queueTopicIdOf(
  image: MetadataImage,
  { groupId, target }: Pick<DeadLetterClosure, 'groupId' | 'target'>,
): string | undefined {
  const isOwn = image.queue(groupId) !== undefined && image.topicByName(groupId)?.id === target?.topicId;
  return isOwn ? target?.topicId : undefined;
}

/** The largest header with which a job keeps its derived ID. */
const DERIVED_ID_BYTES = DERIVED_JOB_ID_HEADER.length + 59;

/** Headers that brokers add do not count against `max.message.bytes`. The lengths of each take up to 5 bytes. */
export function addedHeaderBytes({ headers }: StoredDeadLetter, from: string | undefined): number {
  const sizeOf = (key: string, value: string | undefined): number =>
    value === undefined ? 0 : 5 + encodeUtf8(key + value).length;
  return (
    sizeOf(JOB_OWNER_HEADER, jobHeaders(headers)?.owner) + sizeOf(JOB_TOPIC_HEADER, from) + DERIVED_ID_BYTES
  );
}

/**
 * The records as they were before they died, but without a delay and a time of expiry, whose headers have the prefix, too.
 * `from` is their topic, if they go to another one. `queueTopicId` is set if they go to the topic of their queue, where they keep their job IDs.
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
  // A record may fit into its topic only with compression.
  const compression = letters.find((letter) => letter.compression !== 'none')?.compression;
  return builder.build({ ...options, compression, baseSequence: 0 });
}
