// Record batches as JSON. They have their own encoder, because requests also contain batches that
// `BatchBuilder` never builds.

import { createHash } from 'node:crypto';
import { nodeCodecs } from '@tidemark/compression';
import {
  BATCH_HEADER_BYTES,
  batchCrcIsValid,
  compressionCode,
  crc32c,
  readBatchHeader,
  type CompressionType,
} from '@tidemark/record';

const codecs = nodeCodecs();

/** The usual timestamp of records, in ms. */
export const TIME = 1_700_000_000_000;

export interface Batch {
  /** One record for each timestamp. Default: one record at `TIME`. */
  readonly timestamps?: readonly number[];
  readonly key?: string | null;
  /** A number stands for so many bytes. */
  readonly value?: string | number | null;
  readonly headers?: readonly (readonly [string, string | null])[];
  readonly compression?: CompressionType;
  /** Bits besides the compression. */
  readonly attributes?: number;
  readonly baseOffset?: number;
  readonly leaderEpoch?: number;
  readonly maxTimestamp?: number;
  readonly producerId?: number | string;
  readonly producerEpoch?: number;
  readonly baseSequence?: number;
  readonly hasWrongCrc?: boolean;
}

export const TRANSACTIONAL = 0x10;

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, (BigInt(value) << 1n) ^ (BigInt(value) >> 63n));
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(rest)]);
}

function sized(value: Buffer | string | null): Buffer {
  if (value === null) return varint(-1);
  return Buffer.concat([varint(Buffer.byteLength(value)), Buffer.from(value)]);
}

function encodeRecords({ timestamps = [TIME], key = 'key', value = 'value', headers = [] }: Batch): Buffer {
  const content = [
    sized(key),
    sized(typeof value === 'number' ? Buffer.alloc(value, 'v') : value),
    varint(headers.length),
    ...headers.flat().map(sized),
  ];
  return Buffer.concat(
    timestamps.map((timestamp, at) =>
      sized(Buffer.concat([Buffer.of(0), varint(timestamp - timestamps[0]!), varint(at), ...content])),
    ),
  );
}

export function encodeBatch(batch: Batch, producerId: number): Buffer {
  const { timestamps = [TIME], compression = 'none' } = batch;
  const records = encodeRecords(batch);
  const body = compression === 'none' ? records : codecs[compression].compress(records);
  const bytes = Buffer.concat([Buffer.alloc(BATCH_HEADER_BYTES), body]);
  let at = bytes.writeBigInt64BE(BigInt(batch.baseOffset ?? 0));
  at = bytes.writeInt32BE(bytes.length - at - 4, at);
  at = bytes.writeInt32BE(batch.leaderEpoch ?? -1, at);
  const crcAt = bytes.writeInt8(2, at);
  at = bytes.writeInt16BE((batch.attributes ?? 0) | compressionCode(compression), crcAt + 4);
  at = bytes.writeInt32BE(timestamps.length - 1, at);
  at = bytes.writeBigInt64BE(BigInt(timestamps[0] ?? -1), at);
  at = bytes.writeBigInt64BE(BigInt(batch.maxTimestamp ?? Math.max(-1, ...timestamps)), at);
  at = bytes.writeBigInt64BE(BigInt(producerId), at);
  at = bytes.writeInt16BE(batch.producerEpoch ?? -1, at);
  at = bytes.writeInt32BE(batch.baseSequence ?? -1, at);
  bytes.writeInt32BE(timestamps.length, at);
  bytes.writeUInt32BE((crc32c(bytes, crcAt + 4) ^ (batch.hasWrongCrc === true ? 1 : 0)) >>> 0, crcAt);
  return bytes;
}

/**
 * Every header field of each batch, and a digest of its uncompressed records. Clients ignore an incomplete
 * batch at the end, and so does this.
 */
export function describeBatches(bytes: Uint8Array): Record<string, number | string | boolean>[] {
  const batches = [];
  for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length;) {
    const header = readBatchHeader(bytes, at);
    if (at + header.sizeBytes > bytes.length) break;
    const body = bytes.subarray(at + BATCH_HEADER_BYTES, at + header.sizeBytes);
    const { compression } = header;
    const plain = compression === 'none' ? { bytes: body } : codecs[compression].decompress(body, 2 ** 24);
    batches.push({
      baseOffset: header.baseOffset,
      lastOffset: header.lastOffset,
      leaderEpoch: header.partitionLeaderEpoch,
      attributes: header.attributes,
      baseTimestamp: header.baseTimestamp,
      maxTimestamp: header.maxTimestamp,
      producerId: header.producerId,
      producerEpoch: header.producerEpoch,
      baseSequence: header.baseSequence,
      recordCount: header.recordCount,
      hasValidCrc: batchCrcIsValid(bytes, at),
      digest: 'bytes' in plain ? createHash('sha1').update(plain.bytes).digest('hex').slice(0, 8) : 'none',
    });
    at += header.sizeBytes;
  }
  return batches;
}
