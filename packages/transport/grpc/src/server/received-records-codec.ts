// Writes the `records` of ReadRecords and ConsumeRecords straight from a cursor over a batch.

import type { MethodDefinition } from '@grpc/grpc-js';
import { MessageWriter, varintBytes, type GatheredMessage } from '../protobuf-wire.ts';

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

type Headers = readonly { readonly key: string; readonly value: Uint8Array | null }[];

/**
 * A response that is already serialized. If `encoded` is set, those bytes are sent and all other fields are
 * ignored.
 */
export interface EncodedResponse {
  readonly encoded?: GatheredMessage;
}

/** Field number of `records` in the responses of both ReadRecords and ConsumeRecords. */
const RECORDS_FIELD = 2;
const RESUME_TOKEN_FIELD = 7;
/** Field number of `ReceivedRecords.delivery_id`. */
const DELIVERY_ID_FIELD = 2;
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

export class ReceivedRecordsWriter {
  readonly #writer = new MessageWriter();
  /** The encoded fields `topic` and `partition`. */
  #location: Uint8Array = new Uint8Array(0);
  #count = 0;
  #contentBytes = 0;

  constructor() {
    this.#writer.begin(RECORDS_FIELD);
  }

  get count(): number {
    return this.#count;
  }

  get sizeBytes(): number {
    return this.#writer.sizeBytes;
  }

  /** The size of the keys, values and headers. */
  get contentBytes(): number {
    return this.#contentBytes;
  }

  /** Sets the partition of the following records. */
  usePartition({ topic, partition }: { readonly topic: string; readonly partition: number }): void {
    const writer = new MessageWriter();
    writer.string(2, topic);
    writer.int(3, partition);
    this.#location = writer.finish().toBuffer();
  }

  add(id: IdBytes, record: RecordSource, headers: Headers): void {
    const writer = this.#writer;
    const { keyLength, valueLength } = record;
    // Most records have no headers. Their length is known in advance, which saves moving their fields.
    if (headers.length > 0) writer.begin(1);
    else
      writer.presentLength(
        1,
        this.#positionBytes(id, record) + fieldBytes(keyLength) + fieldBytes(valueLength),
      );
    this.#writePosition(id, record);
    if (keyLength >= 0) writer.compactRange(6, record.source, record.keyAt, keyLength);
    if (valueLength >= 0) writer.compactRange(7, record.source, record.valueAt, valueLength);
    this.#contentBytes += Math.max(0, keyLength) + Math.max(0, valueLength);
    if (headers.length === 0) return;
    for (const { key, value } of headers) {
      this.#contentBytes += key.length + (value?.length ?? 0);
      writer.begin(8);
      writer.string(1, key);
      if (value !== null) writer.compactBytes(2, value);
      writer.end();
    }
    writer.end();
  }

  /** Adds a record without its key, value and headers. */
  addOmitted(id: IdBytes, record: RecordSource, omittedBytes: number): void {
    this.#writer.begin(1);
    this.#writePosition(id, record);
    this.#writer.int(9, omittedBytes);
    this.#writer.end();
  }

  finish({ deliveryId, resumeToken }: Trailer): GatheredMessage {
    if (deliveryId !== undefined) this.#writer.compactBytes(DELIVERY_ID_FIELD, deliveryId);
    this.#writer.end();
    if (resumeToken !== undefined) this.#writer.compactBytes(RESUME_TOKEN_FIELD, resumeToken);
    return this.#writer.finish();
  }

  #positionBytes(id: IdBytes, { offset, timestampMs }: RecordSource): number {
    const idBytes = id.length === 0 ? 0 : fieldBytes(id.length);
    return idBytes + this.#location.length + 2 + varintBytes(offset) + varintBytes(timestampMs);
  }

  #writePosition(id: IdBytes, record: RecordSource): void {
    const writer = this.#writer;
    this.#count += 1;
    if (id.length > 0) writer.compactRange(1, id.bytes, 0, id.length);
    writer.encoded(this.#location, 0, this.#location.length);
    writer.presentInt(4, record.offset);
    writer.presentInt(5, record.timestampMs);
  }
}

/** The size of a `bytes` field with a number below 16. A negative length stands for an absent field. */
const fieldBytes = (length: number): number => (length < 0 ? 0 : 1 + varintBytes(length) + length);

/** Lets the handler of a method send an `EncodedResponse`. */
export function withEncodedResponses(definition: object): MethodDefinition<unknown, unknown> {
  const method = definition as MethodDefinition<unknown, unknown>;
  const responseSerialize = (response: unknown): Buffer =>
    ((response as EncodedResponse).encoded as Buffer | undefined) ?? method.responseSerialize(response);
  return { ...method, responseSerialize };
}
