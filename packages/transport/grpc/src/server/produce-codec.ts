// Hand-written codec for produce messages, which are performance-critical. Decoding returns the same objects
// as proto-loader (verified by a property test), but without an intermediate message. `batches` is a view of
// the received bytes.

import type {
  AcksOutput,
  HeaderOutput,
  LeaderHintData,
  ProducePartitionOutput,
  ProduceRequestOutput,
  ProduceResponseData,
  ProduceStreamResponseData,
  ProduceStreamRequestOutput,
  ResponseError,
} from '@tidemark/messages';
import {
  ErrorDetailField,
  HeaderField,
  LeaderHintField,
  OriginalRecordField,
  ProducePartitionField,
  ProducePartitionResultField,
  ProduceRequestField,
  ProduceResponseField,
  ProduceStreamRequestField,
  ProduceStreamResponseField,
} from '../generated/wire-numbers.ts';
import { MessageReader, MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';
import { checkPartitionCount } from './produce-limits.ts';

const EMPTY = Buffer.alloc(0);

/** The index of a name is its number on the wire. */
export const ACKS: readonly AcksOutput[] = ['ACKS_UNSPECIFIED', 'ACKS_NONE', 'ACKS_LEADER', 'ACKS_ALL'];

/** An unknown value stays a number, which the handler rejects. */
export function readAcks(reader: MessageReader): AcksOutput {
  const code = reader.int32();
  return ACKS[code] ?? (code as unknown as AcksOutput);
}

export function readHeader(reader: MessageReader): HeaderOutput {
  const header: HeaderOutput = { key: '' };
  while (reader.next()) {
    if (reader.field === HeaderField.key) header.key = reader.string();
    else if (reader.field === HeaderField.value) {
      header.value = reader.bytes();
      header._value = 'value';
    } else reader.skip();
  }
  return header;
}

function readPartition(reader: MessageReader): ProducePartitionOutput {
  const partition: ProducePartitionOutput = {
    topic: '',
    topicId: '',
    partition: 0,
    batches: EMPTY,
  };
  while (reader.next()) {
    switch (reader.field) {
      case ProducePartitionField.topic:
        partition.topic = reader.string();
        break;
      case ProducePartitionField.topicId:
        partition.topicId = reader.string();
        break;
      case ProducePartitionField.partition:
        partition.partition = reader.int32();
        break;
      case ProducePartitionField.currentLeaderEpoch:
        partition.currentLeaderEpoch = reader.int32();
        partition._currentLeaderEpoch = 'currentLeaderEpoch';
        break;
      case ProducePartitionField.batches:
        partition.batches = reader.bytes();
        break;
      case ProducePartitionField.canSplit:
        partition.canSplit = reader.int32() !== 0;
        partition._canSplit = 'canSplit';
        break;
      default:
        reader.skip();
    }
  }
  return partition;
}

function readRequest(reader: MessageReader): ProduceRequestOutput {
  const request: ProduceRequestOutput = {
    acks: 'ACKS_UNSPECIFIED',
    timeoutMs: 0,
    partitions: [],
    transactionalId: '',
    partitionsAdded: false,
  };
  while (reader.next()) {
    if (reader.field === ProduceRequestField.acks) request.acks = readAcks(reader);
    else if (reader.field === ProduceRequestField.timeoutMs) request.timeoutMs = reader.int32();
    else if (reader.field === ProduceRequestField.partitions)
      checkPartitionCount(request.partitions.push(readPartition(reader.nested())));
    else if (reader.field === ProduceRequestField.transactionalId) request.transactionalId = reader.string();
    else if (reader.field === ProduceRequestField.partitionsAdded)
      request.partitionsAdded = reader.int32() !== 0;
    else if (reader.field === ProduceRequestField.queue) {
      request.queue = reader.string();
      request._queue = 'queue';
    } else reader.skip();
  }
  return request;
}

export function decodeProduceStreamRequest(bytes: Buffer): ProduceStreamRequestOutput {
  const decoded: ProduceStreamRequestOutput = { correlationId: 0, request: null, traceparent: '' };
  const reader = new MessageReader(bytes);
  while (reader.next()) {
    if (reader.field === ProduceStreamRequestField.correlationId) decoded.correlationId = reader.int();
    else if (reader.field === ProduceStreamRequestField.request)
      decoded.request = readRequest(reader.nested());
    else if (reader.field === ProduceStreamRequestField.traceparent) decoded.traceparent = reader.string();
    else reader.skip();
  }
  return decoded;
}

/** Also writes an `ItemError`, which has the same fields. */
export function writeError(writer: MessageWriter, field: number, error: ResponseError): void {
  writer.begin(field);
  writer.int(ErrorDetailField.code, error.code);
  writer.string(ErrorDetailField.name, error.name);
  writer.string(ErrorDetailField.message, error.message);
  writer.bool(ErrorDetailField.retriable, error.retriable);
  writer.end();
}

export function writeLeaderHint(writer: MessageWriter, field: number, hint: LeaderHintData): void {
  writer.begin(field);
  writer.int(LeaderHintField.leaderId, hint.leaderId);
  writer.int(LeaderHintField.leaderEpoch, hint.leaderEpoch);
  writer.end();
}

function writeProduceResponse(writer: MessageWriter, response: ProduceResponseData): void {
  for (const result of response.results) {
    writer.begin(ProduceResponseField.results);
    writer.string(ProducePartitionResultField.topic, result.topic);
    writer.string(ProducePartitionResultField.topicId, result.topicId);
    writer.int(ProducePartitionResultField.partition, result.partition);
    if (result.error !== undefined) writeError(writer, ProducePartitionResultField.error, result.error);
    writer.int(ProducePartitionResultField.baseOffset, result.baseOffset);
    writer.int(ProducePartitionResultField.logAppendTimeMs, result.logAppendTimeMs);
    writer.int(ProducePartitionResultField.logStartOffset, result.logStartOffset);
    writer.int(ProducePartitionResultField.leaderEpoch, result.leaderEpoch);
    writer.packedInts(ProducePartitionResultField.inSyncReplicas, result.inSyncReplicas);
    writer.bool(ProducePartitionResultField.onDisk, result.onDisk);
    writer.bool(ProducePartitionResultField.duplicate, result.duplicate);
    if (result.currentLeader !== undefined)
      writeLeaderHint(writer, ProducePartitionResultField.currentLeader, result.currentLeader);
    if (result.duplicateJobs !== undefined)
      writer.packedInts(ProducePartitionResultField.duplicateJobs, result.duplicateJobs);
    if (result.replacingJobs !== undefined)
      writer.packedInts(ProducePartitionResultField.replacingJobs, result.replacingJobs);
    if (result.invalidRecords !== undefined)
      writer.packedInts(ProducePartitionResultField.invalidRecords, result.invalidRecords);
    writer.int(ProducePartitionResultField.fittingRecords, result.fittingRecords ?? 0);
    for (const { index, offset, leaderEpoch } of result.originals ?? []) {
      writer.begin(ProducePartitionResultField.originals);
      writer.int(OriginalRecordField.index, index);
      writer.int(OriginalRecordField.offset, offset);
      writer.int(OriginalRecordField.leaderEpoch, leaderEpoch);
      writer.end();
    }
    writer.end();
  }
  writer.int(ProduceResponseField.throttleMs, response.throttleMs);
}

export function encodeProduceStreamResponse(response: ProduceStreamResponseData): GatheredMessage {
  const writer = new MessageWriter();
  writer.int(ProduceStreamResponseField.correlationId, response.correlationId);
  writer.begin(ProduceStreamResponseField.response);
  writeProduceResponse(writer, response.response);
  writer.end();
  return writer.finish();
}
