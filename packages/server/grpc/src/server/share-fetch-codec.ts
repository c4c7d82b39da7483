// Encoders for the responses to share group members. As for other fetch responses, the message refers to the data from the log.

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

export function encodeShareFetchResponse(response: ShareFetchResponseData): GatheredMessage {
  const writer = new MessageWriter(64);
  writeFetchResponse(writer, response);
  return writer.finish();
}

export function encodeShareStreamResponse(response: ShareStreamResponseData): GatheredMessage {
  const writer = new MessageWriter(16);
  writer.int(1, response.correlationId);
  const nested = new MessageWriter(64);
  if (response.fetch !== undefined) {
    writeFetchResponse(nested, response.fetch);
    writer.message(2, nested);
  } else {
    writeAcknowledgeResponse(nested, response.acknowledge);
    writer.message(3, nested);
  }
  return writer.finish();
}

function writeFetchResponse(writer: MessageWriter, response: ShareFetchResponseData): void {
  if (response.error !== undefined) writeError(writer, 1, response.error);
  for (const result of response.results ?? []) writeRecords(writer, result);
  writer.int(3, response.throttleMs ?? 0);
  writer.int(4, response.lockDurationMs ?? 0);
  writer.int(5, response.waitedMs ?? 0);
  writer.int(6, response.rateLimited === true ? 1 : 0);
}

function writeAcknowledgeResponse(writer: MessageWriter, response: ShareAcknowledgeResponseData): void {
  if (response.error !== undefined) writeError(writer, 1, response.error);
  for (const result of response.results ?? []) writer.message(2, resultOf(result));
  writer.int(3, response.lockDurationMs ?? 0);
}

/** The fields that both responses have for each partition. */
function resultOf(result: ShareAcknowledgePartitionResponse): MessageWriter {
  const nested = new MessageWriter(128);
  nested.string(1, result.topic);
  nested.string(2, result.topicId);
  nested.int(3, result.partition);
  if (result.error !== undefined) writeError(nested, 4, result.error);
  if (result.currentLeader !== undefined) writeLeaderHint(nested, 5, result.currentLeader);
  return nested;
}

function writeRecords(writer: MessageWriter, result: ShareFetchPartitionResponse): void {
  const nested = resultOf(result);
  for (const { firstOffset, lastOffset, deliveryCount, start } of result.acquired) {
    const acquired = new MessageWriter(24);
    acquired.int(1, firstOffset);
    acquired.int(2, lastOffset);
    acquired.int(3, deliveryCount);
    if (start !== undefined) acquired.int(4, START_RULES[start]);
    nested.message(6, acquired);
  }
  if (result.sizeBytes > 0) nested.bytesOf(7, result.parts, result.sizeBytes);
  writer.message(2, nested);
}
