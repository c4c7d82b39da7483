// Hand-written encoder for fetch responses, which are performance-critical. The message refers to the data from the log, which is copied
// only once, into the frame that grpc-js sends.

import type { FetchPartitionResponse, FetchedRecordData, FetchResponseData } from '@tidemark/messages';
import { writeError, writeLeaderHint } from './produce-codec.ts';
import { MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';

function writeRecord(writer: MessageWriter, field: number, record: FetchedRecordData): void {
  const nested = new MessageWriter(48);
  nested.int(1, record.offset);
  nested.int(2, record.timestampMs);
  if (record.key !== null) nested.presentBytes(3, record.key);
  if (record.value !== null) nested.presentBytes(4, record.value);
  for (const header of record.headers) {
    const pair = new MessageWriter(16 + header.key.length);
    pair.string(1, header.key);
    if (header.value !== null) pair.presentBytes(2, header.value);
    nested.message(5, pair);
  }
  writer.message(field, nested);
}

function writeResult(writer: MessageWriter, result: FetchPartitionResponse): void {
  const nested = new MessageWriter(160);
  nested.string(1, result.topic);
  nested.string(2, result.topicId);
  nested.int(3, result.partition);
  if (result.error !== undefined) writeError(nested, 4, result.error);
  nested.int(5, result.highWatermark);
  nested.int(6, result.lastStableOffset);
  nested.int(7, result.logStartOffset);
  nested.int(8, result.leaderEpoch);
  if (result.sizeBytes > 0) nested.bytesOf(9, result.parts, result.sizeBytes);
  for (const record of result.records ?? []) writeRecord(nested, 10, record);
  if (result.currentLeader !== undefined) writeLeaderHint(nested, 11, result.currentLeader);
  nested.int(12, result.positionId);
  for (const { producerId, firstOffset } of result.abortedTransactions) {
    const aborted = new MessageWriter(24);
    aborted.int(1, producerId);
    aborted.int(2, firstOffset);
    nested.message(13, aborted);
  }
  if (result.filtered === true) nested.int(14, 1);
  nested.int(15, result.nextOffset ?? 0);
  if (result.preferredReadReplica !== undefined) nested.presentInt(16, result.preferredReadReplica);
  writer.message(1, nested);
}

export function encodeFetchResponse(response: FetchResponseData): GatheredMessage {
  const writer = new MessageWriter(64);
  for (const result of response.results) writeResult(writer, result);
  writer.int(2, response.throttleMs);
  return writer.finish();
}

/** A pushed message. Has the same fields as a fetch response except for the throttle time. */
export function encodeFetchStreamResponse(response: {
  readonly results: readonly FetchPartitionResponse[];
}): GatheredMessage {
  const writer = new MessageWriter(64);
  for (const result of response.results) writeResult(writer, result);
  return writer.finish();
}
