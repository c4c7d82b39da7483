// Reads dead letters from their topic, and builds the batches that send them back to their queue.

import { encodeUtf8, isTopicName, type Failure, type TimestampMs } from '@tidemark/core';
import {
  BatchBuilder,
  DEAD_LETTER_HEADER_PREFIX,
  JOB_TOPIC_HEADER,
  readDeadLetterHeaders,
  RecordCursor,
  type BuildOptions,
  type Codecs,
  type CompressionType,
  type DeadLetterHeaders,
  type RecordHeader,
} from '@tidemark/record';
import { type Partition, deliverableBatches, type FoundRecord } from '@tidemark/replica';
import { copyCurrentRecord, readLog, sizeOfRecord } from '../job-batches.ts';

export interface StoredDeadLetter extends FoundRecord {
  readonly compression: CompressionType;
}

export interface StoredDeadLetters {
  readonly ok: true;
  readonly letters: readonly StoredDeadLetter[];
  /** The first of the requested offsets that was not read. */
  readonly nextOffset: number | undefined;
  readonly sizeBytes: number;
}

/** Small, because the dead letters can be far apart. */
const READ_BYTES = 64 * 1024;
const TOPIC_ID_LENGTH = 22;

/** Undefined unless these are the headers of a dead letter of the group. */
export function readDeadLetterOrigin(
  headers: readonly RecordHeader[],
  groupId: string,
): DeadLetterHeaders | undefined {
  const origin = readDeadLetterHeaders(headers);
  const { topic, topicId, partition, offset } = origin;
  const isValid = isTopicName(topic) && topicId.length <= TOPIC_ID_LENGTH && partition >= 0 && offset >= 0;
  return origin.groupId === groupId && isValid ? origin : undefined;
}

/** `offsets` are in ascending order. Those without a record are left out. `maxBytes` is exceeded by less than a record. */
export async function readStoredDeadLetters(
  partition: Partition,
  codecs: Codecs,
  offsets: readonly number[],
  maxBytes: number,
): Promise<StoredDeadLetters | Failure> {
  const wanted = new Set(offsets);
  // The log has checked the batches.
  const cursor = new RecordCursor({ codecs, checkCrcs: false });
  const letters: StoredDeadLetter[] = [];
  let [readTo, sizeBytes] = [0, 0];
  for (const offset of offsets) {
    if (offset < Math.max(readTo, partition.log.logStartOffset) || offset >= partition.highWatermark)
      continue;
    const outcome = await readLog(partition, offset, READ_BYTES);
    if (outcome.failure !== undefined) return outcome.failure;
    for (const { part, from, to } of deliverableBatches(outcome)) {
      cursor.load(part.subarray(from, to), offset);
      while (cursor.next()) {
        if (!wanted.has(cursor.offset)) continue;
        if (sizeBytes >= maxBytes) return { ok: true, letters, nextOffset: cursor.offset, sizeBytes };
        const letter = { ...copyCurrentRecord(cursor), compression: cursor.batch().compression };
        letters.push(letter);
        sizeBytes += sizeOfRecord(letter);
      }
      if (cursor.failure !== undefined) return cursor.failure;
    }
    readTo = outcome.nextOffset;
  }
  return { ok: true, letters, nextOffset: undefined, sizeBytes };
}

/**
 * The records as they were before they died, but without a delay and a time of expiry, whose headers have the prefix, too.
 * `movedFrom` is their topic, if they go to another one.
 */
export function buildResendBatch(
  letters: readonly StoredDeadLetter[],
  nowMs: TimestampMs,
  options: BuildOptions,
  movedFrom?: string,
): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 16_384 });
  for (const { key, value, headers } of letters) {
    const own = headers.filter((header) => !header.key.startsWith(DEAD_LETTER_HEADER_PREFIX));
    if (movedFrom !== undefined) own.push({ key: JOB_TOPIC_HEADER, value: encodeUtf8(movedFrom) });
    builder.append(nowMs, key, value, own);
  }
  // A record may fit into its topic only with compression.
  const compression = letters.find((letter) => letter.compression !== 'none')?.compression;
  return builder.build({ ...options, compression, baseSequence: 0 });
}
