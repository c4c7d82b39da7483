// Reads dead letters from their topic, and builds the batches that send them back to their queue.

import { encodeUtf8, isFailure, isTopicName, type Failure, type TimestampMs } from '@tidemark/core';
import {
  BatchBuilder,
  DEAD_LETTER_HEADER_PREFIX,
  JOB_TOPIC_HEADER,
  readDeadLetterHeaders,
  type BuildOptions,
  type CompressionType,
  type DeadLetterHeaders,
  type RecordHeader,
} from '@tidemark/record';
import type { FoundRecord } from '@tidemark/replica';
import { ALL_RECORDS } from '../scan/job-selection.ts';
import { rangeOfOffsets, scanRecords, type ScanSource } from '../scan/scan-records.ts';
import { copyRecord, sizeOfRecord } from '../scan/scanned-records.ts';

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
  source: ScanSource,
  offsets: readonly number[],
  maxBytes: number,
): Promise<StoredDeadLetters | Failure> {
  const wanted = new Set(offsets);
  const letters: StoredDeadLetter[] = [];
  let sizeBytes = 0;
  let nextOffset: number | undefined;
  const scanned = await scanRecords(source, rangeOfOffsets(ALL_RECORDS, offsets), {}, (records) => {
    for (const cursor of records.jobs()) {
      if (!wanted.has(cursor.offset)) continue;
      if (sizeBytes >= maxBytes) {
        nextOffset = cursor.offset;
        return 'stop';
      }
      const letter = { ...copyRecord(cursor), compression: cursor.batch().compression };
      letters.push(letter);
      sizeBytes += sizeOfRecord(letter);
    }
    return 'continue';
  });
  return isFailure(scanned) ? scanned : { ok: true, letters, nextOffset, sizeBytes };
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
