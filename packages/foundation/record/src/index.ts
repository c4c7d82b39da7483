export { AbortedFilter } from './aborted-filter.ts';
export {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  batchBaseOffset,
  batchBaseSequence,
  batchEnd,
  batchCompression,
  batchCrcIsValid,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchLastOffsetDelta,
  batchLeaderEpoch,
  batchMagic,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  batchSizeBytes,
  readBatchHeader,
  rewriteBatch,
  rewriteLastOffset,
  rewriteProducerState,
  rewriteMaxTimestamp,
  rewriteTimestampToLogAppendTime,
  type BatchHeader,
} from './batch-header.ts';
export {
  batchHasDeleteHorizon,
  compactBatch,
  compressBatch,
  sliceBatch,
  toBlankBatch,
  toEmptyBatch,
  toGzipBlankBatch,
  forEachRecord,
  inflateBatch,
  withoutHeaders,
  type CompactedBatch,
  type CompactedRecord,
  type CompactionRules,
} from './batch-compaction.ts';
export { BatchBuilder, type BuildOptions } from './batch-builder.ts';
export { keyedRecords, type BatchKeys } from './batch-keys.ts';
export { runBatchTask, type BatchTask, type BatchTaskName, type BatchTaskResult } from './batch-tasks.ts';
export {
  BatchValidation,
  validateBatches,
  type RejectedBatches,
  type ValidatedBatches,
} from './batch-validation.ts';
export {
  decompressBorrowed,
  compressionCode,
  compressionTypes,
  type Codecs,
  type CompressionCodec,
  type CompressionType,
  type Inflated,
} from './compression-type.ts';
export {
  batchEndTxnMarker,
  batchEndTxnParticipants,
  buildEndTxnBatch,
  controlRecordKey,
  isScheduledBatch,
  controlRecordType,
  decodeEndTxnMarker,
  encodeEndTxnMarker,
  type ControlRecordType,
  type EndTxnMarker,
} from './control-record.ts';
export { crc32c, crc32cOfParts } from './crc32c.ts';
export {
  DEAD_LETTER_HEADER_PREFIX,
  readDeadLetterHeaders,
  type DeadLetterHeaders,
} from './dead-letter-headers.ts';
export { murmur2, partitionForKey } from './murmur2.ts';
export { RecordCursor, type RecordCursorOptions } from './record-cursor.ts';
export type { HeaderVisitor, RecordHeader } from './record-header.ts';
export type { SearchTerm } from './search-term.ts';
export {
  decodeXerial,
  encodeXerial,
  snappyBlockSize,
  XERIAL_BLOCK_BYTES,
  type SnappyBlockCodec,
} from './xerial.ts';
export type { ValidatedBatch, ValidationRules } from './validation-rules.ts';
export * from './schedule-headers.ts';
export * from './job-headers.ts';
export * from './job-id.ts';
export * from './job-limits.ts';
export { MAX_ROUTING_KEY_BYTES, ROUTING_KEY_HEADER, routingKeyOf } from './routing-key.ts';
export { MAX_INVALID_RECORDS } from './batch-records-rules.ts';
export { correctTimestamps } from './timestamp-correction.ts';
export * from './job-options.ts';
export * from './flow-headers.ts';
export { utf8Bytes, writeUtf8 } from './utf8-writer.ts';
export { fingerprintRecord, type RecordFingerprint } from './record-fingerprint.ts';
export {
  findStoredRecordId,
  hasStoredRecordIds,
  RECORD_ID_HEADER,
  recordIdStamp,
  STORED_RECORD_ID_HEADER,
} from './record-id.ts';
