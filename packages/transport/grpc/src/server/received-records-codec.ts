// Writes the `records` of ReadRecords and ConsumeRecords straight from a cursor over a batch.

import type { MethodDefinition } from '@grpc/grpc-js';
import { releaseBytes, type BufferPool } from '@tidemark/core';
import {
  HeaderField,
  ReadRecordsResponseField,
  ReceivedRecordField,
  ReceivedRecordsField,
} from '../generated/wire-numbers.ts';
import { FRAME_PREFIX_BYTES, FramedMessage } from '../message-frame.ts';
import {
  MessageWriter,
  varintBytes,
  WIRE_BYTES,
  WIRE_VARINT,
  writeRange,
  writeVarint,
} from '../protobuf-wire.ts';

/** The part of a `RecordCursor` that is sent. */
interface RecordSource {
  readonly offset: number;
  readonly timestampMs: number;
  readonly keyLength: number;
  readonly valueLength: number;
  /** The key and the value are in these bytes, at `keyAt` and `valueAt`. */
  readonly source: Uint8Array;
  readonly keyAt: number;
  readonly valueAt: number;
}

/** A delivery ID, which is in the first `length` bytes. */
export interface IdBytes {
  readonly bytes: Uint8Array;
  readonly length: number;
}

/** What follows the records: a delivery ID in ConsumeRecords, and a resume token in ReadRecords. */
export interface Trailer {
  readonly deliveryId?: Uint8Array | undefined;
  readonly resumeToken?: Uint8Array;
}

/** The fields `used_attempts` and `suspect` of a record. */
export interface RecordAttempts {
  readonly usedAttempts: number;
  readonly isSuspect: boolean;
}

/** An upper bound for the size of these fields, which `receivedRecordBytes` leaves out. */
export const ATTEMPTS_BYTES = 8;

type Headers = readonly { readonly key: string; readonly value: Uint8Array | null }[];

/**
 * A response that is already serialized. If `encoded` is set, those bytes are sent and all other fields are
 * ignored.
 */
export interface EncodedResponse {
  readonly encoded?: FramedMessage;
}

/** The response of ConsumeRecords has the same number for this field. */
const RECORDS_FIELD = ReadRecordsResponseField.records;
/**
 * Upper bounds for the encoding overhead of a record and of a header: numeric fields, the delivery ID, and
 * all protobuf tags and lengths.
 */
const RECORD_OVERHEAD_BYTES = 109;
const HEADER_OVERHEAD_BYTES = 18;

/** Returns an upper bound for the size of a message with only this record. */
export function receivedRecordBytes(topic: string, record: RecordSource, headers: Headers): number {
  let bytes = RECORD_OVERHEAD_BYTES + topic.length + record.keyLength + record.valueLength;
  for (const { key, value } of headers)
    bytes += HEADER_OVERHEAD_BYTES + Buffer.byteLength(key) + (value?.length ?? 0);
  return bytes;
}

/** The frame's prefix, and the tag and the length of `records`, are written last, into this room. */
const HEADROOM_BYTES = FRAME_PREFIX_BYTES + 6;
/** The last record and the trailer usually exceed the target size of a message by less than this. */
const SLACK_BYTES = 16 * 1024;

/** Writes one response into the frame in which it is sent. The caller must call `finish` or `discard`. */
export class ReceivedRecordsWriter {
  readonly #buffers: BufferPool;
  #bytes: Uint8Array;
  #at = HEADROOM_BYTES;
  /** The encoded fields `topic` and `partition`. */
  #location = new Uint8Array(0);
  #count = 0;
  #contentBytes = 0;

  /** The message can grow beyond `targetBytes`, at the cost of a copy. */
  constructor(buffers: BufferPool, targetBytes: number) {
    this.#buffers = buffers;
    this.#bytes = buffers.acquire(targetBytes + SLACK_BYTES);
  }

  get count(): number {
    return this.#count;
  }

  /** The size of the records so far. */
  get sizeBytes(): number {
    return this.#at - HEADROOM_BYTES;
  }

  /** The size of the keys, values and headers. */
  get contentBytes(): number {
    return this.#contentBytes;
  }

  /** Sets the partition of the following records. */
  usePartition({ topic, partition }: { readonly topic: string; readonly partition: number }): void {
    const writer = new MessageWriter();
    writer.string(ReceivedRecordField.topic, topic);
    writer.int(ReceivedRecordField.partition, partition);
    writer.finish().copy((this.#location = new Uint8Array(writer.sizeBytes)));
  }

  /** Copies the record, so its batch is not needed afterwards. */
  add(id: IdBytes, record: RecordSource, headers: Headers, attempts?: RecordAttempts): void {
    const { source, keyLength, valueLength } = record;
    let restBytes = fieldBytes(keyLength) + fieldBytes(valueLength);
    for (const header of headers) restBytes += fieldBytes(headerBytes(header));
    this.#begin(id, record, restBytes + attemptsBytes(attempts));
    if (keyLength >= 0) this.#writeContent(ReceivedRecordField.key, source, record.keyAt, keyLength);
    if (valueLength >= 0) this.#writeContent(ReceivedRecordField.value, source, record.valueAt, valueLength);
    for (const header of headers) {
      const key = Buffer.from(header.key);
      this.#at = writeLength(this.#bytes, this.#at, ReceivedRecordField.headers, headerBytes(header));
      this.#writeContent(HeaderField.key, key, 0, key.length);
      if (header.value !== null) this.#writeContent(HeaderField.value, header.value, 0, header.value.length);
    }
    if (attempts !== undefined) this.#writeAttempts(attempts);
  }

  /** Adds a record without its key, value and headers. */
  addOmitted(id: IdBytes, record: RecordSource, omittedBytes: number, attempts?: RecordAttempts): void {
    this.#begin(id, record, 1 + varintBytes(omittedBytes) + attemptsBytes(attempts));
    this.#at = writeInt(this.#bytes, this.#at, ReceivedRecordField.omittedBytes, omittedBytes);
    if (attempts !== undefined) this.#writeAttempts(attempts);
  }

  /** The caller must release the result's `frame`. */
  finish({ deliveryId, resumeToken }: Trailer): FramedMessage {
    if (deliveryId !== undefined) this.#writeTrailer(ReceivedRecordsField.deliveryId, deliveryId);
    const { sizeBytes } = this;
    if (resumeToken !== undefined) this.#writeTrailer(ReadRecordsResponseField.resumeToken, resumeToken);
    const start = HEADROOM_BYTES - 1 - varintBytes(sizeBytes);
    writeLength(this.#bytes, start, RECORDS_FIELD, sizeBytes);
    // A small message must not occupy a large buffer while it waits for its client.
    if (2 * this.#at < this.#bytes.buffer.byteLength) this.#moveTo(this.#at);
    return new FramedMessage(this.#bytes.subarray(start - FRAME_PREFIX_BYTES, this.#at));
  }

  discard(): void {
    releaseBytes(this.#bytes);
  }

  /** Writes a record up to its timestamp, and makes room for the `restBytes` that follow. */
  #begin(id: IdBytes, { offset, timestampMs }: RecordSource, restBytes: number): void {
    const location = this.#location;
    const idBytes = id.length === 0 ? 0 : fieldBytes(id.length);
    const length = idBytes + location.length + 2 + varintBytes(offset) + varintBytes(timestampMs) + restBytes;
    const bytes = this.#reserve(fieldBytes(length));
    let at = writeLength(bytes, this.#at, ReceivedRecordsField.records, length);
    if (id.length > 0) {
      at = writeLength(bytes, at, ReceivedRecordField.deliveryId, id.length);
      at = writeRange(bytes, at, id.bytes, 0, id.length);
    }
    at = writeRange(bytes, at, location, 0, location.length);
    at = writeInt(bytes, at, ReceivedRecordField.offset, offset);
    this.#at = writeInt(bytes, at, ReceivedRecordField.timestampMs, timestampMs);
    this.#count += 1;
  }

  #writeContent(field: number, source: Uint8Array, from: number, length: number): void {
    const bytes = this.#bytes;
    this.#at = writeRange(bytes, writeLength(bytes, this.#at, field, length), source, from, length);
    this.#contentBytes += length;
  }

  #writeAttempts({ usedAttempts, isSuspect }: RecordAttempts): void {
    const bytes = this.#bytes;
    const at = writeInt(bytes, this.#at, ReceivedRecordField.usedAttempts, usedAttempts);
    this.#at = writeInt(bytes, at, ReceivedRecordField.suspect, Number(isSuspect));
  }

  #writeTrailer(field: number, value: Uint8Array): void {
    const bytes = this.#reserve(fieldBytes(value.length));
    this.#at = writeRange(bytes, writeLength(bytes, this.#at, field, value.length), value, 0, value.length);
  }

  #reserve(moreBytes: number): Uint8Array {
    const neededBytes = this.#at + moreBytes;
    if (neededBytes > this.#bytes.length) this.#moveTo(neededBytes + Math.max(SLACK_BYTES, this.#at >>> 2));
    return this.#bytes;
  }

  #moveTo(capacityBytes: number): void {
    const bytes = this.#buffers.acquire(capacityBytes);
    writeRange(bytes, 0, this.#bytes, 0, this.#at);
    releaseBytes(this.#bytes);
    this.#bytes = bytes;
  }
}

// These functions take field numbers below 16, whose tags have one byte. They return the next position.

function writeInt(target: Uint8Array, at: number, field: number, value: number): number {
  target[at] = field * 8 + WIRE_VARINT;
  return writeVarint(target, at + 1, value);
}

function writeLength(target: Uint8Array, at: number, field: number, length: number): number {
  target[at] = field * 8 + WIRE_BYTES;
  return writeVarint(target, at + 1, length);
}

const attemptsBytes = (attempts: RecordAttempts | undefined): number =>
  attempts === undefined ? 0 : 3 + varintBytes(attempts.usedAttempts);

const headerBytes = ({ key, value }: Headers[number]): number =>
  fieldBytes(Buffer.byteLength(key)) + fieldBytes(value?.length ?? -1);

/** The size of a `bytes` field with a number below 16. A negative length stands for an absent field. */
const fieldBytes = (length: number): number => (length < 0 ? 0 : 1 + varintBytes(length) + length);

/** Lets the handler of a method send an `EncodedResponse`. */
export function withEncodedResponses(definition: object): MethodDefinition<unknown, unknown> {
  const method = definition as MethodDefinition<unknown, unknown>;
  const responseSerialize = (response: unknown): Buffer =>
    ((response as EncodedResponse).encoded as Buffer | undefined) ?? method.responseSerialize(response);
  return { ...method, responseSerialize };
}
