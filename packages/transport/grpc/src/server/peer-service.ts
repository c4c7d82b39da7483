// Hand-written codec of PeerService, for both ends of its streams. It does not look into the requests and
// responses that the messages carry, so a malformed one cannot fail the others.

import type { MethodDefinition } from '@grpc/grpc-js';
import type {
  ForwardCallsRequestOutput,
  ForwardCallsResponseOutput,
  ForwardedCallOutput,
  ForwardedOutcomeOutput,
} from '@tidemark/messages';
import { asSerializer } from '../grpc-internals/copied-message.ts';
import { MessageReader, MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';

const EMPTY = Buffer.alloc(0);

function encodeRequest({ calls }: ForwardCallsRequestOutput): GatheredMessage {
  const writer = new MessageWriter();
  for (const call of calls) {
    writer.begin(1);
    writer.int(1, call.id);
    writer.bool(2, call.cancel);
    writer.string(3, call.path);
    writer.string(4, call.principal);
    writer.string(5, call.host);
    writer.string(6, call.clientId);
    writer.int(7, call.timeoutMs);
    writer.compactBytes(8, call.request);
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
    if (reader.field === 1) call.id = reader.int();
    else if (reader.field === 2) call.cancel = reader.int() !== 0;
    else if (reader.field === 3) call.path = reader.string();
    else if (reader.field === 4) call.principal = reader.string();
    else if (reader.field === 5) call.host = reader.string();
    else if (reader.field === 6) call.clientId = reader.string();
    else if (reader.field === 7) call.timeoutMs = reader.int();
    else if (reader.field === 8) call.request = reader.bytes();
    else reader.skip();
  }
  return call;
}

function encodeResponse({ outcomes }: ForwardCallsResponseOutput): GatheredMessage {
  const writer = new MessageWriter();
  for (const outcome of outcomes) {
    writer.begin(1);
    writer.int(1, outcome.id);
    writer.int(2, outcome.errorCode);
    writer.string(3, outcome.errorMessage);
    writer.compactBytes(4, outcome.response);
    writer.end();
  }
  return writer.finish();
}

function readOutcome(reader: MessageReader): ForwardedOutcomeOutput {
  const outcome: ForwardedOutcomeOutput = { id: 0, errorCode: 0, errorMessage: '', response: EMPTY };
  while (reader.next()) {
    if (reader.field === 1) outcome.id = reader.int();
    else if (reader.field === 2) outcome.errorCode = reader.int32();
    else if (reader.field === 3) outcome.errorMessage = reader.string();
    else if (reader.field === 4) outcome.response = reader.bytes();
    else reader.skip();
  }
  return outcome;
}

function readList<Entry>(bytes: Buffer, read: (reader: MessageReader) => Entry): Entry[] {
  const entries: Entry[] = [];
  for (const reader = new MessageReader(bytes); reader.next();) {
    if (reader.field === 1) entries.push(read(reader.nested()));
    else reader.skip();
  }
  return entries;
}

const method = (name: string): MethodDefinition<ForwardCallsRequestOutput, ForwardCallsResponseOutput> => ({
  path: `/tidemark.internal.v1.PeerService/${name}`,
  requestStream: true,
  responseStream: true,
  requestSerialize: asSerializer(encodeRequest),
  requestDeserialize: (bytes) => ({ calls: readList(bytes, readCall) }),
  responseSerialize: asSerializer(encodeResponse),
  responseDeserialize: (bytes) => ({ outcomes: readList(bytes, readOutcome) }),
});

/** The decoded requests and responses are views of their message. */
export const peerService = {
  ForwardCalls: method('ForwardCalls'),
  ForwardBulkCalls: method('ForwardBulkCalls'),
};
