// Encodes the receipts of produced records. A response has one for each record, and protobufjs would create
// several objects for each of their fields.

import type {
  CommitTransactionResponse,
  ProduceRecordsResponse,
  ProduceRecordStreamResponse,
  RecordReceipt,
  ResponseError,
} from '@tidemark/messages';
import { recordService } from '../definitions.ts';
import {
  CommitTransactionResponseField,
  ProduceRecordStreamResponseField,
  ProduceRecordsResponseField,
  RecordReceiptField,
  WriteResultField,
} from '../generated/wire-numbers.ts';
import { MessageWriter } from '../protobuf-wire.ts';
import { writeError } from './produce-codec.ts';

function writeReceipts(writer: MessageWriter, field: number, receipts: readonly RecordReceipt[] = []): void {
  for (const { error, partition = 0, offset = 0, duplicate = false } of receipts) {
    writer.begin(field);
    if (error != null) writeError(writer, RecordReceiptField.error, error as ResponseError);
    writer.int(RecordReceiptField.partition, partition);
    writer.int(RecordReceiptField.offset, offset);
    writer.bool(RecordReceiptField.duplicate, duplicate);
    writer.end();
  }
}

export function encodeProduceRecordsResponse({ receipts }: ProduceRecordsResponse): Buffer {
  const writer = new MessageWriter();
  writeReceipts(writer, ProduceRecordsResponseField.receipts, receipts);
  return writer.finish().toBuffer();
}

export function encodeCommitTransactionResponse({
  duplicate = false,
  receipts,
}: CommitTransactionResponse): Buffer {
  const writer = new MessageWriter();
  writer.bool(CommitTransactionResponseField.duplicate, duplicate);
  writeReceipts(writer, CommitTransactionResponseField.receipts, receipts);
  return writer.finish().toBuffer();
}

export function encodeProduceRecordStreamResponse(response: ProduceRecordStreamResponse): Buffer {
  const { result } = response;
  if (result == null) return recordService.ProduceRecordStream.responseSerialize(response);
  const writer = new MessageWriter();
  writer.begin(ProduceRecordStreamResponseField.result);
  writeReceipts(writer, WriteResultField.receipts, result.receipts);
  if (result.resumeToken !== undefined) writer.compactBytes(WriteResultField.resumeToken, result.resumeToken);
  writer.end();
  return writer.finish().toBuffer();
}
