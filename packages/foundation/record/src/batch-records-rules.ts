// Validates the records of a batch: lengths and record count are consistent, no bytes are left over, offsets
// increase and timestamps are in range. It only reads the record frames, not keys and values. Codecs get the
// size limit before they allocate memory.

import { decodeUtf8, encodeUtf8, failure, type Failure } from '@tidemark/core';
import { BATCH_HEADER_BYTES } from './batch-header.ts';
import { validateTimestamp } from './batch-header-rules.ts';
import { MAX_ROUTING_KEY_BYTES, ROUTING_KEY_HEADER } from './routing-key.ts';
import type { BatchValidationError, ValidatedBatch, ValidationRules } from './validation-rules.ts';
import { decompressBorrowed } from './compression-type.ts';
import { JOB_ID_HEADER } from './job-headers.ts';
import { DERIVED_JOB_ID_HEADER } from './job-id.ts';
import { isJobOptionKey, validateJobOptionHeader } from './job-options.ts';
import { MIN_RECORD_BYTES, RecordFrame } from './record-frame.ts';
import { hasHeaderWithPrefix, byteView, visitHeaders, type HeaderVisitor } from './record-header.ts';
import { RECORD_ID_HEADER, STORED_RECORD_ID_HEADER } from './record-id.ts';

const RECORD_ID_KEYS = [RECORD_ID_HEADER, STORED_RECORD_ID_HEADER].map(encodeUtf8);
const JOB_ID_KEYS = [JOB_ID_HEADER, DERIVED_JOB_ID_HEADER].map(encodeUtf8);
const ROUTING_KEY = encodeUtf8(ROUTING_KEY_HEADER);
/**
 * Maximum number of headers in a record. Readers decode all headers of a record at once, and a header that
 * takes 2 bytes before compression takes over 100 bytes as objects.
 */
const MAX_HEADERS = 100_000;

const invalid = (text: string): BatchValidationError => ({ error: 'INVALID_RECORD', text });

/**
 * Returns the first error in the records of a batch, or undefined. A caller that has already decompressed the
 * records can pass them as `records`.
 */
export function validateRecords(
  bytes: Uint8Array,
  batch: ValidatedBatch,
  rules: ValidationRules,
  records?: Uint8Array,
): BatchValidationError | undefined {
  if (rules.inspectRecords === false) return undefined;
  const start = batch.at + BATCH_HEADER_BYTES;
  const end = batch.at + batch.sizeBytes;
  if (batch.compression === 'none') return walkFault(bytes, start, end, batch, rules);

  const codec = rules.codecs[batch.compression];
  const packed = byteView(bytes, start, end - start);
  const inflated =
    records === undefined
      ? decompressBorrowed(codec, packed, rules.maxInflatedBytes)
      : { ok: true as const, bytes: records };
  if (!inflated.ok) return compressionFault(inflated, batch);
  // Kafka's clients would fail to read the log at this batch.
  const error = rules.origin === 'replica' ? undefined : codec.kafkaIncompatibility?.(packed);
  if (error !== undefined)
    return invalid(`(${batch.compression}) could not be read by Kafka's clients: ${error}`);
  const plain = byteView(inflated.bytes, 0, inflated.bytes.length);
  batch.inflatedBytes = plain.length;
  if (batch.recordCount * MIN_RECORD_BYTES > plain.length) {
    return invalid(
      `has a record count of ${batch.recordCount} in ${plain.length} uncompressed bytes. A record has at least ${MIN_RECORD_BYTES} bytes.`,
    );
  }
  return walkFault(plain, 0, plain.length, batch, rules);
}

function walkFault(
  bytes: Uint8Array,
  start: number,
  end: number,
  batch: ValidatedBatch,
  rules: ValidationRules,
): BatchValidationError | undefined {
  const frame = new RecordFrame();
  const dense = rules.origin !== 'replica';
  const { recordCount, lastOffsetDelta, baseTimestamp } = batch;
  const { markedHeader } = rules;
  const jobs: JobHeaderScan = { hasId: false, hasRecordId: false, fault: undefined };
  let at = start;
  let previous = -1;
  let minDelta = Number.MAX_VALUE;
  let maxDelta = -Number.MAX_VALUE;
  // The smallest timestamp delta, ignoring records that have no timestamp (-1).
  let minTimedDelta = Number.MAX_VALUE;
  for (let index = 0; index < recordCount; index++) {
    at = frame.read(bytes, at, end);
    if (at < 0)
      return invalid(
        `has an invalid record ${index} of ${recordCount}: ${frame.fault}. Encode the batch again.`,
      );
    if (frame.keyLength < 0 && rules.requireKeys === true && !batch.isControl) {
      const text = `has no key in record ${index} of ${recordCount}, but the topic is compacted (cleanup.policy). Set a key for every record.`;
      return { ...invalid(text), records: invalidRecords(bytes, start, end, batch, rules) };
    }
    if (frame.headerCount > MAX_HEADERS && dense) {
      return invalid(
        `has ${frame.headerCount} headers in record ${index}, above the limit of ${MAX_HEADERS}. Put the data into the value.`,
      );
    }
    if (frame.headerCount > 0 && markedHeader !== undefined && batch.hasMarkedHeader !== true) {
      batch.hasMarkedHeader = hasHeaderWithPrefix(bytes, frame, markedHeader);
    }
    if (frame.headerCount > 0 && dense) {
      visitHeaders(bytes, frame, jobs, scanJobHeader);
      if (jobs.fault !== undefined)
        return invalid(`has an invalid header in record ${index}: ${jobs.fault}.`);
      batch.hasJobId ||= jobs.hasId;
      batch.hasRecordId ||= jobs.hasRecordId;
    }
    if (dense && at - frame.headersAt > MAX_ROUTING_KEY_BYTES) {
      visitHeaders(bytes, frame, batch, markLongRoutingKey);
    }
    const delta = frame.offsetDelta;
    if (dense ? delta !== index : delta <= previous || delta > lastOffsetDelta) {
      return invalid(
        `has offset delta ${delta} in record ${index}, after ${previous} and with ${lastOffsetDelta} as the last. Number the records 0, 1, 2 ...`,
      );
    }
    previous = delta;
    if (frame.timestampDelta < minDelta) minDelta = frame.timestampDelta;
    if (frame.timestampDelta < minTimedDelta && baseTimestamp + frame.timestampDelta !== -1) {
      minTimedDelta = frame.timestampDelta;
    }
    if (frame.timestampDelta > maxDelta) maxDelta = frame.timestampDelta;
  }
  if (at !== end) {
    return invalid(
      `has ${end - at} bytes after the last of its ${recordCount} records. The record count must match the data.`,
    );
  }
  if (recordCount === 0) return undefined;
  const [smallest, largest] = [baseTimestamp + minDelta, baseTimestamp + maxDelta];
  const unstorable =
    validateTimestamp(baseTimestamp) ?? validateTimestamp(smallest) ?? validateTimestamp(largest);
  if (rules.origin === 'replica') {
    // Readers ignore the timestamps in the records of a batch with LogAppendTime.
    return batch.timestampType === 'LogAppendTime' ? undefined : (unstorable ?? maximumFault(batch, largest));
  }
  if (unstorable !== undefined) {
    batch.timestampType = 'LogAppendTime';
    return rules.replacesTimestamps === true ? undefined : unstorable;
  }
  batch.timestampType = 'CreateTime';
  batch.maxTimestamp = Math.max(-1, largest);
  const text = outOfLimits(baseTimestamp + minTimedDelta, largest, rules);
  if (text === undefined) return undefined;
  return { error: 'INVALID_TIMESTAMP', text, records: invalidRecords(bytes, start, end, batch, rules) };
}

interface JobHeaderScan {
  hasId: boolean;
  hasRecordId: boolean;
  fault: string | undefined;
}

function isAnyKey(keys: readonly Uint8Array[], bytes: Uint8Array, keyAt: number, keyLength: number): boolean {
  for (const key of keys) {
    if (keyLength !== key.length) continue;
    let at = keyLength - 1;
    while (at >= 0 && bytes[keyAt + at] === key[at]) at--;
    if (at < 0) return true;
  }
  return false;
}

const scanJobHeader: HeaderVisitor<JobHeaderScan> = (scan, bytes, keyAt, keyLength, valueAt, valueLength) => {
  scan.hasId ||= isAnyKey(JOB_ID_KEYS, bytes, keyAt, keyLength);
  scan.hasRecordId ||= isAnyKey(RECORD_ID_KEYS, bytes, keyAt, keyLength);
  if (isJobOptionKey(bytes, keyAt, keyLength)) {
    scan.fault ??= validateJobOptionHeader({
      key: decodeUtf8(byteView(bytes, keyAt, keyLength)),
      value: valueLength < 0 ? null : byteView(bytes, valueAt, valueLength),
    });
  }
};

const markLongRoutingKey: HeaderVisitor<ValidatedBatch> = (
  batch,
  bytes,
  keyAt,
  keyLength,
  _valueAt,
  valueLength,
) => {
  if (valueLength <= MAX_ROUTING_KEY_BYTES || keyLength !== ROUTING_KEY.length) return;
  batch.hasLongRoutingKey ||= ROUTING_KEY.every((byte, at) => byte === bytes[keyAt + at]);
};

/**
 * The maximum timestamp goes into the time index, so it must be correct. As in Kafka, it is -1 if all records
 * are from before 1970.
 */
function maximumFault(batch: ValidatedBatch, largest: number): BatchValidationError | undefined {
  if (Math.max(-1, batch.maxTimestamp) === Math.max(-1, largest)) return undefined;
  const text = `has max timestamp ${batch.maxTimestamp}, but the largest timestamp of its records is ${largest}. Set it to that value.`;
  return { error: 'INVALID_TIMESTAMP', text };
}

/**
 * Describes which limit of the topic the timestamps break. `smallest` is that of the records that have a
 * timestamp.
 */
function outOfLimits(smallest: number, largest: number, rules: ValidationRules): string | undefined {
  const { earliestTimestampMs: earliest = -Infinity, latestTimestampMs: latest = Infinity } = rules;
  if (largest > latest) {
    return `has max timestamp ${largest}, after the latest accepted one, ${latest} (message.timestamp.after.max.ms). Check the producer's clock.`;
  }
  if (smallest >= earliest) return undefined;
  return `has a record with timestamp ${smallest}, before the earliest accepted one, ${earliest} (message.timestamp.before.max.ms). Check the producer's clock.`;
}

/** Maximum number of invalid records that an error lists. It limits the size of the response. */
export const MAX_INVALID_RECORDS = 1_000;

/**
 * Returns the indexes of the first records that lack a required key or have a timestamp outside the limits.
 * This is a second pass over the batch, so that valid batches do not pay for it.
 */
function invalidRecords(
  bytes: Uint8Array,
  start: number,
  end: number,
  batch: ValidatedBatch,
  rules: ValidationRules,
): number[] {
  const frame = new RecordFrame();
  const indexes: number[] = [];
  for (
    let index = 0, at = start;
    index < batch.recordCount && indexes.length < MAX_INVALID_RECORDS;
    index++
  ) {
    at = frame.read(bytes, at, end);
    if (at < 0) break;
    const timestamp = batch.baseTimestamp + frame.timestampDelta;
    const isUntimely = timestamp !== -1 && outOfLimits(timestamp, timestamp, rules) !== undefined;
    if (isUntimely || (frame.keyLength < 0 && rules.requireKeys === true)) indexes.push(index);
  }
  return indexes;
}

function compressionFault(inflated: Failure, batch: ValidatedBatch): BatchValidationError {
  const { error, message } = failure(inflated.error, inflated.message);
  const setting =
    error === 'MESSAGE_TOO_LARGE' ? ' The limit is max.inflated.batch.bytes of the broker.' : '';
  return {
    error,
    text: `(${batch.compression}, ${batch.sizeBytes} bytes) cannot be decompressed. ${message}${setting}`,
  };
}
