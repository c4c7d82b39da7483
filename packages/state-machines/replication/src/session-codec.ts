// Binary encoding of the fetch session messages: version, type, then the fields in order (unsigned varints,
// with a length before bytes). Batches are sent unchanged. Messages of another version are rejected.

import {
  byteString,
  FieldReader,
  FieldWriter,
  integer,
  listOf,
  MalformedRecord,
  struct,
  text,
  uuid,
  type FieldCodec,
} from '@tidemark/codec';
import {
  errorName,
  errorTable,
  failure,
  isSparseView,
  MAX_INT32,
  unreachable,
  type BrokerEpoch,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import type { DivergingEpoch, FetchOutOfRange, FetchRejected } from './fetch-decision.ts';
import type {
  FollowerMessage,
  LeaderEntry,
  LeaderMessage,
  SessionId,
  SessionMessage,
  SlotAcknowledgement,
  SlotBatches,
  SlotLogStart,
  SlotProgress,
  FollowerSubscription,
} from './session-message.ts';

const VERSION = 3;
const SMALL_MESSAGE_BYTES = 128;
/** The usual size of a partition's response without its batches. */
const SMALL_RESPONSE_BYTES = 40;
/** Batches up to this size are copied into the message, which is cheaper than writing them separately. */
const MAX_COPIED_BYTES = 4 * 1024;

const count = integer<number>(Number.MAX_SAFE_INTEGER);
const offset = integer<Offset>(Number.MAX_SAFE_INTEGER);
const epoch = integer<LeaderEpoch>(MAX_INT32);

const subscription = struct<Omit<FollowerSubscription, 'hasConsumers'>>({
  slot: count,
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  leaderEpoch: epoch,
  fetchOffset: offset,
  lastFetchedEpoch: integer<LeaderEpoch | -1>(MAX_INT32, -1),
  acknowledgeableEnd: offset,
  logStartOffset: offset,
});

/** Encodes the error as its code, which is at least -1, plus 1. */
const failureCodec: FieldCodec<Failure> = {
  write: (writer, { error, message }) => {
    writer.unsigned(errorTable[error].code + 1);
    text.write(writer, message);
  },
  read: (reader) => failure(errorName(reader.unsigned(2 ** 15) - 1), text.read(reader)),
};

const divergingCodec = struct<Omit<DivergingEpoch, 'type'>>({ epoch, endOffset: offset });
const outOfRangeCodec = struct<Omit<FetchOutOfRange, 'type' | 'producers'>>({
  logStartOffset: offset,
  logEndOffset: offset,
});
const rejectedCodec = struct<Omit<FetchRejected, 'type'>>({ failure: failureCodec });

const response: FieldCodec<LeaderEntry['response']> = {
  write: (writer, value) => {
    switch (value.type) {
      case 'batches':
        writer.byte(value.offloadedEnd === undefined ? 1 : 9);
        if (value.offloadedEnd !== undefined) writer.unsigned(value.offloadedEnd);
        writer.unsigned(value.baseOffset);
        writeProgress(writer, value);
        // Only the size is written here. `writeLeader` adds the bytes of the batches.
        writer.unsigned(value.sizeBytes);
        break;
      case 'piece':
        writer.byte(8);
        writer.unsigned(value.sizeBytes);
        break;
      case 'progress':
        writer.byte(2);
        writeProgress(writer, value);
        break;
      case 'diverging':
        writer.byte(3);
        divergingCodec.write(writer, value);
        break;
      case 'copyAgain':
        writer.byte(7);
        break;
      case 'outOfRange':
        writer.byte(value.producers === undefined ? 4 : 6);
        outOfRangeCodec.write(writer, value);
        if (value.producers !== undefined) byteString.write(writer, value.producers);
        break;
      case 'rejected':
        writer.byte(5);
        rejectedCodec.write(writer, value);
        break;
      default:
        unreachable(value);
    }
  },
  read: (reader) => {
    switch (reader.byte()) {
      case 1:
        return readBatches(reader);
      case 9:
        return { offloadedEnd: readOffset(reader), ...readBatches(reader) };
      case 2:
        return readProgress(reader);
      case 3:
        return { type: 'diverging', ...divergingCodec.read(reader) };
      case 4:
        return { type: 'outOfRange', ...outOfRangeCodec.read(reader) };
      case 5:
        return { type: 'rejected', ...rejectedCodec.read(reader) };
      case 6:
        // The producer state is copied, because the buffer of the message may be reused after decoding.
        return {
          type: 'outOfRange',
          ...outOfRangeCodec.read(reader),
          producers: new Uint8Array(byteString.read(reader)),
        };
      case 7:
        return { type: 'copyAgain' };
      case 8: {
        const bytes = byteString.read(reader);
        return { type: 'piece', parts: [bytes], sizeBytes: bytes.length };
      }
      default:
        throw new MalformedRecord('has a response of an unknown kind');
    }
  },
};

const slotList = listOf(count);
const subscriptionList = listOf(subscription);
const logStartList = listOf(struct<SlotLogStart>({ slot: count, logStartOffset: offset }));

// These messages are sent for every batch and follower, in both directions. Their common fields are encoded
// explicitly, because a struct looks up fields by name, which would cost more than the rest of the message.

function readOffset(reader: FieldReader): Offset {
  return reader.unsigned() as Offset;
}

function writeProgress(
  writer: FieldWriter,
  { highWatermark, logStartOffset }: Pick<SlotProgress, 'highWatermark' | 'logStartOffset'>,
): void {
  writer.unsigned(highWatermark);
  writer.unsigned(logStartOffset);
}

function readProgress(reader: FieldReader): SlotProgress {
  const highWatermark = readOffset(reader);
  return { type: 'progress', highWatermark, logStartOffset: readOffset(reader) };
}

function readBatches(reader: FieldReader): SlotBatches {
  const baseOffset = readOffset(reader);
  const highWatermark = readOffset(reader);
  const logStartOffset = readOffset(reader);
  const bytes = byteString.read(reader);
  return {
    type: 'batches',
    baseOffset,
    highWatermark,
    logStartOffset,
    parts: [bytes],
    sizeBytes: bytes.length,
  };
}

function writeSession(writer: FieldWriter, { brokerEpoch, number }: SessionId): void {
  writer.unsigned(brokerEpoch);
  writer.unsigned(number);
}

function readSession(reader: FieldReader): SessionId {
  const brokerEpoch = reader.unsigned() as BrokerEpoch;
  return { brokerEpoch, number: reader.unsigned() };
}

function writeFollower(writer: FieldWriter, message: FollowerMessage): void {
  writeSession(writer, message.session);
  writer.unsigned(message.sequence);
  writer.unsigned(message.creditBytes);
  writer.unsigned((message.receipt ?? -1) + 1);
  slotList.write(writer, message.unsubscribed);
  subscriptionList.write(writer, message.subscribed);
  writer.unsigned(message.acknowledged.length);
  for (const { slot, endOffset } of message.acknowledged) {
    writer.unsigned(slot);
    writer.unsigned(endOffset);
  }
  logStartList.write(writer, message.logStarts);
  // The message ends with the list of slots that have consumers. The list is usually empty, and is then
  // omitted.
  const withConsumers = message.subscribed.filter(({ hasConsumers }) => hasConsumers);
  if (withConsumers.length > 0)
    slotList.write(
      writer,
      withConsumers.map(({ slot }) => slot),
    );
}

function readFollower(reader: FieldReader): FollowerMessage {
  const session = readSession(reader);
  const sequence = reader.unsigned();
  const creditBytes = reader.unsigned();
  const receipt = reader.unsigned() - 1;
  const unsubscribed = slotList.read(reader);
  const subscribed = subscriptionList.read(reader);
  const acknowledged: SlotAcknowledgement[] = [];
  for (let left = reader.count(); left > 0; left--) {
    const slot = reader.unsigned();
    acknowledged.push({ slot, endOffset: readOffset(reader) });
  }
  const logStarts = logStartList.read(reader);
  const message: FollowerMessage = {
    type: 'follower',
    session,
    sequence,
    creditBytes,
    unsubscribed,
    subscribed: reader.left === 0 ? subscribed : markConsumers(subscribed, new Set(slotList.read(reader))),
    acknowledged,
    logStarts,
  };
  return receipt < 0 ? message : { ...message, receipt };
}

function markConsumers(
  subscribed: readonly FollowerSubscription[],
  slots: ReadonlySet<number>,
): readonly FollowerSubscription[] {
  if (slots.size === 0) throw new MalformedRecord('has an empty list of slots with consumers');
  return subscribed.map((each) => (slots.has(each.slot) ? { ...each, hasConsumers: true } : each));
}

/**
 * Batch bytes that belong at byte position `at` of the writer's output. They become a separate part of the
 * message, which avoids a copy.
 */
interface Insertion {
  readonly at: number;
  readonly part: Uint8Array;
}

const isCopied = (part: Uint8Array): boolean => part.length <= MAX_COPIED_BYTES || isSparseView(part);

function writeLeader(writer: FieldWriter, message: LeaderMessage, insertions: Insertion[]): void {
  writeSession(writer, message.session);
  writer.unsigned(message.sequence);
  writer.unsigned(message.responses.length);
  for (const { slot, response: each } of message.responses) {
    writer.unsigned(slot);
    response.write(writer, each);
    if (!('parts' in each)) continue;
    for (const part of each.parts) {
      if (isCopied(part)) writer.bytes(part);
      else insertions.push({ at: writer.sizeBytes, part });
    }
  }
}

function readLeader(reader: FieldReader): LeaderMessage {
  const session = readSession(reader);
  const sequence = reader.unsigned();
  const responses: LeaderEntry[] = [];
  for (let left = reader.count(); left > 0; left--) {
    const slot = reader.unsigned();
    responses.push({ slot, response: response.read(reader) });
  }
  return { type: 'leader', session, sequence, responses };
}

/**
 * Returns the parts of the encoded message. Large batches are not copied. The first part starts with
 * `prefixBytes` zero bytes for the caller to fill in. `allocate` is called once, for the memory of the other
 * fields.
 */
export function encodeSessionMessage(
  message: SessionMessage,
  prefixBytes = 0,
  allocate = (bytes: number): Uint8Array => new Uint8Array(bytes),
): readonly Uint8Array[] {
  const insertions: Insertion[] = [];
  const writer = new FieldWriter(allocate(capacityFor(message) + prefixBytes));
  for (let at = 0; at < prefixBytes; at++) writer.byte(0);
  writer.unsigned(VERSION);
  switch (message.type) {
    case 'follower':
      writer.byte(1);
      writeFollower(writer, message);
      break;
    case 'leader':
      writer.byte(message.wantsReceipt === true ? 4 : 2);
      writeLeader(writer, message, insertions);
      break;
    case 'reset':
      writer.byte(3);
      writeSession(writer, message.session);
      break;
    default:
      unreachable(message);
  }
  return withInsertions(writer.handOver(), insertions);
}

function withInsertions(bytes: Uint8Array, insertions: readonly Insertion[]): readonly Uint8Array[] {
  if (insertions.length === 0) return [bytes];
  const parts: Uint8Array[] = [];
  let from = 0;
  for (const { at, part } of insertions) {
    if (at > from) parts.push(bytes.subarray(from, at));
    parts.push(part);
    from = at;
  }
  if (from < bytes.length) parts.push(bytes.subarray(from));
  return parts;
}

/**
 * Estimates the size of the write buffer. It includes the batches that are copied into the message, so that
 * growing the buffer does not copy them again.
 */
function capacityFor(message: SessionMessage): number {
  if (message.type !== 'leader') return SMALL_MESSAGE_BYTES;
  let bytes = SMALL_MESSAGE_BYTES;
  for (const { response: each } of message.responses) {
    bytes += SMALL_RESPONSE_BYTES;
    if ('parts' in each) for (const part of each.parts) if (isCopied(part)) bytes += part.length;
  }
  return bytes;
}

/** The batches are views of `bytes`. Fails with CORRUPT_MESSAGE or UNSUPPORTED_VERSION. */
export function decodeSessionMessage(
  bytes: Uint8Array,
): { readonly ok: true; readonly message: SessionMessage } | Failure {
  const reader = new FieldReader(bytes);
  try {
    if (reader.unsigned() !== VERSION) return unsupported();
    const message = readMessage(reader);
    if (message === undefined) return unsupported();
    if (reader.left > 0) throw new MalformedRecord(`has ${reader.left} unexpected bytes at its end`);
    return { ok: true, message };
  } catch (error) {
    if (error instanceof MalformedRecord) return failure('CORRUPT_MESSAGE', `A message ${error.message}.`);
    throw error;
  }
}

function readMessage(reader: FieldReader): SessionMessage | undefined {
  switch (reader.byte()) {
    case 1:
      return readFollower(reader);
    case 2:
      return readLeader(reader);
    case 3:
      return { type: 'reset', session: readSession(reader) };
    case 4:
      return { ...readLeader(reader), wantsReceipt: true };
    default:
      return undefined;
  }
}

function unsupported(): Failure {
  const message = 'The message comes from an incompatible version of Tidemark.';
  return failure('UNSUPPORTED_VERSION', message);
}
