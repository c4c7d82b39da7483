// Reads dead letters from their topic.

import { isFailure, isTopicName, type Failure } from '@tidemark/core';
import {
  readDeadLetterHeaders,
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

export interface OpenDeadLetter extends StoredDeadLetter {
  readonly origin: DeadLetterHeaders;
}

export interface StoredDeadLetters {
  readonly ok: true;
  readonly letters: readonly StoredDeadLetter[];
  /** The first of the requested offsets that was not read. */
  readonly nextOffset: number | undefined;
  readonly sizeBytes: number;
}

const TOPIC_ID_LENGTH = 22;

/**
 * Parses the headers that describe a dead letter's origin. Returns undefined if they are invalid or name
 * another group.
 */
export function readDeadLetterOrigin(
  headers: readonly RecordHeader[],
  groupId: string,
): DeadLetterHeaders | undefined {
  const origin = readDeadLetterHeaders(headers);
  const { topic, topicId, partition, offset } = origin;
  const isValid = isTopicName(topic) && topicId.length <= TOPIC_ID_LENGTH && partition >= 0 && offset >= 0;
  return origin.groupId === groupId && isValid ? origin : undefined;
}

/**
 * Reads the dead letters at `offsets`, which must be ascending. Offsets without a record are skipped. The
 * last record can exceed `maxBytes`.
 */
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
