// Iterates over the records of fetched batches without allocating an object per record: `next` advances, and
// getters return the fields. It returns only complete records in offset order. On the first error it stops
// and sets `failure`. It never throws on invalid bytes, and never decompresses a batch beyond the limit.
// `key()`, `value()` and header values are views. They are valid as long as the bytes passed to `load`. For a
// compressed batch they keep its uncompressed records in memory.

import {
  failure,
  type ErrorName,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type TimestampMs,
} from '@tidemark/core';
import type { AbortedFilter } from './aborted-filter.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  batchAttributes,
  batchBaseOffset,
  batchBaseTimestamp,
  batchCrcIsValid,
  batchField,
  batchLastOffsetDelta,
  batchLeaderEpoch,
  batchMagic,
  batchMaxTimestamp,
  batchRecordCount,
  batchSizeBytes,
  COMPRESSION_MASK,
  CONTROL_BIT,
  LOG_APPEND_TIME_BIT,
  readBatchHeader,
  type BatchHeader,
} from './batch-header.ts';
import { compressionFromCode, type Codecs } from './compression-type.ts';
import { RecordFrame } from './record-frame.ts';
import {
  readHeaders,
  byteView,
  visitHeaders,
  type HeaderVisitor,
  type RecordHeader,
} from './record-header.ts';
import { decompressStored } from './stored-batch.ts';

const NO_BYTES = new Uint8Array(0);

export interface RecordCursorOptions {
  readonly codecs: Codecs;
  /**
   * Limit per compressed batch in bytes, for input that no broker has accepted. Larger batches set `failure`
   * to MESSAGE_TOO_LARGE.
   */
  readonly maxInflatedBytes?: number | undefined;
  /** Kafka's `check.crcs`. Default: true. */
  readonly checkCrcs?: boolean | undefined;
  /** Whether to return the records of control batches (transaction markers). Default: false. */
  readonly showControlRecords?: boolean | undefined;
}

export class RecordCursor {
  readonly #codecs: Codecs;
  readonly #maxInflatedBytes: number | undefined;
  readonly #checkCrcs: boolean;
  readonly #showControlRecords: boolean;
  readonly #frame = new RecordFrame();

  #source: Uint8Array = NO_BYTES;
  #sourceAt = 0;
  #fromOffset = 0;
  #filter: AbortedFilter | undefined;
  #failure: Failure | undefined;
  #nextOffset = -1;

  // The current batch: its header is in #source at #batchAt, and its remaining records are in #records from
  // #at to #end.
  #batchAt = -1;
  #records: Uint8Array = this.#source;
  #at = 0;
  #end = 0;
  #left = 0;
  #baseOffset = 0;
  #lastOffsetDelta = 0;
  #baseTimestamp = 0;
  #appendTimestamp = -1;
  #offsetDelta = -1;

  constructor(options: RecordCursorOptions) {
    this.#codecs = options.codecs;
    this.#maxInflatedBytes = options.maxInflatedBytes;
    this.#checkCrcs = options.checkCrcs ?? true;
    this.#showControlRecords = options.showControlRecords ?? false;
  }

  /**
   * Starts to read `bytes`, which must begin with a batch. Skips records below `fromOffset` and those of
   * aborted transactions in `filter`.
   */
  load(bytes: Uint8Array, fromOffset: Offset | number = 0, filter?: AbortedFilter): void {
    // Use a plain Uint8Array for subclasses such as Buffer, too, which keeps the hot loops monomorphic.
    this.#source = byteView(bytes, 0, bytes.length);
    this.#sourceAt = 0;
    this.#fromOffset = fromOffset;
    this.#filter = filter;
    this.#failure = undefined;
    this.#nextOffset = -1;
    this.#batchAt = -1;
    this.#left = 0;
    this.#offsetDelta = -1;
  }

  /** Advances to the next record. Returns false at the end and on an error, which `failure` describes. */
  next(): boolean {
    for (;;) {
      while (this.#left > 0) {
        if (!this.#readRecord()) return false;
        if (this.#baseOffset + this.#offsetDelta >= this.#fromOffset) return true;
      }
      if (!this.#enterBatch()) return false;
    }
  }

  /** Why `next` returned false. Undefined at the regular end. */
  get failure(): Failure | undefined {
    return this.#failure;
  }

  /**
   * Size of the incomplete batch at the end, because a fetch may cut off the last batch. Only meaningful
   * after a regular end.
   */
  get trailingBytes(): number {
    return this.#source.length - this.#sourceAt;
  }

  /**
   * The offset at which to continue reading: after the current record, or after the whole batch if the record
   * was its last. This also skips offsets whose records were compacted. -1 before the first read.
   */
  get nextOffset(): Offset {
    return this.#nextOffset as Offset;
  }

  /** The size of the buffer with the records of the current batch, after decompression. */
  get recordsBytes(): number {
    return this.#records.length;
  }

  get offset(): Offset {
    return (this.#baseOffset + this.#offsetDelta) as Offset;
  }

  /**
   * Timestamp of the current record, or -1 if it has none. In a LogAppendTime batch, this is the broker's
   * timestamp.
   */
  get timestampMs(): TimestampMs {
    return this.#appendTimestamp >= 0
      ? this.#appendTimestamp
      : this.#baseTimestamp + this.#frame.timestampDelta;
  }

  get leaderEpoch(): LeaderEpoch {
    return batchLeaderEpoch(this.#source, this.#batchAt);
  }

  get isControl(): boolean {
    return (batchAttributes(this.#source, this.#batchAt) & CONTROL_BIT) !== 0;
  }

  /** Length of the current record's key in bytes, or -1 for a null key. */
  get keyLength(): number {
    return this.#frame.keyLength;
  }

  /** Length of the current record's value in bytes, or -1 for a null value. */
  get valueLength(): number {
    return this.#frame.valueLength;
  }

  get headerCount(): number {
    return this.#frame.headerCount;
  }

  /** The bytes in which the current record's key and value begin at `keyAt` and `valueAt`. */
  get source(): Uint8Array {
    return this.#records;
  }

  get keyAt(): number {
    return this.#frame.keyAt;
  }

  get valueAt(): number {
    return this.#frame.valueAt;
  }

  key(): Uint8Array | null {
    const { keyAt, keyLength } = this.#frame;
    return keyLength < 0 ? null : byteView(this.#records, keyAt, keyLength);
  }

  value(): Uint8Array | null {
    const { valueAt, valueLength } = this.#frame;
    return valueLength < 0 ? null : byteView(this.#records, valueAt, valueLength);
  }

  headers(): RecordHeader[] {
    return this.#frame.headerCount === 0 ? [] : readHeaders(this.#records, this.#frame);
  }

  /**
   * Like `headers()`, but without allocating: calls `visit` with `target` and the position of each header.
   */
  visitHeaders<T>(target: T, visit: HeaderVisitor<T>): void {
    visitHeaders(this.#records, this.#frame, target, visit);
  }

  /** The header of the current batch. */
  batch(): BatchHeader {
    return readBatchHeader(this.#source, this.#batchAt);
  }

  #readRecord(): boolean {
    const next = this.#frame.read(this.#records, this.#at, this.#end);
    if (next < 0) {
      return this.#stop('CORRUPT_MESSAGE', `a record after delta ${this.#offsetDelta}: ${this.#frame.fault}`);
    }
    const delta = this.#frame.offsetDelta;
    if (delta <= this.#offsetDelta || delta > this.#lastOffsetDelta) {
      const range = `above ${this.#offsetDelta} and up to ${this.#lastOffsetDelta}`;
      return this.#stop('CORRUPT_MESSAGE', `a record has offset delta ${delta}, but it must be ${range}`);
    }
    this.#offsetDelta = delta;
    this.#at = next;
    this.#left -= 1;
    if (this.#left > 0) {
      this.#nextOffset = this.#baseOffset + delta + 1;
      return true;
    }
    if (next !== this.#end) {
      return this.#stop('CORRUPT_MESSAGE', `${this.#end - next} bytes follow the last record`);
    }
    this.#nextOffset = this.#baseOffset + this.#lastOffsetDelta + 1;
    return true;
  }

  /** Advances to the next batch with visible records. Returns false at the end or on an error. */
  #enterBatch(): boolean {
    if (this.#failure !== undefined) return false;
    const source = this.#source;
    for (;;) {
      const at = this.#sourceAt;
      const remaining = source.length - at;
      if (remaining < BATCH_HEADER_BYTES) return false;
      const size = batchSizeBytes(source, at);
      this.#batchAt = at;
      if (size < BATCH_HEADER_BYTES) return this.#stop('CORRUPT_MESSAGE', `its length is ${size} bytes`);
      if (batchMagic(source, at) !== BATCH_MAGIC) {
        return this.#stop('CORRUPT_MESSAGE', `its magic is ${batchMagic(source, at)}, not 2`);
      }
      if (size > remaining) return false;
      this.#baseOffset = batchBaseOffset(source, at);
      this.#lastOffsetDelta = batchLastOffsetDelta(source, at);
      const lastOffset = this.#baseOffset + this.#lastOffsetDelta;
      if (this.#baseOffset < 0 || this.#lastOffsetDelta < 0 || !Number.isSafeInteger(lastOffset)) {
        return this.#stop('CORRUPT_MESSAGE', 'its offsets are out of range');
      }
      if (this.#checkCrcs && !batchCrcIsValid(source, at)) {
        return this.#stop('CORRUPT_MESSAGE', 'its CRC does not match its bytes');
      }
      const attributes = batchAttributes(source, at);
      const isAborted = this.#filter?.isAborted(source, at) === true;
      const isHidden = isAborted || ((attributes & CONTROL_BIT) !== 0 && !this.#showControlRecords);
      if (isHidden || lastOffset < this.#fromOffset || batchRecordCount(source, at) === 0) {
        this.#sourceAt = at + size;
        this.#nextOffset = Math.max(this.#nextOffset, lastOffset + 1);
        continue;
      }
      return this.#openBatch(at, size, attributes);
    }
  }

  #openBatch(at: number, size: number, attributes: number): boolean {
    const source = this.#source;
    const compression = compressionFromCode(attributes & COMPRESSION_MASK);
    if (compression === undefined) {
      const code = attributes & COMPRESSION_MASK;
      return this.#stop('UNSUPPORTED_COMPRESSION_TYPE', `its compression has code ${code}, which is unknown`);
    }
    if (compression === 'none') {
      this.#records = source;
      this.#at = at + BATCH_HEADER_BYTES;
      this.#end = at + size;
    } else {
      const packed = byteView(source, at + BATCH_HEADER_BYTES, size - BATCH_HEADER_BYTES);
      const [codec, maxBytes] = [this.#codecs[compression], this.#maxInflatedBytes];
      const inflated =
        maxBytes === undefined ? decompressStored(codec, packed) : codec.decompress(packed, maxBytes);
      if (!inflated.ok) return this.#stop(inflated.error, inflated.message);
      this.#records = byteView(inflated.bytes, 0, inflated.bytes.length);
      this.#at = 0;
      this.#end = inflated.bytes.length;
    }
    this.#left = batchRecordCount(source, at);
    if (this.#left < 0)
      return this.#stop('CORRUPT_MESSAGE', `it has an invalid record count of ${this.#left}`);
    this.#baseTimestamp = batchBaseTimestamp(source, at);
    this.#appendTimestamp = (attributes & LOG_APPEND_TIME_BIT) === 0 ? -1 : batchMaxTimestamp(source, at);
    this.#offsetDelta = -1;
    this.#sourceAt = at + size;
    return true;
  }

  #stop(error: ErrorName, fault: string): false {
    this.#left = 0;
    const where = `The batch at byte ${this.#batchAt + batchField.baseOffset} (base offset ${batchBaseOffset(this.#source, this.#batchAt)})`;
    this.#failure = failure(error, `${where} cannot be read: ${fault}.`);
    return false;
  }
}
