// Removes records from a batch during log compaction (like Kafka's MemoryRecords.filterTo). The base offset,
// last offset delta, leader epoch, producer id, producer epoch, base sequence and the offsets of retained
// records do not change. The maximum timestamp, record count and CRC are recomputed. Compressed batches are
// compressed again with the same codec. The input is not modified. The first compaction that retains a
// tombstone gives the batch a delete horizon: attribute bit 6 is set, and the base timestamp holds the
// horizon (KIP-534).

import { NO_LIMIT } from '@tidemark/config';
import {
  decodeUtf8,
  failure,
  type Failure,
  type ProducerEpoch,
  type ProducerId,
  writeInt16,
  writeInt32,
  writeInt64,
} from '@tidemark/core';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  batchField,
  COMPRESSION_MASK,
  computeBatchCrc,
  DELETE_HORIZON_BIT,
  LOG_APPEND_TIME_BIT,
  readBatchHeader,
  rewriteProducerState,
  type BatchHeader,
} from './batch-header.ts';
import {
  compressionCode,
  compressionFromCode,
  type Codecs,
  type CompressionType,
} from './compression-type.ts';
import { RecordFrame } from './record-frame.ts';
import { byteView } from './record-header.ts';
import { decompressStored } from './stored-batch.ts';
import { varintBytes, varlongBytes, writeVarint, writeVarlong } from './varint.ts';

/** The current record. Valid only until the next one is visited. */
export interface CompactedRecord {
  /** The uncompressed records, which contain the key. */
  readonly bytes: Uint8Array;
  readonly offset: number;
  readonly keyAt: number;
  /** Length of the key in bytes, or -1 if the record has no key. */
  readonly keyLength: number;
  readonly isTombstone: boolean;
}

export interface CompactionRules {
  readonly codecs: Codecs | undefined;
  /** The decompressed records, if the caller has them. */
  readonly inflated?: Uint8Array | undefined;
  /** Called once for each record, in order. */
  readonly isKept: (record: CompactedRecord) => boolean;
  /**
   * Delete horizon for batches that do not have one, 0 to 2^53 - 1. With `NO_LIMIT` tombstones are retained
   * forever, and no horizon is set.
   */
  readonly deleteHorizonMs: number;
  /**
   * Sets the delete horizon even without a tombstone. For the marker of a transaction whose records are gone.
   */
  readonly isExpiring?: boolean | undefined;
  /** Replaces a delete horizon that the batch already has. */
  readonly renewsHorizon?: boolean | undefined;
}

export type CompactedBatch =
  | { readonly ok: true; readonly kept: 'all' | 'none' }
  /** The batch was rewritten, and `bytes` holds the result in a new buffer. */
  | { readonly ok: true; readonly kept: 'some'; readonly bytes: Uint8Array }
  | Failure;

export const batchHasDeleteHorizon = (header: BatchHeader): boolean =>
  (header.attributes & DELETE_HORIZON_BIT) !== 0;

/** Calls `visit` for every record of a complete batch. Returns a failure if the batch cannot be read. */
export function forEachRecord(
  batch: Uint8Array,
  rules: Pick<CompactionRules, 'codecs' | 'inflated'>,
  visit: (record: CompactedRecord) => void,
): Failure | undefined {
  return new Walk(batch, rules).run((record) => visit(record));
}

/** Applies the rules to a complete batch. */
export function compactBatch(batch: Uint8Array, rules: CompactionRules): CompactedBatch {
  const walk = new Walk(batch, rules);
  const kept: number[] = [];
  const seen = { count: 0, hasTombstone: false, largestDelta: -Infinity };
  const fault = walk.run((record, at, end) => {
    seen.count += 1;
    if (!rules.isKept(record)) return;
    kept.push(at, end);
    if (record.isTombstone) seen.hasTombstone = true;
    seen.largestDelta = Math.max(seen.largestDelta, walk.frame.timestampDelta);
  });
  if (fault !== undefined) return fault;
  const { header, records } = walk;
  const needsHorizon = seen.hasTombstone || rules.isExpiring === true;
  const keepsHorizon = batchHasDeleteHorizon(header) && rules.renewsHorizon !== true;
  const setsHorizon = needsHorizon && !keepsHorizon && rules.deleteHorizonMs !== NO_LIMIT;
  if (kept.length === 0) return { ok: true, kept: 'none' };
  if (kept.length === 2 * seen.count && !setsHorizon) return { ok: true, kept: 'all' };
  const baseTimestamp = setsHorizon ? rules.deleteHorizonMs : header.baseTimestamp;
  const shift = header.baseTimestamp - baseTimestamp;
  const plain = shift === 0 ? copied(records, kept) : shifted(records, kept, shift);
  const { compression } = header;
  const packed = compression === 'none' ? plain : rules.codecs![compression].compress(plain);
  const isLogAppendTime = (header.attributes & LOG_APPEND_TIME_BIT) !== 0;
  const bytes = withHeader(batch, packed, {
    attributes: header.attributes | (setsHorizon ? DELETE_HORIZON_BIT : 0),
    baseTimestamp,
    maxTimestamp: isLogAppendTime ? header.maxTimestamp : header.baseTimestamp + seen.largestDelta,
    recordCount: kept.length / 2,
  });
  return { ok: true, kept: 'some', bytes };
}

/**
 * A copy of a complete batch with only the records in these ranges, which are in ascending order. It skips
 * the others without decoding them, and keeps the maximum timestamp. Undefined if the batch is compressed,
 * has gaps or is malformed.
 */
export function sliceBatch(
  batch: Uint8Array,
  ranges: readonly { readonly firstOffset: number; readonly lastOffset: number }[],
): Uint8Array | undefined {
  const header = readBatchHeader(batch);
  const { baseOffset, recordCount, sizeBytes } = header;
  if (header.compression !== 'none' || recordCount !== header.lastOffsetDelta + 1) return undefined;
  const frame = new RecordFrame();
  let [at, offset] = [BATCH_HEADER_BYTES, baseOffset];
  const skipTo = (end: number): boolean => {
    for (; offset < Math.min(end, baseOffset + recordCount); offset++) {
      const length = frame.varint(batch, at, sizeBytes);
      at = frame.position + length;
      if (length < 0 || at > sizeBytes) return false;
    }
    return true;
  };
  const kept: number[] = [];
  let keptCount = 0;
  for (const { firstOffset, lastOffset } of ranges) {
    if (!skipTo(firstOffset)) return undefined;
    const [from, first] = [at, offset];
    if (!skipTo(lastOffset + 1)) return undefined;
    if (at > from) kept.push(from, at);
    keptCount += offset - first;
  }
  return withHeader(batch, copied(batch, kept), { ...header, recordCount: keptCount });
}

/** A copy of a complete batch without the headers whose keys are selected. Everything else stays as it is. */
export function withoutHeaders(
  batch: Uint8Array,
  rules: Pick<CompactionRules, 'codecs'>,
  isRemoved: (key: string) => boolean,
): Uint8Array | Failure {
  const walk = new Walk(batch, rules);
  const { frame, header } = walk;
  let plain: Uint8Array | undefined;
  let to = 0;
  const fault = walk.run(({ bytes }, at, end) => {
    // Removing headers never makes a record larger, so a buffer of the original size is enough.
    plain ??= new Uint8Array(bytes.length);
    const kept: Uint8Array[] = [];
    for (let next = frame.headersAt; next < end;) {
      const headerAt = next;
      const keyLength = frame.varint(bytes, next, end);
      const key = decodeUtf8(byteView(bytes, frame.position, keyLength));
      const valueLength = frame.varint(bytes, frame.position + keyLength, end);
      next = frame.position + Math.max(0, valueLength);
      if (!isRemoved(key)) kept.push(bytes.subarray(headerAt, next));
    }
    frame.varint(bytes, at, end);
    const fields = bytes.subarray(frame.position, frame.valueAt + Math.max(0, frame.valueLength));
    const bodyBytes = kept.reduce(
      (sum, { length }) => sum + length,
      fields.length + varintBytes(kept.length),
    );
    to = writeVarint(plain, to, bodyBytes);
    plain.set(fields, to);
    to = writeVarint(plain, to + fields.length, kept.length);
    for (const each of kept) {
      plain.set(each, to);
      to += each.length;
    }
  });
  if (fault !== undefined || plain === undefined) return fault ?? batch;
  const { compression } = header;
  const records = byteView(plain, 0, to);
  return withHeader(
    batch,
    compression === 'none' ? records : rules.codecs![compression].compress(records),
    header,
  );
}

/**
 * The batch without records. It preserves the producer's sequence number and the log end offset (like Kafka's
 * writeEmptyHeader).
 */
export function toEmptyBatch(batch: Uint8Array): Uint8Array {
  const { attributes, maxTimestamp } = readBatchHeader(batch);
  const kept = attributes & ~COMPRESSION_MASK & ~DELETE_HORIZON_BIT;
  return withHeader(batch, new Uint8Array(0), {
    attributes: kept,
    baseTimestamp: -1,
    maxTimestamp,
    recordCount: 0,
  });
}

/**
 * An ordinary batch with the same offsets, but without records and without a producer.
 */
export function toBlankBatch(batch: Uint8Array): Uint8Array {
  const fields = { attributes: 0, baseTimestamp: -1, maxTimestamp: -1, recordCount: 0 };
  const blank = withHeader(batch, new Uint8Array(0), fields);
  rewriteProducerState(blank, 0, -1 as ProducerId, -1 as ProducerEpoch, -1);
  return blank;
}

/** A gzip member without content (RFC 1952): a header, an empty final block, a CRC and a size. */
const EMPTY_GZIP = Uint8Array.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0);

/** Like `toBlankBatch`, but the empty list of records is compressed with gzip. */
export function toGzipBlankBatch(batch: Uint8Array): Uint8Array {
  const fields = { attributes: compressionCode('gzip'), baseTimestamp: -1, maxTimestamp: -1, recordCount: 0 };
  return withHeader(toBlankBatch(batch), EMPTY_GZIP, fields);
}

/**
 * A copy of a complete batch with decompressed records, for a `RecordCursor` that does not check CRCs: the
 * copy keeps the CRC of the original. Fails with CORRUPT_MESSAGE.
 */
export function inflateBatch(
  batch: Uint8Array,
  rules: Pick<CompactionRules, 'codecs' | 'inflated'>,
): { readonly ok: true; readonly bytes: Uint8Array } | Failure {
  const walk = new Walk(batch, rules);
  const fault = walk.inflate();
  if (fault !== undefined) return fault;
  const bytes = withRecords(batch, walk.records);
  writeInt16(bytes, batchField.attributes, walk.header.attributes & ~COMPRESSION_MASK);
  return { ok: true, bytes };
}

/** Returns a compressed copy of a complete, uncompressed batch. */
export function compressBatch(
  batch: Uint8Array,
  type: Exclude<CompressionType, 'none'>,
  codecs: Codecs,
): Uint8Array {
  const header = readBatchHeader(batch);
  const records = codecs[type].compress(batch.subarray(BATCH_HEADER_BYTES));
  return withHeader(batch, records, { ...header, attributes: header.attributes | compressionCode(type) });
}

function withRecords(batch: Uint8Array, records: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(BATCH_HEADER_BYTES + records.length);
  bytes.set(byteView(batch, 0, BATCH_HEADER_BYTES));
  bytes.set(records, BATCH_HEADER_BYTES);
  writeInt32(bytes, batchField.batchLength, bytes.length - BATCH_OVERHEAD_BYTES);
  return bytes;
}

function withHeader(
  batch: Uint8Array,
  records: Uint8Array,
  fields: Pick<BatchHeader, 'attributes' | 'baseTimestamp' | 'maxTimestamp' | 'recordCount'>,
): Uint8Array {
  const bytes = withRecords(batch, records);
  writeInt16(bytes, batchField.attributes, fields.attributes);
  writeInt64(bytes, batchField.baseTimestamp, fields.baseTimestamp);
  writeInt64(bytes, batchField.maxTimestamp, fields.maxTimestamp);
  writeInt32(bytes, batchField.recordCount, fields.recordCount);
  writeInt32(bytes, batchField.crc, computeBatchCrc(bytes, 0));
  return bytes;
}

function copied(records: Uint8Array, kept: readonly number[]): Uint8Array {
  let size = 0;
  for (let index = 0; index < kept.length; index += 2) size += kept[index + 1]! - kept[index]!;
  const bytes = new Uint8Array(size);
  let to = 0;
  for (let index = 0; index < kept.length; index += 2) {
    const length = kept[index + 1]! - kept[index]!;
    bytes.set(byteView(records, kept[index]!, length), to);
    to += length;
  }
  return bytes;
}

/**
 * Copies the records with timestamps relative to another base. The fields after the timestamp do not change.
 */
function shifted(records: Uint8Array, kept: readonly number[], shift: number): Uint8Array {
  const frame = new RecordFrame();
  // The length and timestamp of a record take at most 5 and 10 bytes.
  let size = 0;
  for (let index = 0; index < kept.length; index += 2) size += kept[index + 1]! - kept[index]! + 15;
  const bytes = new Uint8Array(size);
  let to = 0;
  for (let index = 0; index < kept.length; index += 2) {
    const [at, end] = [kept[index]!, kept[index + 1]!];
    frame.read(records, at, end);
    // In a batch with LogAppendTime, the client's timestamps are ignored and can have any size.
    const delta = Number.isSafeInteger(frame.timestampDelta + shift) ? frame.timestampDelta + shift : 0;
    frame.varint(records, at, end);
    const attributesAt = frame.position;
    let restAt = attributesAt + 1;
    while (records[restAt]! >= 0x80) restAt++;
    restAt += 1;
    const rest = end - restAt;
    const body = 1 + varlongBytes(delta) + rest;
    to = writeVarint(bytes, to, body);
    bytes[to++] = records[attributesAt]!;
    to = writeVarlong(bytes, to, delta);
    bytes.set(byteView(records, restAt, rest), to);
    to += rest;
  }
  return byteView(bytes, 0, to);
}

class Walk {
  readonly header: BatchHeader;
  readonly frame = new RecordFrame();
  records: Uint8Array;
  readonly #rules: Pick<CompactionRules, 'codecs' | 'inflated'>;

  constructor(batch: Uint8Array, rules: Pick<CompactionRules, 'codecs' | 'inflated'>) {
    this.header = readBatchHeader(batch);
    this.#rules = rules;
    this.records = byteView(batch, BATCH_HEADER_BYTES, this.header.sizeBytes - BATCH_HEADER_BYTES);
  }

  inflate(): Failure | undefined {
    const { header } = this;
    const compression = compressionFromCode(header.attributes & COMPRESSION_MASK);
    if (compression === undefined) return this.#reject('its compression is unknown');
    const given = this.#rules.inflated;
    if (given !== undefined) {
      this.records = byteView(given, 0, given.length);
    } else if (compression !== 'none' && header.recordCount > 0) {
      const codec = this.#rules.codecs?.[compression];
      if (codec === undefined) return this.#reject(`there is no codec for ${compression}`);
      const inflated = decompressStored(codec, this.records);
      if (!inflated.ok) return this.#reject(inflated.message);
      this.records = byteView(inflated.bytes, 0, inflated.bytes.length);
    }
    return undefined;
  }

  run(visit: (record: CompactedRecord, at: number, end: number) => void): Failure | undefined {
    const fault = this.inflate();
    if (fault !== undefined) return fault;
    const { header, frame, records } = this;
    const record = { bytes: records, offset: 0, keyAt: 0, keyLength: -1, isTombstone: false };
    let at = 0;
    for (let left = header.recordCount; left > 0; left--) {
      const end = frame.read(records, at, records.length);
      if (end < 0) return this.#reject(frame.fault);
      record.offset = header.baseOffset + frame.offsetDelta;
      record.keyAt = frame.keyAt;
      record.keyLength = frame.keyLength;
      record.isTombstone = frame.valueLength < 0;
      visit(record, at, end);
      at = end;
    }
    return at === records.length
      ? undefined
      : this.#reject(`${records.length - at} bytes follow its records`);
  }

  #reject(fault: string): Failure {
    const { baseOffset } = this.header;
    return failure('CORRUPT_MESSAGE', `The batch at offset ${baseOffset} cannot be compacted: ${fault}.`);
  }
}
