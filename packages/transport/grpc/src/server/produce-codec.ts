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
    if (reader.field === 1) header.key = reader.string();
    else if (reader.field === 2) {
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
      case 1:
        partition.topic = reader.string();
        break;
      case 2:
        partition.topicId = reader.string();
        break;
      case 3:
        partition.partition = reader.int32();
        break;
      case 4:
        partition.currentLeaderEpoch = reader.int32();
        partition._currentLeaderEpoch = 'currentLeaderEpoch';
        break;
      case 5:
        partition.batches = reader.bytes();
        break;
      case 7:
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
    if (reader.field === 1) request.acks = readAcks(reader);
    else if (reader.field === 2) request.timeoutMs = reader.int32();
    else if (reader.field === 3) checkPartitionCount(request.partitions.push(readPartition(reader.nested())));
    else if (reader.field === 4) request.transactionalId = reader.string();
    else if (reader.field === 5) request.partitionsAdded = reader.int32() !== 0;
    else if (reader.field === 6) {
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
    if (reader.field === 1) decoded.correlationId = reader.int();
    else if (reader.field === 2) decoded.request = readRequest(reader.nested());
    else if (reader.field === 3) decoded.traceparent = reader.string();
    else reader.skip();
  }
  return decoded;
}

export function writeError(writer: MessageWriter, field: number, error: ResponseError): void {
  writer.begin(field);
  writer.int(1, error.code);
  writer.string(2, error.name);
  writer.string(3, error.message);
  writer.bool(4, error.retriable);
  writer.end();
}

export function writeLeaderHint(writer: MessageWriter, field: number, hint: LeaderHintData): void {
  writer.begin(field);
  writer.int(1, hint.leaderId);
  writer.int(2, hint.leaderEpoch);
  writer.end();
}

function writeProduceResponse(writer: MessageWriter, response: ProduceResponseData): void {
  for (const result of response.results) {
    writer.begin(1);
    writer.string(1, result.topic);
    writer.string(2, result.topicId);
    writer.int(3, result.partition);
    if (result.error !== undefined) writeError(writer, 4, result.error);
    writer.int(5, result.baseOffset);
    writer.int(6, result.logAppendTimeMs);
    writer.int(7, result.logStartOffset);
    writer.int(8, result.leaderEpoch);
    writer.packedInts(9, result.inSyncReplicas);
    writer.bool(10, result.onDisk);
    writer.bool(11, result.duplicate);
    if (result.currentLeader !== undefined) writeLeaderHint(writer, 12, result.currentLeader);
    if (result.duplicateJobs !== undefined) writer.packedInts(13, result.duplicateJobs);
    if (result.replacingJobs !== undefined) writer.packedInts(20, result.replacingJobs);
    if (result.invalidRecords !== undefined) writer.packedInts(14, result.invalidRecords);
    writer.int(15, result.fittingRecords ?? 0);
    for (const { index, offset, leaderEpoch } of result.originals ?? []) {
      writer.begin(21);
      writer.int(1, index);
      writer.int(2, offset);
      writer.int(3, leaderEpoch);
      writer.end();
    }
    writer.end();
  }
  writer.int(2, response.throttleMs);
}

export function encodeProduceStreamResponse(response: ProduceStreamResponseData): GatheredMessage {
  const writer = new MessageWriter();
  writer.int(1, response.correlationId);
  writer.begin(2);
  writeProduceResponse(writer, response.response);
  writer.end();
  return writer.finish();
}
