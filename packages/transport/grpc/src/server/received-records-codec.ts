// Writes the `records` of ReadRecords and ConsumeRecords straight from a cursor over a batch.

import type { MethodDefinition } from '@grpc/grpc-js';
import { MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';

/** The part of a `RecordCursor` that is sent. */
interface RecordSource {
  readonly offset: number;
  readonly timestampMs: number;
  readonly keyLength: number;
  readonly valueLength: number;
  key(): Uint8Array | null;
  value(): Uint8Array | null;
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
  #topic: Uint8Array | undefined;
  #partition = 0;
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
    this.#topic = Buffer.from(topic);
    this.#partition = partition;
  }

  add(deliveryId: Uint8Array, record: RecordSource, headers: Headers): void {
    const writer = this.#begin(deliveryId, record);
    if (record.keyLength >= 0) writer.compactBytes(6, record.key()!);
    if (record.valueLength >= 0) writer.compactBytes(7, record.value()!);
    this.#contentBytes += Math.max(0, record.keyLength) + Math.max(0, record.valueLength);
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
  addOmitted(deliveryId: Uint8Array, record: RecordSource, omittedBytes: number): void {
    const writer = this.#begin(deliveryId, record);
    writer.int(9, omittedBytes);
    writer.end();
  }

  /** Only ReadRecords has a `resumeToken`. */
  finish(resumeToken: Uint8Array | undefined): GatheredMessage {
    this.#writer.end();
    if (resumeToken !== undefined) this.#writer.compactBytes(RESUME_TOKEN_FIELD, resumeToken);
    return this.#writer.finish();
  }

  #begin(deliveryId: Uint8Array, record: RecordSource): MessageWriter {
    const writer = this.#writer;
    this.#count += 1;
    writer.begin(1);
    if (deliveryId.length > 0) writer.compactBytes(1, deliveryId);
    writer.compactBytes(2, this.#topic!);
    writer.int(3, this.#partition);
    writer.int(4, record.offset);
    writer.int(5, record.timestampMs);
    return writer;
  }
}

/** Lets the handler of a method send an `EncodedResponse`. */
export function withEncodedResponses(definition: object): MethodDefinition<unknown, unknown> {
  const method = definition as MethodDefinition<unknown, unknown>;
  const responseSerialize = (response: unknown): Buffer =>
    ((response as EncodedResponse).encoded as Buffer | undefined) ?? method.responseSerialize(response);
  return { ...method, responseSerialize };
}
