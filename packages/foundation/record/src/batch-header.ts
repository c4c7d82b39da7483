// The 61-byte header of a record batch v2 (org.apache.kafka.common.record.DefaultRecordBatch). Reads single
// fields without allocation, or the whole header as an object. The caller must ensure that there are 61 bytes
// at `at`. `validateBatches` checks the values. The CRC covers everything from the attributes on, so the base
// offset and leader epoch can be changed without recomputing it.

import {
  invariant,
  readInt16,
  readInt32,
  readInt64,
  readUint32,
  writeInt16,
  writeInt32,
  writeInt64,
} from '@tidemark/core';
import type { LeaderEpoch, Offset, ProducerEpoch, ProducerId, TimestampMs } from '@tidemark/core';
import { compressionFromCode, type CompressionType } from './compression-type.ts';
import { crc32c } from './crc32c.ts';

export const BATCH_HEADER_BYTES = 61;
/** Size of the base offset and batch length fields, which the batch length does not include. */
export const BATCH_OVERHEAD_BYTES = 12;
export const BATCH_MAGIC = 2;

/** Position of each field, relative to the first byte of the batch. */
export const batchField = {
  baseOffset: 0,
  batchLength: 8,
  partitionLeaderEpoch: 12,
  magic: 16,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
} as const;

export const COMPRESSION_MASK = 0x07;
export const LOG_APPEND_TIME_BIT = 0x08;
export const TRANSACTIONAL_BIT = 0x10;
export const CONTROL_BIT = 0x20;
/**
 * Only set by compaction. The base timestamp then holds the time after which tombstones may be deleted
 * (KIP-534).
 */
export const DELETE_HORIZON_BIT = 0x40;

export type TimestampType = 'CreateTime' | 'LogAppendTime';

export interface BatchHeader {
  readonly baseOffset: Offset;
  /** Bytes after the batch length field. */
  readonly batchLength: number;
  /** -1 until the leader sets it. */
  readonly partitionLeaderEpoch: LeaderEpoch;
  readonly crc: number;
  readonly attributes: number;
  /** 'none' for unknown codes, which `validateBatches` rejects. */
  readonly compression: CompressionType;
  readonly timestampType: TimestampType;
  readonly isTransactional: boolean;
  readonly isControl: boolean;
  readonly lastOffsetDelta: number;
  readonly baseTimestamp: TimestampMs;
  readonly maxTimestamp: TimestampMs;
  /** -1: not from an idempotent producer. */
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  readonly baseSequence: number;
  readonly recordCount: number;
  readonly lastOffset: Offset;
  /** Size of the whole batch: 12 + batchLength. */
  readonly sizeBytes: number;
}

/**
 * The position after the batch at `at`, for a walk over batches that were checked before. Violates an
 * invariant if the size is invalid, as in a buffer that was released too early. The walk might never end.
 */
export function batchEnd(bytes: Uint8Array, at: number): number {
  const sizeBytes = batchSizeBytes(bytes, at);
  invariant(sizeBytes >= BATCH_HEADER_BYTES, 'a checked batch is at least as large as its header');
  return at + sizeBytes;
}

/** Size of the whole batch in bytes, read from its first 12 bytes. A result below 61 is invalid. */
export const batchSizeBytes = (bytes: Uint8Array, at = 0): number =>
  BATCH_OVERHEAD_BYTES + readInt32(bytes, at + batchField.batchLength);
export const batchBaseOffset = (bytes: Uint8Array, at = 0): Offset =>
  readInt64(bytes, at + batchField.baseOffset) as Offset;
export const batchLastOffset = (bytes: Uint8Array, at = 0): Offset =>
  (readInt64(bytes, at + batchField.baseOffset) +
    readInt32(bytes, at + batchField.lastOffsetDelta)) as Offset;
export const batchLeaderEpoch = (bytes: Uint8Array, at = 0): LeaderEpoch =>
  readInt32(bytes, at + batchField.partitionLeaderEpoch) as LeaderEpoch;
export const batchMagic = (bytes: Uint8Array, at = 0): number => (bytes[at + batchField.magic]! << 24) >> 24;
export const batchCrc = (bytes: Uint8Array, at = 0): number => readUint32(bytes, at + batchField.crc);
export const batchAttributes = (bytes: Uint8Array, at = 0): number =>
  readInt16(bytes, at + batchField.attributes);
export const batchLastOffsetDelta = (bytes: Uint8Array, at = 0): number =>
  readInt32(bytes, at + batchField.lastOffsetDelta);
export const batchBaseTimestamp = (bytes: Uint8Array, at = 0): TimestampMs =>
  readInt64(bytes, at + batchField.baseTimestamp);
export const batchMaxTimestamp = (bytes: Uint8Array, at = 0): TimestampMs =>
  readInt64(bytes, at + batchField.maxTimestamp);
export const batchProducerId = (bytes: Uint8Array, at = 0): ProducerId =>
  readInt64(bytes, at + batchField.producerId) as ProducerId;
export const batchProducerEpoch = (bytes: Uint8Array, at = 0): ProducerEpoch =>
  readInt16(bytes, at + batchField.producerEpoch) as ProducerEpoch;
export const batchBaseSequence = (bytes: Uint8Array, at = 0): number =>
  readInt32(bytes, at + batchField.baseSequence);
export const batchRecordCount = (bytes: Uint8Array, at = 0): number =>
  readInt32(bytes, at + batchField.recordCount);
export const batchIsControl = (bytes: Uint8Array, at = 0): boolean =>
  (batchAttributes(bytes, at) & CONTROL_BIT) !== 0;
export const batchIsTransactional = (bytes: Uint8Array, at = 0): boolean =>
  (batchAttributes(bytes, at) & TRANSACTIONAL_BIT) !== 0;
/** `undefined` for an unknown code. */
export const batchCompression = (bytes: Uint8Array, at = 0): CompressionType | undefined =>
  compressionFromCode(batchAttributes(bytes, at) & COMPRESSION_MASK);

/** Reads the whole header. The caller must ensure that there are 61 bytes at `at`. */
export function readBatchHeader(bytes: Uint8Array, at = 0): BatchHeader {
  const attributes = batchAttributes(bytes, at);
  const batchLength = readInt32(bytes, at + batchField.batchLength);
  return {
    baseOffset: batchBaseOffset(bytes, at),
    batchLength,
    partitionLeaderEpoch: batchLeaderEpoch(bytes, at),
    crc: batchCrc(bytes, at),
    attributes,
    compression: compressionFromCode(attributes & COMPRESSION_MASK) ?? 'none',
    timestampType: (attributes & LOG_APPEND_TIME_BIT) === 0 ? 'CreateTime' : 'LogAppendTime',
    isTransactional: (attributes & TRANSACTIONAL_BIT) !== 0,
    isControl: (attributes & CONTROL_BIT) !== 0,
    lastOffsetDelta: batchLastOffsetDelta(bytes, at),
    baseTimestamp: batchBaseTimestamp(bytes, at),
    maxTimestamp: batchMaxTimestamp(bytes, at),
    producerId: batchProducerId(bytes, at),
    producerEpoch: batchProducerEpoch(bytes, at),
    baseSequence: batchBaseSequence(bytes, at),
    recordCount: batchRecordCount(bytes, at),
    lastOffset: batchLastOffset(bytes, at),
    sizeBytes: BATCH_OVERHEAD_BYTES + batchLength,
  };
}

/**
 * CRC32C from the attributes to the end of the batch. The caller must ensure that the whole batch is
 * available.
 */
export function computeBatchCrc(bytes: Uint8Array, at = 0): number {
  return crc32c(bytes, at + batchField.attributes, at + batchSizeBytes(bytes, at));
}

/** The caller must ensure that the whole batch is available. */
export function batchCrcIsValid(bytes: Uint8Array, at = 0): boolean {
  return computeBatchCrc(bytes, at) === batchCrc(bytes, at);
}

/** Sets the fields that the leader assigns on append. The CRC does not cover them. */
export function rewriteBatch(
  bytes: Uint8Array,
  at: number,
  baseOffset: Offset,
  leaderEpoch: LeaderEpoch,
): void {
  writeInt64(bytes, at + batchField.baseOffset, baseOffset);
  writeInt32(bytes, at + batchField.partitionLeaderEpoch, leaderEpoch);
}

/**
 * For topics with `message.timestamp.type=LogAppendTime`: sets the timestamp of all records to `timestampMs`.
 * The records keep the client's timestamps, which readers ignore because of the attribute. Recomputes the
 * CRC.
 */
export function rewriteTimestampToLogAppendTime(
  bytes: Uint8Array,
  at: number,
  timestampMs: TimestampMs,
): void {
  writeInt16(bytes, at + batchField.attributes, batchAttributes(bytes, at) | LOG_APPEND_TIME_BIT);
  writeInt64(bytes, at + batchField.maxTimestamp, timestampMs);
  writeInt32(bytes, at + batchField.crc, computeBatchCrc(bytes, at));
}

/**
 * Sets the maximum timestamp and recomputes the CRC. This corrects a header that does not state the largest
 * timestamp of its records.
 */
export function rewriteMaxTimestamp(bytes: Uint8Array, at: number, maxTimestamp: TimestampMs): void {
  writeInt64(bytes, at + batchField.maxTimestamp, maxTimestamp);
  writeInt32(bytes, at + batchField.crc, computeBatchCrc(bytes, at));
}

/**
 * Sets the last offset and recomputes the CRC, after the last records of a batch without a producer ID were
 * removed.
 */
export function rewriteLastOffset(batch: Uint8Array, lastOffset: Offset): void {
  writeInt32(batch, batchField.lastOffsetDelta, lastOffset - batchBaseOffset(batch));
  writeInt32(batch, batchField.crc, computeBatchCrc(batch));
}

/**
 * Sets the producer ID, epoch and base sequence, and recomputes the CRC. A producer needs this for its unsent
 * batches after its epoch was raised (KIP-360).
 */
export function rewriteProducerState(
  bytes: Uint8Array,
  at: number,
  producerId: ProducerId,
  producerEpoch: ProducerEpoch,
  baseSequence: number,
): void {
  writeInt64(bytes, at + batchField.producerId, producerId);
  writeInt16(bytes, at + batchField.producerEpoch, producerEpoch);
  writeInt32(bytes, at + batchField.baseSequence, baseSequence);
  writeInt32(bytes, at + batchField.crc, computeBatchCrc(bytes, at));
}
