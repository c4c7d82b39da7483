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
import { MessageWriter } from '../protobuf-wire.ts';
import { writeError } from './produce-codec.ts';

function writeReceipts(writer: MessageWriter, receipts: readonly RecordReceipt[] = [], field = 1): void {
  for (const { error, partition = 0, offset = 0, duplicate = false } of receipts) {
    writer.begin(field);
    if (error != null) writeError(writer, 1, error as ResponseError);
    writer.int(2, partition);
    writer.int(3, offset);
    writer.bool(4, duplicate);
    writer.end();
  }
}

export function encodeProduceRecordsResponse({ receipts }: ProduceRecordsResponse): Buffer {
  const writer = new MessageWriter();
  writeReceipts(writer, receipts);
  return writer.finish().toBuffer();
}

export function encodeCommitTransactionResponse({
  duplicate = false,
  receipts,
}: CommitTransactionResponse): Buffer {
  const writer = new MessageWriter();
  writer.bool(1, duplicate);
  writeReceipts(writer, receipts, 2);
  return writer.finish().toBuffer();
}

export function encodeProduceRecordStreamResponse(response: ProduceRecordStreamResponse): Buffer {
  const { result } = response;
  if (result == null) return recordService.ProduceRecordStream.responseSerialize(response);
  const writer = new MessageWriter();
  writer.begin(2);
  writeReceipts(writer, result.receipts);
  if (result.resumeToken !== undefined) writer.compactBytes(2, result.resumeToken);
  writer.end();
  return writer.finish().toBuffer();
}
