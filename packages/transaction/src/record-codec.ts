// Encodes records of `__transaction_state` as in Kafka: TransactionLogKey v0 and TransactionLogValue v0-v1. Returns UNSUPPORTED_VERSION for
// other versions, and CORRUPT_MESSAGE for malformed records.

import { KafkaReader, KafkaWriter, MalformedRecord } from '@tidemark/codec';
import {
  failure,
  type DecodedRecord,
  type EncodedRecord,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import type { TransactionPartitions } from './transaction-partitions.ts';
import {
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  transactionStates,
  type Transaction,
  type TransactionalId,
} from './transaction.ts';

export interface TransactionRecord {
  readonly transactionalId: TransactionalId;
  /** Undefined for a tombstone. */
  readonly value: Transaction | undefined;
}

const KEY_VERSION = 0;
const VALUE_VERSION = 1;
const MAX_INT32 = 2 ** 31 - 1;

const tags = {
  previousProducerId: 0,
  nextProducerId: 1,
  clientVersion: 2,
  /** Not in Kafka, which ignores it and does not recognize a repeated InitProducerId after a change of coordinator. */
  lastProducerEpoch: 10_000,
  /** `transaction.timeout.ms` of a prepared transaction. Other readers see an ongoing transaction with the maximum timeout (KIP-939). */
  preparedTimeoutMs: 10_001,
} as const;

export function encodeTransactionRecord({ transactionalId, value }: TransactionRecord): EncodedRecord {
  const key = new KafkaWriter();
  key.int16(KEY_VERSION);
  key.string(transactionalId);
  return { key: key.finish(), value: value === undefined ? null : encodeValue(value) };
}

function encodeValue(value: Transaction): Uint8Array {
  const writer = new KafkaWriter();
  writer.int16(VALUE_VERSION);
  writer.int64(value.producerId);
  writer.int16(value.producerEpoch);
  writer.int32(value.state === 'Prepared' ? MAX_INT32 : value.timeoutMs);
  writer.int8(transactionStates.indexOf(value.state === 'Prepared' ? 'Ongoing' : value.state));
  writer.compactArray([...value.partitions], ([topic, indexes]) => {
    writer.compactString(topic);
    writer.compactArray([...indexes], (index) => writer.int32(index));
    writer.taggedFields([]);
  });
  writer.int64(value.updateTimestampMs);
  writer.int64(value.startTimestampMs);
  writer.taggedFields(tagged(value));
  return writer.finish();
}

function tagged(value: Transaction): readonly (readonly [number, Uint8Array])[] {
  const { previousProducerId, nextProducerId, clientVersion, lastProducerEpoch, timeoutMs } = value;
  const fields: (readonly [number, Uint8Array])[] = [];
  const put = (tag: number, write: (writer: KafkaWriter) => void): void => {
    const writer = new KafkaWriter();
    write(writer);
    fields.push([tag, writer.finish()]);
  };
  if (previousProducerId >= 0) put(tags.previousProducerId, (writer) => writer.int64(previousProducerId));
  if (nextProducerId >= 0) put(tags.nextProducerId, (writer) => writer.int64(nextProducerId));
  if (clientVersion > 0) put(tags.clientVersion, (writer) => writer.int16(clientVersion));
  if (lastProducerEpoch >= 0) put(tags.lastProducerEpoch, (writer) => writer.int16(lastProducerEpoch));
  if (value.state === 'Prepared') put(tags.preparedTimeoutMs, (writer) => writer.int32(timeoutMs));
  return fields;
}

/** Keeps no reference to the bytes. */
export function decodeTransactionRecord(
  key: Uint8Array,
  value: Uint8Array | null,
): DecodedRecord<TransactionRecord> {
  try {
    const reader = new KafkaReader(key);
    const keyVersion = reader.int16();
    if (keyVersion !== KEY_VERSION) return tooNew(`a key of version ${keyVersion}`);
    const transactionalId = reader.string() as TransactionalId;
    atEnd(reader);
    if (value === null) return { ok: true, record: { transactionalId, value: undefined } };
    const fields = new KafkaReader(value);
    const version = fields.int16();
    if (version < 0 || version > VALUE_VERSION) return tooNew(`a value of version ${version}`);
    const record = { transactionalId, value: decodeValue(fields, version) };
    atEnd(fields);
    return { ok: true, record };
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    return failure('CORRUPT_MESSAGE', `A record of __transaction_state ${error.message}.`);
  }
}

function decodeValue(reader: KafkaReader, version: number): Transaction {
  const producerId = reader.int64() as ProducerId;
  const producerEpoch = reader.int16() as ProducerEpoch;
  const timeoutMs = reader.int32();
  const code = reader.int8();
  const state = transactionStates[code];
  if (state === undefined) throw new MalformedRecord(`has the unknown state ${code}`);
  const partitions = decodePartitions(reader, version);
  const updateTimestampMs = reader.int64();
  const startTimestampMs = reader.int64();
  const fields = version >= 1 ? reader.taggedFields() : new Map<number, Uint8Array>();
  const read = <T>(tag: number, readValue: (field: KafkaReader) => number, absent: T): T => {
    const bytes = fields.get(tag);
    return bytes === undefined ? absent : (readValue(new KafkaReader(bytes)) as T);
  };
  const prepared = fields.has(tags.preparedTimeoutMs) ? { state: 'Prepared' as const } : {};
  return {
    producerId,
    producerEpoch,
    state,
    ...prepared,
    partitions,
    updateTimestampMs,
    startTimestampMs,
    timeoutMs: read<number>(tags.preparedTimeoutMs, (field) => field.int32(), timeoutMs),
    previousProducerId: read(tags.previousProducerId, (field) => field.int64(), NO_PRODUCER_ID),
    nextProducerId: read(tags.nextProducerId, (field) => field.int64(), NO_PRODUCER_ID),
    lastProducerEpoch: read(tags.lastProducerEpoch, (field) => field.int16(), NO_PRODUCER_EPOCH),
    // Version 1 uses epochs like version 0.
    clientVersion: read<number>(tags.clientVersion, (field) => field.int16(), 0) >= 2 ? 2 : 0,
  };
}

function decodePartitions(reader: KafkaReader, version: number): TransactionPartitions {
  const isFlexible = version >= 1;
  const index = (): PartitionIndex => reader.int32() as PartitionIndex;
  const topic = (): readonly [string, ReadonlySet<PartitionIndex>] => {
    const name = isFlexible ? reader.compactString() : reader.string();
    const indexes = new Set(isFlexible ? reader.compactArray(index) : reader.array(index));
    if (isFlexible) reader.taggedFields();
    return [name, indexes];
  };
  return new Map(isFlexible ? reader.compactArray(topic) : reader.nullableArray(topic));
}

function atEnd(reader: KafkaReader): void {
  if (reader.left > 0) throw new MalformedRecord(`has ${reader.left} unexpected bytes at its end`);
}

const tooNew = (what: string): Failure =>
  failure(
    'UNSUPPORTED_VERSION',
    `__transaction_state has ${what}, which this version does not support. It was written by a newer version: start this node with the newer version.`,
  );
