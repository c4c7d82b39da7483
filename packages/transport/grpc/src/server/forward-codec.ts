// Hand-written codec of LogService.ForwardProduce, which carries most plain records of a cluster. A batch is
// copied only into its frame, and is a view of the received message.

import type { BufferPool } from '@tidemark/core';
import type {
  ForwardedBatchOutput,
  ForwardedResult,
  ForwardProduceRequestOutput,
  ForwardProduceResponse,
  ResponseError,
} from '@tidemark/messages';
import { ProduceStreamMessage } from '../client/produce-request.ts';
import { logService } from '../definitions.ts';
import {
  ForwardProduceRequestField,
  ForwardProduceResponseField,
  ForwardedBatchField,
  ForwardedResultField,
} from '../generated/wire-numbers.ts';
import { asSerializer } from '../grpc-internals/copied-message.ts';
import { MessageReader, MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';
import { ACKS, readAcks, writeError } from './produce-codec.ts';
import { EntryCounter } from './produce-limits.ts';

const EMPTY = Buffer.alloc(0);

function encodeRequest({ batches }: ForwardProduceRequestOutput): GatheredMessage {
  const writer = new MessageWriter();
  for (const batch of batches) {
    writer.begin(ForwardProduceRequestField.batches);
    writer.int(ForwardedBatchField.correlationId, batch.correlationId);
    writer.string(ForwardedBatchField.principal, batch.principal);
    writer.string(ForwardedBatchField.host, batch.host);
    writer.string(ForwardedBatchField.clientId, batch.clientId);
    writer.string(ForwardedBatchField.traceparent, batch.traceparent);
    writer.int(ForwardedBatchField.acks, ACKS.indexOf(batch.acks));
    writer.string(ForwardedBatchField.topicId, batch.topicId);
    writer.int(ForwardedBatchField.partition, batch.partition);
    writer.int(ForwardedBatchField.leaderEpoch, batch.leaderEpoch);
    writer.presentBytes(ForwardedBatchField.batch, batch.batch);
    if (batch.resendAgeMs !== undefined)
      writer.presentInt(ForwardedBatchField.resendAgeMs, batch.resendAgeMs);
    writer.string(ForwardedBatchField.transactionalId, batch.transactionalId);
    writer.end();
  }
  return writer.finish();
}

function readBatch(reader: MessageReader): ForwardedBatchOutput {
  const batch: ForwardedBatchOutput = {
    correlationId: 0,
    principal: '',
    host: '',
    clientId: '',
    traceparent: '',
    acks: 'ACKS_UNSPECIFIED',
    topicId: '',
    partition: 0,
    leaderEpoch: 0,
    batch: EMPTY,
    transactionalId: '',
  };
  while (reader.next()) {
    if (reader.field === ForwardedBatchField.correlationId) batch.correlationId = reader.int();
    else if (reader.field === ForwardedBatchField.principal) batch.principal = reader.string();
    else if (reader.field === ForwardedBatchField.host) batch.host = reader.string();
    else if (reader.field === ForwardedBatchField.clientId) batch.clientId = reader.string();
    else if (reader.field === ForwardedBatchField.traceparent) batch.traceparent = reader.string();
    else if (reader.field === ForwardedBatchField.acks) batch.acks = readAcks(reader);
    else if (reader.field === ForwardedBatchField.topicId) batch.topicId = reader.string();
    else if (reader.field === ForwardedBatchField.partition) batch.partition = reader.int32();
    else if (reader.field === ForwardedBatchField.leaderEpoch) batch.leaderEpoch = reader.int32();
    else if (reader.field === ForwardedBatchField.batch) batch.batch = reader.bytes();
    else if (reader.field === ForwardedBatchField.resendAgeMs) batch.resendAgeMs = reader.int();
    else if (reader.field === ForwardedBatchField.transactionalId) batch.transactionalId = reader.string();
    else reader.skip();
  }
  return batch;
}

function decodeRequest(bytes: Buffer): ForwardProduceRequestOutput {
  const entries = new EntryCounter();
  const batches: ForwardedBatchOutput[] = [];
  for (const reader = new MessageReader(bytes); reader.next();) {
    entries.add();
    if (reader.field === ForwardProduceRequestField.batches) batches.push(readBatch(reader.nested()));
    else reader.skip();
  }
  return { batches };
}

function encodeResponse({ results = [] }: ForwardProduceResponse): Buffer {
  const writer = new MessageWriter();
  for (const result of results) {
    writer.begin(ForwardProduceResponseField.results);
    writer.int(ForwardedResultField.correlationId, result.correlationId ?? 0);
    writer.int(ForwardedResultField.throttleMs, result.throttleMs ?? 0);
    if (result.error != null) writeError(writer, ForwardedResultField.error, result.error as ResponseError);
    writer.int(ForwardedResultField.baseOffset, result.baseOffset ?? 0);
    writer.bool(ForwardedResultField.duplicate, result.duplicate ?? false);
    writer.packedInts(ForwardedResultField.droppedRecords, result.droppedRecords ?? []);
    writer.int(ForwardedResultField.storedRecords, result.storedRecords ?? 0);
    writer.int(ForwardedResultField.acceptableRecords, result.acceptableRecords ?? 0);
    writer.end();
  }
  return writer.finish().toBuffer();
}

/**
 * Reads the usual results, which have only an offset. A message with any other field is left to protobufjs.
 */
function decodeResponse(bytes: Buffer): ForwardProduceResponse {
  const results: ForwardedResult[] = [];
  for (const list = new MessageReader(bytes); list.next();) {
    if (list.field !== ForwardProduceResponseField.results)
      return logService.ForwardProduce.responseDeserialize(bytes);
    const result = { correlationId: 0, baseOffset: 0 };
    for (const reader = list.nested(); reader.next();) {
      if (reader.field === ForwardedResultField.correlationId) result.correlationId = reader.int();
      else if (reader.field === ForwardedResultField.baseOffset) result.baseOffset = reader.int();
      else return logService.ForwardProduce.responseDeserialize(bytes);
    }
    results.push(result);
  }
  return { results };
}

/** The definition for both ends of the stream. A sent batch must not change until its result has arrived. */
export const forwardProduceMethod = {
  ...logService.ForwardProduce,
  requestSerialize: asSerializer(encodeRequest),
  requestDeserialize: decodeRequest,
  responseSerialize: encodeResponse,
  responseDeserialize: decodeResponse,
};

/**
 * Returns the definition for one outgoing stream, whose requests have pooled frames. Its correlation IDs must
 * rise, so that a result proves that its own frame and all earlier ones were sent.
 */
export function pooledForwardProduce(frames: BufferPool): typeof forwardProduceMethod {
  const sent: { readonly firstId: number; readonly message: ProduceStreamMessage }[] = [];
  return {
    ...forwardProduceMethod,
    requestSerialize: (request) => {
      const message = new ProduceStreamMessage(encodeRequest(request), () => undefined);
      message.useFrames(frames);
      sent.push({ firstId: request.batches[0]!.correlationId, message });
      return message.asBuffer();
    },
    responseDeserialize: (bytes) => {
      const response = decodeResponse(bytes);
      for (const { correlationId = 0 } of response.results ?? [])
        while (sent.length > 0 && sent[0]!.firstId <= correlationId) sent.shift()!.message.releaseFrame();
      return response;
    },
  };
}
