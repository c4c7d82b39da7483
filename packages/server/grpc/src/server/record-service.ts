// The definition of RecordService for servers. Its produce requests are limited in size and in items, like those of LogService.

import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import { TidemarkError } from '@tidemark/core';
import type { NewRecordOutput, ProduceRecordsRequestOutput } from '@tidemark/messages';
import { recordService } from '../definitions.ts';
import { MessageReader } from '../protobuf-wire.ts';
import { withDecodeLimits } from './decode-limits.ts';
import { newItemBudget, readAcks, readHeader, chargeItemBudget, type ItemBudget } from './produce-codec.ts';

/** The size limit of a request, which equals the largest message that gRPC clients accept by default. */
const MAX_REQUEST_BYTES = 4 * 1024 * 1024;

function readNewRecord(reader: MessageReader, allowance: ItemBudget): NewRecordOutput {
  const record: NewRecordOutput = { headers: [], id: '' };
  while (reader.next()) {
    switch (reader.field) {
      case 1:
        record.key = reader.bytes();
        record._key = 'key';
        break;
      case 2:
        record.value = reader.bytes();
        record._value = 'value';
        break;
      case 3:
        chargeItemBudget(allowance);
        record.headers.push(readHeader(reader.nested()));
        break;
      case 4:
        record.timestampMs = reader.int();
        record._timestampMs = 'timestampMs';
        break;
      case 5:
        record.deliverAtMs = reader.int();
        record.schedule = 'deliverAtMs';
        break;
      case 6:
        record.delayMs = reader.int();
        record.schedule = 'delayMs';
        break;
      case 7:
        record.id = reader.string();
        break;
      default:
        reader.skip();
    }
  }
  return record;
}

export function decodeProduceRecordsRequest(bytes: Buffer): ProduceRecordsRequestOutput {
  if (bytes.length > MAX_REQUEST_BYTES) {
    const text = `the request has ${bytes.length} bytes, above the limit of ${MAX_REQUEST_BYTES}; divide its records, or use LogService.Produce`;
    throw new TidemarkError('MESSAGE_TOO_LARGE', text);
  }
  const allowance = newItemBudget();
  const request: ProduceRecordsRequestOutput = { topic: '', records: [], acks: 'ACKS_UNSPECIFIED' };
  const reader = new MessageReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) request.topic = reader.string();
    else if (reader.field === 2) {
      request.partition = reader.int32();
      request._partition = 'partition';
    } else if (reader.field === 3) {
      chargeItemBudget(allowance);
      request.records.push(readNewRecord(reader.nested(), allowance));
    } else if (reader.field === 4) request.acks = readAcks(reader);
    else reader.skip();
  }
  return request;
}

export function serverRecordService(): ServiceDefinition {
  const ProduceRecords = {
    ...recordService.ProduceRecords,
    requestDeserialize: decodeProduceRecordsRequest,
  } as MethodDefinition<unknown, unknown>;
  return withDecodeLimits({ ...recordService, ProduceRecords }, ['ProduceRecords']);
}
