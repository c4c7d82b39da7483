// Hand-written encoder for fetch responses, which are performance-critical. The message refers to the data
// from the log, which is copied only once, into the frame of the response.

import type { FetchPartitionResponse } from '@tidemark/messages';
import { writeError, writeLeaderHint } from './produce-codec.ts';
import {
  AbortedTransactionField,
  FetchPartitionResultField,
  FetchStreamResponseField,
} from '../generated/wire-numbers.ts';
import { MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';

function writeResult(writer: MessageWriter, result: FetchPartitionResponse): void {
  writer.begin(FetchStreamResponseField.results);
  writer.string(FetchPartitionResultField.topic, result.topic);
  writer.string(FetchPartitionResultField.topicId, result.topicId);
  writer.int(FetchPartitionResultField.partition, result.partition);
  if (result.error !== undefined) writeError(writer, FetchPartitionResultField.error, result.error);
  writer.int(FetchPartitionResultField.highWatermark, result.highWatermark);
  writer.int(FetchPartitionResultField.lastStableOffset, result.lastStableOffset);
  writer.int(FetchPartitionResultField.logStartOffset, result.logStartOffset);
  writer.int(FetchPartitionResultField.leaderEpoch, result.leaderEpoch);
  if (result.sizeBytes > 0) writer.bytesOf(FetchPartitionResultField.batches, result.parts, result.sizeBytes);
  if (result.currentLeader !== undefined)
    writeLeaderHint(writer, FetchPartitionResultField.currentLeader, result.currentLeader);
  writer.int(FetchPartitionResultField.positionId, result.positionId);
  for (const { producerId, firstOffset } of result.abortedTransactions) {
    writer.begin(FetchPartitionResultField.abortedTransactions);
    writer.int(AbortedTransactionField.producerId, producerId);
    writer.int(AbortedTransactionField.firstOffset, firstOffset);
    writer.end();
  }
  if (result.filtered === true) writer.int(FetchPartitionResultField.filtered, 1);
  if (result.preferredReadReplica !== undefined)
    writer.presentInt(FetchPartitionResultField.preferredReadReplica, result.preferredReadReplica);
  writer.end();
}

export function encodeFetchStreamResponse(response: {
  readonly results: readonly FetchPartitionResponse[];
}): GatheredMessage {
  const writer = new MessageWriter();
  for (const result of response.results) writeResult(writer, result);
  return writer.finish();
}
