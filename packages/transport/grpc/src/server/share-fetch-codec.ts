// Encoders for the responses to share group members. As for other fetch responses, the message refers to the
// data from the log.

import type {
  ShareAcknowledgePartitionResponse,
  ShareAcknowledgeResponseData,
  ShareFetchPartitionResponse,
  ShareFetchResponseData,
  ShareStreamResponseData,
} from '@tidemark/messages';
import {
  AcquiredRecordsField,
  CancelledRecordsField,
  ShareAcknowledgeResponseField,
  ShareAcknowledgeResultField,
  ShareCallResultField,
  ShareFetchResponseField,
  ShareFetchResultField,
  ShareStartRuleValue,
  ShareStreamResponseField,
} from '../generated/wire-numbers.ts';
import { MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';
import { writeError, writeLeaderHint } from './produce-codec.ts';

const START_RULES = {
  report: ShareStartRuleValue.SHARE_START_RULE_REPORT,
  confirm: ShareStartRuleValue.SHARE_START_RULE_CONFIRM,
  alone: ShareStartRuleValue.SHARE_START_RULE_ALONE,
} as const;

export function encodeShareStreamResponse({
  results,
  cancelled,
  fenced,
  paused,
}: ShareStreamResponseData): GatheredMessage {
  const writer = new MessageWriter();
  for (const result of results) {
    writer.begin(ShareStreamResponseField.results);
    writer.int(ShareCallResultField.correlationId, result.correlationId);
    writer.begin(result.fetch !== undefined ? ShareCallResultField.fetch : ShareCallResultField.acknowledge);
    if (result.fetch !== undefined) writeFetchResponse(writer, result.fetch);
    else writeAcknowledgeResponse(writer, result.acknowledge);
    writer.end();
    writer.end();
  }
  if (cancelled !== undefined) {
    writer.begin(ShareStreamResponseField.cancelled);
    writer.string(CancelledRecordsField.topicId, cancelled.topicId);
    writer.int(CancelledRecordsField.partition, cancelled.partition);
    writer.packedInts(CancelledRecordsField.offsets, cancelled.offsets);
    writer.end();
  }
  if (fenced === true) writer.int(ShareStreamResponseField.fenced, 1);
  if (paused === true) writer.int(ShareStreamResponseField.paused, 1);
  return writer.finish();
}

function writeFetchResponse(writer: MessageWriter, response: ShareFetchResponseData): void {
  if (response.error !== undefined) writeError(writer, ShareFetchResponseField.error, response.error);
  for (const result of response.results ?? []) writeRecords(writer, result);
  writer.int(ShareFetchResponseField.throttleMs, response.throttleMs ?? 0);
  writer.int(ShareFetchResponseField.lockDurationMs, response.lockDurationMs ?? 0);
  writer.int(ShareFetchResponseField.waitedMs, response.waitedMs ?? 0);
  writer.int(ShareFetchResponseField.rateLimited, response.rateLimited === true ? 1 : 0);
  writer.int(ShareFetchResponseField.deliveryLimit, response.deliveryLimit ?? 0);
  writer.int(ShareFetchResponseField.prefetchLimited, response.prefetchLimited === true ? 1 : 0);
}

function writeAcknowledgeResponse(writer: MessageWriter, response: ShareAcknowledgeResponseData): void {
  if (response.error !== undefined) writeError(writer, ShareAcknowledgeResponseField.error, response.error);
  for (const result of response.results ?? []) {
    writer.begin(ShareAcknowledgeResponseField.results);
    writeResult(writer, result);
    if (result.keptOffsets?.length)
      writer.packedInts(ShareAcknowledgeResultField.keptOffsets, result.keptOffsets);
    if (result.cancelledOffsets?.length)
      writer.packedInts(ShareAcknowledgeResultField.cancelledOffsets, result.cancelledOffsets);
    writer.end();
  }
  writer.int(ShareAcknowledgeResponseField.lockDurationMs, response.lockDurationMs ?? 0);
  writer.int(ShareAcknowledgeResponseField.throttleMs, response.throttleMs ?? 0);
}

/** The fields that both responses have for each partition. */
function writeResult(writer: MessageWriter, result: ShareAcknowledgePartitionResponse): void {
  writer.string(ShareAcknowledgeResultField.topic, result.topic);
  writer.string(ShareAcknowledgeResultField.topicId, result.topicId);
  writer.int(ShareAcknowledgeResultField.partition, result.partition);
  if (result.error !== undefined) writeError(writer, ShareAcknowledgeResultField.error, result.error);
  if (result.currentLeader !== undefined)
    writeLeaderHint(writer, ShareAcknowledgeResultField.currentLeader, result.currentLeader);
}

function writeRecords(writer: MessageWriter, result: ShareFetchPartitionResponse): void {
  writer.begin(ShareFetchResponseField.results);
  writeResult(writer, result);
  for (const { firstOffset, lastOffset, deliveryCount, start } of result.acquired) {
    writer.begin(ShareFetchResultField.acquired);
    writer.int(AcquiredRecordsField.firstOffset, firstOffset);
    writer.int(AcquiredRecordsField.lastOffset, lastOffset);
    writer.int(AcquiredRecordsField.deliveryCount, deliveryCount);
    if (start !== undefined) writer.int(AcquiredRecordsField.start, START_RULES[start]);
    writer.end();
  }
  if (result.sizeBytes > 0) writer.bytesOf(ShareFetchResultField.batches, result.parts, result.sizeBytes);
  writer.end();
}
