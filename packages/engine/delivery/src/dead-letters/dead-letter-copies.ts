// The copies with which dead letters are appended to a topic again.

import { encodeUtf8, type PartitionIndex, type TimestampMs } from '@tidemark/core';
import {
  BatchBuilder,
  DEAD_LETTER_HEADER_PREFIX,
  JOB_OWNER_HEADER,
  JOB_TOPIC_HEADER,
  jobHeaders,
  partitionForKey,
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

/** Headers that brokers add do not count against `max.message.bytes`. The lengths of each take up to 5 bytes. */
export function addedHeaderBytes({ headers }: StoredDeadLetter, from: string | undefined): number {
  const sizeOf = (key: string, value: string | undefined): number =>
    value === undefined ? 0 : 5 + encodeUtf8(key + value).length;
  return sizeOf(JOB_OWNER_HEADER, jobHeaders(headers)?.owner) + sizeOf(JOB_TOPIC_HEADER, from);
}

/**
 * The records as they were before they died, but without a delay and a time of expiry, whose headers have the prefix, too.
 * `from` is their topic, if they go to another one.
 */
export function buildCopyBatch(
  letters: readonly StoredDeadLetter[],
  nowMs: TimestampMs,
  options: BuildOptions,
  from: string | undefined,
): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 16_384 });
  for (const { key, value, headers } of letters) {
    const own = headers.filter((header) => !header.key.startsWith(DEAD_LETTER_HEADER_PREFIX));
    if (from !== undefined) own.push({ key: JOB_TOPIC_HEADER, value: encodeUtf8(from) });
    builder.append(nowMs, key, value, own);
  }
  // A record may fit into its topic only with compression.
  const compression = letters.find((letter) => letter.compression !== 'none')?.compression;
  return builder.build({ ...options, compression, baseSequence: 0 });
}
