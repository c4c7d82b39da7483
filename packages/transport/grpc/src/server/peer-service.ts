// Hand-written codec of PeerService, for both ends of its streams. It does not look into the requests and
// responses that the messages carry, so a malformed one cannot fail the others.

import type { MethodDefinition } from '@grpc/grpc-js';
import type {
  ForwardCallsRequestOutput,
  ForwardCallsResponseOutput,
  ForwardedCallOutput,
  ForwardedOutcomeOutput,
} from '@tidemark/messages';
import {
  ForwardCallsRequestField,
  ForwardCallsResponseField,
  ForwardedCallField,
  ForwardedOutcomeField,
} from '../generated/wire-numbers.ts';
import { asSerializer } from '../grpc-internals/copied-message.ts';
import { MessageReader, MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';

const EMPTY = Buffer.alloc(0);

function encodeRequest({ calls }: ForwardCallsRequestOutput): GatheredMessage {
  const writer = new MessageWriter();
  for (const call of calls) {
    writer.begin(ForwardCallsRequestField.calls);
    writer.int(ForwardedCallField.id, call.id);
    writer.bool(ForwardedCallField.cancel, call.cancel);
    writer.string(ForwardedCallField.path, call.path);
    writer.string(ForwardedCallField.principal, call.principal);
    writer.string(ForwardedCallField.host, call.host);
    writer.string(ForwardedCallField.clientId, call.clientId);
    writer.int(ForwardedCallField.timeoutMs, call.timeoutMs);
    writer.compactBytes(ForwardedCallField.request, call.request);
    writer.end();
  }
  return writer.finish();
}

/** Returns an entry in which all other fields have their defaults. */
export const emptyForwardedCall = (id: number, cancel: boolean): ForwardedCallOutput => ({
  id,
  cancel,
  path: '',
  principal: '',
  host: '',
  clientId: '',
  timeoutMs: 0,
  request: EMPTY,
});

function readCall(reader: MessageReader): ForwardedCallOutput {
  const call = emptyForwardedCall(0, false);
  while (reader.next()) {
    if (reader.field === ForwardedCallField.id) call.id = reader.int();
    else if (reader.field === ForwardedCallField.cancel) call.cancel = reader.int() !== 0;
    else if (reader.field === ForwardedCallField.path) call.path = reader.string();
    else if (reader.field === ForwardedCallField.principal) call.principal = reader.string();
    else if (reader.field === ForwardedCallField.host) call.host = reader.string();
    else if (reader.field === ForwardedCallField.clientId) call.clientId = reader.string();
    else if (reader.field === ForwardedCallField.timeoutMs) call.timeoutMs = reader.int();
    else if (reader.field === ForwardedCallField.request) call.request = reader.bytes();
    else reader.skip();
  }
  return call;
}

function encodeResponse({ outcomes }: ForwardCallsResponseOutput): GatheredMessage {
  const writer = new MessageWriter();
  for (const outcome of outcomes) {
    writer.begin(ForwardCallsResponseField.outcomes);
    writer.int(ForwardedOutcomeField.id, outcome.id);
    writer.int(ForwardedOutcomeField.errorCode, outcome.errorCode);
    writer.string(ForwardedOutcomeField.errorMessage, outcome.errorMessage);
    writer.compactBytes(ForwardedOutcomeField.response, outcome.response);
    writer.end();
  }
  return writer.finish();
}

function readOutcome(reader: MessageReader): ForwardedOutcomeOutput {
  const outcome: ForwardedOutcomeOutput = { id: 0, errorCode: 0, errorMessage: '', response: EMPTY };
  while (reader.next()) {
    if (reader.field === ForwardedOutcomeField.id) outcome.id = reader.int();
    else if (reader.field === ForwardedOutcomeField.errorCode) outcome.errorCode = reader.int32();
    else if (reader.field === ForwardedOutcomeField.errorMessage) outcome.errorMessage = reader.string();
    else if (reader.field === ForwardedOutcomeField.response) outcome.response = reader.bytes();
    else reader.skip();
  }
  return outcome;
}

function readList<Entry>(bytes: Buffer, field: number, read: (reader: MessageReader) => Entry): Entry[] {
  const entries: Entry[] = [];
  for (const reader = new MessageReader(bytes); reader.next();) {
    if (reader.field === field) entries.push(read(reader.nested()));
    else reader.skip();
  }
  return entries;
}

const method = (name: string): MethodDefinition<ForwardCallsRequestOutput, ForwardCallsResponseOutput> => ({
  path: `/tidemark.internal.v1.PeerService/${name}`,
  requestStream: true,
  responseStream: true,
  requestSerialize: asSerializer(encodeRequest),
  requestDeserialize: (bytes) => ({ calls: readList(bytes, ForwardCallsRequestField.calls, readCall) }),
  responseSerialize: asSerializer(encodeResponse),
  responseDeserialize: (bytes) => ({
    outcomes: readList(bytes, ForwardCallsResponseField.outcomes, readOutcome),
  }),
});

/** The decoded requests and responses are views of their message. */
export const peerService = {
  ForwardCalls: method('ForwardCalls'),
  ForwardBulkCalls: method('ForwardBulkCalls'),
};
