// Overwrites the timestamp fields in the header of a client's batch with those that validation has found.
// Code that splits or rebuilds the batch before it is appended reads these fields.

import { writeInt16, writeInt64, type TimestampMs } from '@tidemark/core';
import {
  batchAttributes,
  batchField,
  batchMaxTimestamp,
  LOG_APPEND_TIME_BIT,
  rewriteMaxTimestamp,
  rewriteTimestampToLogAppendTime,
} from './batch-header.ts';
import type { ValidatedBatch } from './validation-rules.ts';

/**
 * `bytes` contains the validated `batches`. Those whose timestamps cannot be stored get `nowMs`. Does not
 * write to a correct batch.
 */
export function correctTimestamps(
  bytes: Uint8Array,
  batches: readonly ValidatedBatch[],
  nowMs: TimestampMs,
): void {
  for (const batch of batches) {
    const { at } = batch;
    const attributes = batchAttributes(bytes, at);
    if (batch.timestampType === 'LogAppendTime') {
      batch.maxTimestamp = nowMs;
      writeInt64(bytes, at + batchField.baseTimestamp, nowMs);
      rewriteTimestampToLogAppendTime(bytes, at, nowMs);
    } else if (
      (attributes & LOG_APPEND_TIME_BIT) !== 0 ||
      batchMaxTimestamp(bytes, at) !== batch.maxTimestamp
    ) {
      writeInt16(bytes, at + batchField.attributes, attributes & ~LOG_APPEND_TIME_BIT);
      rewriteMaxTimestamp(bytes, at, batch.maxTimestamp);
    }
  }
}
