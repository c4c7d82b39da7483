// The definition of RecordService for servers. Its produce requests are limited in size and in entries, like
// those of LogService.

import type { ServiceDefinition } from '@grpc/grpc-js';
import { TidemarkError } from '@tidemark/core';
import type {
  CommitTransactionRequestOutput,
  ConsumedRecordsOutput,
  NewRecordOutput,
  ProduceRecordsRequestOutput,
  ProduceRecordStreamRequestOutput,
  TopicRecordsOutput,
  TransactionSequenceOutput,
} from '@tidemark/messages';
import { recordService } from '../definitions.ts';
import {
  CommitTransactionRequestField,
  ConsumedRecordsField,
  NewRecordField,
  ProduceRecordStreamRequestField,
  ProduceRecordsRequestField,
  TopicRecordsField,
  TransactionSequenceField,
} from '../generated/wire-numbers.ts';
import { MessageReader } from '../protobuf-wire.ts';
import { acceptingEncoded } from '../service-codecs.ts';
import { MAX_CONTROL_REQUEST_BYTES, withDecodeLimits, type DecodeLimits } from './decode-limits.ts';
import { readAcks, readHeader } from './produce-codec.ts';
import { checkProduceEntries, EntryCounter } from './produce-limits.ts';
import {
  encodeCommitTransactionResponse,
  encodeProduceRecordsResponse,
  encodeProduceRecordStreamResponse,
} from './receipts-codec.ts';
import { withEncodedResponses } from './received-records-codec.ts';
import type { RequestSize } from './request-size.ts';

function readNewRecord(reader: MessageReader, entries: EntryCounter): NewRecordOutput {
  const record: NewRecordOutput = { headers: [], id: '' };
  while (reader.next()) {
    switch (reader.field) {
      case NewRecordField.key:
        record.key = reader.bytes();
        record._key = 'key';
        break;
      case NewRecordField.value:
        record.value = reader.bytes();
        record._value = 'value';
        break;
      case NewRecordField.headers:
        entries.add();
        record.headers.push(readHeader(reader.nested()));
        break;
      case NewRecordField.timestampMs:
        record.timestampMs = reader.int();
        record._timestampMs = 'timestampMs';
        break;
      case NewRecordField.deliverAtMs:
        record.deliverAtMs = reader.int();
        record.schedule = 'deliverAtMs';
        break;
      case NewRecordField.delayMs:
        record.delayMs = reader.int();
        record.schedule = 'delayMs';
        break;
      case NewRecordField.id:
        record.id = reader.string();
        break;
      default:
        reader.skip();
    }
  }
  return record;
}

/** Reads a field that TopicRecords and ProduceRecordsRequest have in common, and skips any other. */
function readWriteField(reader: MessageReader, write: TopicRecordsOutput, entries: EntryCounter): void {
  if (reader.field === TopicRecordsField.topic) write.topic = reader.string();
  else if (reader.field === TopicRecordsField.partition) {
    write.partition = reader.int32();
    write._partition = 'partition';
  } else if (reader.field === TopicRecordsField.records) {
    entries.add();
    write.records.push(readNewRecord(reader.nested(), entries));
  } else reader.skip();
}

function readTopicRecords(reader: MessageReader, entries: EntryCounter): TopicRecordsOutput {
  const write: TopicRecordsOutput = { topic: '', records: [] };
  while (reader.next()) readWriteField(reader, write, entries);
  return write;
}

function checkSize({ length }: Buffer, maxBytes: number): void {
  if (length <= maxBytes) return;
  const text = `the request has ${length} bytes, above the limit of ${maxBytes}; divide its records`;
  throw new TidemarkError('MESSAGE_TOO_LARGE', text);
}

export function decodeProduceRecordsRequest(bytes: Buffer): ProduceRecordsRequestOutput {
  const entries = new EntryCounter();
  const request: ProduceRecordsRequestOutput = { topic: '', records: [], acks: 'ACKS_UNSPECIFIED' };
  const reader = new MessageReader(bytes);
  while (reader.next()) {
    if (reader.field === ProduceRecordsRequestField.acks) request.acks = readAcks(reader);
    else readWriteField(reader, request, entries);
  }
  return request;
}

/** Returns a reader for the write in a stream's message. A message of another kind has a lower size limit. */
function findWrite(bytes: Buffer): MessageReader | undefined {
  let write: MessageReader | undefined;
  let kinds = 0;
  for (const reader = new MessageReader(bytes); reader.next();) {
    if (reader.field <= ProduceRecordStreamRequestField.heartbeat && ++kinds > 1) {
      throw new TidemarkError(
        'INVALID_REQUEST',
        'a message must have only one of start, write and heartbeat',
      );
    }
    if (reader.field === ProduceRecordStreamRequestField.write) write = reader.nested();
    else reader.skip();
  }
  if (write === undefined) checkSize(bytes, MAX_CONTROL_REQUEST_BYTES);
  return write;
}

function decodeProduceRecordStreamRequest(bytes: Buffer): ProduceRecordStreamRequestOutput {
  const write = findWrite(bytes);
  if (write !== undefined) return { kind: 'write', write: readTopicRecords(write, new EntryCounter()) };
  // The message is copied before decoding, because `bytes` is a borrowed buffer and the handler retains that
  // buffer only for records.
  return recordService.ProduceRecordStream.requestDeserialize(Buffer.from(bytes));
}

/**
 * Decodes a ConsumedRecords message. Its byte fields are copied, because views would keep the whole request
 * in memory, including any padding.
 */
function readConsumed(reader: MessageReader, entries: EntryCounter): ConsumedRecordsOutput {
  const consumed: ConsumedRecordsOutput = { resumeToken: Buffer.alloc(0), deliveryIds: [] };
  while (reader.next()) {
    entries.add();
    if (reader.field === ConsumedRecordsField.resumeToken) consumed.resumeToken = Buffer.from(reader.bytes());
    else if (reader.field === ConsumedRecordsField.deliveryIds)
      consumed.deliveryIds.push(Buffer.from(reader.bytes()));
    else reader.skip();
  }
  return consumed;
}

function readSequence(reader: MessageReader): TransactionSequenceOutput {
  const sequence = { transactionalId: '', number: 0 };
  while (reader.next()) {
    if (reader.field === TransactionSequenceField.transactionalId) sequence.transactionalId = reader.string();
    else if (reader.field === TransactionSequenceField.number) sequence.number = reader.int();
    else reader.skip();
  }
  return sequence;
}

function decodeCommitTransactionRequest(bytes: Buffer): CommitTransactionRequestOutput {
  const entries = new EntryCounter();
  const request: CommitTransactionRequestOutput = { writes: [] };
  for (const reader = new MessageReader(bytes); reader.next();) {
    entries.add();
    if (reader.field === CommitTransactionRequestField.writes)
      request.writes.push(readTopicRecords(reader.nested(), entries));
    else if (reader.field === CommitTransactionRequestField.consumed)
      request.consumed = readConsumed(reader.nested(), entries);
    else if (reader.field === CommitTransactionRequestField.sequence)
      request.sequence = readSequence(reader.nested());
    else reader.skip();
  }
  return request;
}

const checkEntries = (_: Buffer, { entryCount }: RequestSize): void => checkProduceEntries(entryCount);

/** The calls with records, and their decoders. */
const decoders = {
  CommitTransaction: decodeCommitTransactionRequest,
  ProduceRecords: decodeProduceRecordsRequest,
  ProduceRecordStream: decodeProduceRecordStreamRequest,
};

export function serverRecordService(entries?: DecodeLimits['entries']): ServiceDefinition {
  const service: Record<string, object> = {
    ...recordService,
    CommitTransaction: {
      ...recordService.CommitTransaction,
      responseSerialize: acceptingEncoded(encodeCommitTransactionResponse),
      checkRequest: checkEntries,
    },
    ProduceRecords: {
      ...recordService.ProduceRecords,
      responseSerialize: acceptingEncoded(encodeProduceRecordsResponse),
      checkRequest: checkEntries,
    },
    ProduceRecordStream: {
      ...recordService.ProduceRecordStream,
      responseSerialize: encodeProduceRecordStreamResponse,
      checkRequest(request: Buffer, size: RequestSize) {
        findWrite(request);
        checkEntries(request, size);
      },
    },
    ReadRecords: withEncodedResponses(recordService.ReadRecords),
    ConsumeRecords: withEncodedResponses(recordService.ConsumeRecords),
  };
  for (const [name, requestDeserialize] of Object.entries(decoders)) {
    service[name] = { ...service[name], requestDeserialize };
  }
  return withDecodeLimits(service, { entries, recordMethods: Object.keys(decoders) });
}
