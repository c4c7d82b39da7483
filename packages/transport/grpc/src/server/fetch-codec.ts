// Hand-written encoder for fetch responses, which are performance-critical. The message refers to the data
// from the log, which is copied only once, into the frame of the response.

import type { FetchPartitionResponse } from '@tidemark/messages';
import { writeError, writeLeaderHint } from './produce-codec.ts';
import { MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';

function writeResult(writer: MessageWriter, result: FetchPartitionResponse): void {
  writer.begin(1);
  writer.string(1, result.topic);
  writer.string(2, result.topicId);
  writer.int(3, result.partition);
  if (result.error !== undefined) writeError(writer, 4, result.error);
  writer.int(5, result.highWatermark);
  writer.int(6, result.lastStableOffset);
  writer.int(7, result.logStartOffset);
  writer.int(8, result.leaderEpoch);
  if (result.sizeBytes > 0) writer.bytesOf(9, result.parts, result.sizeBytes);
  if (result.currentLeader !== undefined) writeLeaderHint(writer, 11, result.currentLeader);
  writer.int(12, result.positionId);
  for (const { producerId, firstOffset } of result.abortedTransactions) {
    writer.begin(13);
    writer.int(1, producerId);
    writer.int(2, firstOffset);
    writer.end();
  }
  if (result.filtered === true) writer.int(14, 1);
  if (result.preferredReadReplica !== undefined) writer.presentInt(16, result.preferredReadReplica);
  writer.end();
}

export function encodeFetchStreamResponse(response: {
  readonly results: readonly FetchPartitionResponse[];
}): GatheredMessage {
  const writer = new MessageWriter();
  for (const result of response.results) writeResult(writer, result);
  return writer.finish();
}
