// Encodes metadata records as record batches: one batch per proposal and one record per metadata record, with
// a null key and the encoded metadata record as the value, uncompressed. Kafka's tools can list such a log
// but not decode its values.

import { NO_LIMIT } from '@tidemark/config';
import { decodeMetadataRecord, encodeMetadataRecord, type MetadataRecord } from '@tidemark/controller';
import {
  failure,
  offset,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type TimestampMs,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { defaultLogConfig, type LogConfig } from '@tidemark/log';
import {
  BATCH_HEADER_BYTES,
  BatchBuilder,
  readBatchHeader,
  RecordCursor,
  type ValidatedBatch,
} from '@tidemark/record';
import { noCodecs } from './raft/entry-batches.ts';

/** Kafka's names for the metadata log's topic and directory. */
export const METADATA_TOPIC = '__cluster_metadata' as TopicName;
export const METADATA_LOG_NAME = `${METADATA_TOPIC}-0`;
/** Kafka's topic id for the metadata log: a UUID of 127 zero bits and a one. */
export const METADATA_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ' as TopicId;

/** Records at consecutive offsets. */
export interface MetadataRecords {
  readonly baseOffset: Offset;
  readonly records: readonly MetadataRecord[];
}

/**
 * The metadata log is always flushed before it is acknowledged. Retention is disabled because the log's owner
 * removes old segments.
 */
export const metadataLogConfig: LogConfig = {
  ...defaultLogConfig,
  retentionMs: NO_LIMIT,
  retentionBytes: NO_LIMIT,
  segmentMs: NO_LIMIT,
  flushPolicy: 'ack',
};

export interface EncodedBatch {
  readonly bytes: Uint8Array;
  readonly batches: readonly [ValidatedBatch];
}

/** The returned bytes are not shared and can be handed over to the log. */
export function encodeMetadataBatch(
  records: readonly MetadataRecord[],
  timestampMs: TimestampMs,
  leaderEpoch: LeaderEpoch,
): EncodedBatch {
  const values = records.map(encodeMetadataRecord);
  const valueBytes = values.reduce((sum, value) => sum + value.length, 0);
  const builder = new BatchBuilder({ capacityBytes: BATCH_HEADER_BYTES + valueBytes + 16 * values.length });
  for (const value of values) builder.append(timestampMs, null, value);
  const bytes = builder.build({ leaderEpoch });
  return { bytes, batches: [{ at: 0, ...readBatchHeader(bytes, 0) }] };
}

/**
 * Decodes the records of complete batches starting at `fromOffset`. Fails with CORRUPT_MESSAGE or
 * UNSUPPORTED_VERSION, including the offset, at the first unreadable record: later records would be applied
 * to a wrong image.
 */
export function decodeMetadataBatches(
  bytes: Uint8Array,
  fromOffset: Offset,
): ({ readonly ok: true } & MetadataRecords) | Failure {
  const records: MetadataRecord[] = [];
  const cursor = new RecordCursor({ codecs: noCodecs });
  cursor.load(bytes, fromOffset);
  while (cursor.next()) {
    const at = cursor.offset;
    const expected = fromOffset + records.length;
    if (at !== expected) {
      return failure('CORRUPT_MESSAGE', `The metadata log continues at offset ${at} instead of ${expected}.`);
    }
    const decoded = decodeMetadataRecord(cursor.value() ?? new Uint8Array(0));
    if (!decoded.ok) return failure(decoded.error, `Offset ${at}: ${decoded.message}`);
    records.push(decoded.record);
  }
  if (cursor.failure !== undefined) return cursor.failure;
  return { ok: true, baseOffset: offset(fromOffset), records };
}
