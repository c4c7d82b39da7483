// Encoders for the responses to share group members. As for other fetch responses, the message refers to the
// data from the log.

import type {
  ShareAcknowledgePartitionResponse,
  ShareAcknowledgeResponseData,
  ShareFetchPartitionResponse,
  ShareFetchResponseData,
  ShareStreamResponseData,
} from '@tidemark/messages';
import { MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';
import { writeError, writeLeaderHint } from './produce-codec.ts';

/** The numbers of `ShareStartRule`. */
const START_RULES = { report: 1, confirm: 2, alone: 3 } as const;

export function encodeShareStreamResponse({
  results,
  cancelled,
  fenced,
  paused,
}: ShareStreamResponseData): GatheredMessage {
  const writer = new MessageWriter();
  for (const result of results) {
    writer.begin(1);
    writer.int(1, result.correlationId);
    writer.begin(result.fetch !== undefined ? 2 : 3);
    if (result.fetch !== undefined) writeFetchResponse(writer, result.fetch);
    else writeAcknowledgeResponse(writer, result.acknowledge);
    writer.end();
    writer.end();
  }
  if (cancelled !== undefined) {
    writer.begin(2);
    writer.string(1, cancelled.topicId);
    writer.int(2, cancelled.partition);
    writer.packedInts(3, cancelled.offsets);
    writer.end();
  }
  if (fenced === true) writer.int(3, 1);
  if (paused === true) writer.int(4, 1);
  return writer.finish();
}

function writeFetchResponse(writer: MessageWriter, response: ShareFetchResponseData): void {
  if (response.error !== undefined) writeError(writer, 1, response.error);
  for (const result of response.results ?? []) writeRecords(writer, result);
  writer.int(3, response.throttleMs ?? 0);
  writer.int(4, response.lockDurationMs ?? 0);
  writer.int(5, response.waitedMs ?? 0);
  writer.int(6, response.rateLimited === true ? 1 : 0);
  writer.int(7, response.deliveryLimit ?? 0);
  writer.int(8, response.prefetchLimited === true ? 1 : 0);
}

function writeAcknowledgeResponse(writer: MessageWriter, response: ShareAcknowledgeResponseData): void {
  if (response.error !== undefined) writeError(writer, 1, response.error);
  for (const result of response.results ?? []) {
    writer.begin(2);
    writeResult(writer, result);
    if (result.keptOffsets?.length) writer.packedInts(6, result.keptOffsets);
    if (result.cancelledOffsets?.length) writer.packedInts(7, result.cancelledOffsets);
    writer.end();
  }
  writer.int(3, response.lockDurationMs ?? 0);
  writer.int(4, response.throttleMs ?? 0);
}

/** The fields that both responses have for each partition. */
function writeResult(writer: MessageWriter, result: ShareAcknowledgePartitionResponse): void {
  writer.string(1, result.topic);
  writer.string(2, result.topicId);
  writer.int(3, result.partition);
  if (result.error !== undefined) writeError(writer, 4, result.error);
  if (result.currentLeader !== undefined) writeLeaderHint(writer, 5, result.currentLeader);
}

function writeRecords(writer: MessageWriter, result: ShareFetchPartitionResponse): void {
  writer.begin(2);
  writeResult(writer, result);
  for (const { firstOffset, lastOffset, deliveryCount, start } of result.acquired) {
    writer.begin(6);
    writer.int(1, firstOffset);
    writer.int(2, lastOffset);
    writer.int(3, deliveryCount);
    if (start !== undefined) writer.int(4, START_RULES[start]);
    writer.end();
  }
  if (result.sizeBytes > 0) writer.bytesOf(7, result.parts, result.sizeBytes);
  writer.end();
}
