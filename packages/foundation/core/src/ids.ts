// Branded ids, so that the compiler distinguishes offsets, epochs and broker ids, which are all numbers.
//
// Offsets and timestamps are int64 on the wire and on disk, and numbers up to 2^53 - 1 in memory (at one
// million records a second, offsets last 285 years). The functions below check the range.

declare const brand: unique symbol;
export type Brand<T, Name extends string> = T & { readonly [brand]: Name };

/** Position of a record in a partition, 0 .. 2^53 - 1. */
export type Offset = Brand<number, 'Offset'>;
/** Generation of a partition's leadership, 0 .. 2^31 - 1; -1 on the wire means "not known". */
export type LeaderEpoch = Brand<number, 'LeaderEpoch'>;
/** Version of a partition's leader and ISR, raised by every change the controller makes to it. */
export type PartitionEpoch = Brand<number, 'PartitionEpoch'>;
/** Raft term of the controller quorum, 0 .. 2^31 - 1. */
export type Term = Brand<number, 'Term'>;
/** `node.id` of a process in the broker role, 0 .. 2^31 - 1. */
export type BrokerId = Brand<number, 'BrokerId'>;
/** One per incarnation of a broker: the offset of its registration record. */
export type BrokerEpoch = Brand<number, 'BrokerEpoch'>;
/** A UUID in Kafka's text form: its 16 bytes as 22 characters of unpadded base64url. */
export type TopicId = Brand<string, 'TopicId'>;
/** `[a-zA-Z0-9._-]{1,249}`, except `.` and `..`. */
export type TopicName = Brand<string, 'TopicName'>;
/** Index of a partition in its topic, 0 .. 2^31 - 1. */
export type PartitionIndex = Brand<number, 'PartitionIndex'>;
/** Id of an idempotent producer; -1 on the wire means "not idempotent". */
export type ProducerId = Brand<number, 'ProducerId'>;
/** Generation of a producer id, 0 .. 32767. */
export type ProducerEpoch = Brand<number, 'ProducerEpoch'>;
/** Milliseconds since the Unix epoch; -1 means "none". */
export type TimestampMs = number;

export const MAX_INT32 = 2 ** 31 - 1;
const MAX_INT16 = 2 ** 15 - 1;

function checked(value: number, maximum: number, what: string): number {
  if (!Number.isSafeInteger(value) || value < 0 || value > maximum) {
    throw new RangeError(`${what} must be an integer from 0 to ${maximum}, but is ${value}`);
  }
  return value;
}

export const offset = (value: number): Offset =>
  checked(value, Number.MAX_SAFE_INTEGER, 'an offset') as Offset;
export const leaderEpoch = (value: number): LeaderEpoch =>
  checked(value, MAX_INT32, 'a leader epoch') as LeaderEpoch;
export const brokerId = (value: number): BrokerId => checked(value, MAX_INT32, 'a broker id') as BrokerId;
export const partitionIndex = (value: number): PartitionIndex =>
  checked(value, MAX_INT32, 'a partition index') as PartitionIndex;
export const producerId = (value: number): ProducerId =>
  checked(value, Number.MAX_SAFE_INTEGER, 'a producer id') as ProducerId;
export const producerEpoch = (value: number): ProducerEpoch =>
  checked(value, MAX_INT16, 'a producer epoch') as ProducerEpoch;

/**
 * Lowest producer ID that brokers use to deliver scheduled records and to resend dead letters. The producer
 * IDs of clients never get this high.
 */
export const FIRST_INTERNAL_PRODUCER_ID = 2 ** 52;

/** Kafka's rule for topic names (`org.apache.kafka.common.internals.Topic`). */
const TOPIC_NAME_PATTERN = /^[a-zA-Z0-9._-]{1,249}$/;

export function isTopicName(text: string): text is TopicName {
  return TOPIC_NAME_PATTERN.test(text) && text !== '.' && text !== '..';
}

/** Returns `TOPIC-PARTITION`, Kafka's name of a partition in messages and of its directory. */
export function partitionName(topic: string, partition: number): string {
  return `${topic}-${partition}`;
}

const TOPIC_ID_PATTERN = /^[A-Za-z0-9_-]{21}[AQgw]$/;

export function isTopicId(text: string): text is TopicId {
  return TOPIC_ID_PATTERN.test(text);
}

const BASE64URL = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

/** Converts 16 bytes to the text form. Throws RangeError for any other length. */
export function topicIdFromBytes(bytes: Uint8Array): TopicId {
  if (bytes.length !== 16) throw new RangeError(`a topic ID must have 16 bytes, but has ${bytes.length}`);
  return readUuid(bytes, 0) as TopicId;
}

/** The text form of the 16 bytes that start at `from`. */
export function readUuid(bytes: Uint8Array, from: number): string {
  const codes = new Array<number>(22);
  for (let at = from, next = 0; next < 20; at += 3) {
    const group = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
    for (let shift = 18; shift >= 0; shift -= 6) codes[next++] = BASE64URL.charCodeAt((group >> shift) & 63);
  }
  codes[20] = BASE64URL.charCodeAt(bytes[from + 15]! >> 2);
  codes[21] = BASE64URL.charCodeAt((bytes[from + 15]! & 3) << 4);
  // The string is built in one call, because V8 compares and hashes concatenated strings slowly.
  return String.fromCharCode(...codes);
}

/** The 6-bit value of each base64url character by character code; -1 if invalid. */
const SEXTETS = new Int8Array(128).fill(-1);
for (let sextet = 0; sextet < BASE64URL.length; sextet++) SEXTETS[BASE64URL.charCodeAt(sextet)] = sextet;

const sextetAt = (text: string, at: number): number => SEXTETS[text.charCodeAt(at)] ?? -1;

/** Converts a topic id to its 16 bytes. */
export function topicIdToBytes(id: TopicId): Uint8Array {
  const bytes = new Uint8Array(16);
  writeUuid(bytes, 0, id.padEnd(22, 'A'));
  return bytes;
}

/**
 * Writes the 16 bytes of a UUID, starting at `from`. Returns false unless `id` has 22 characters of
 * base64url.
 */
export function writeUuid(bytes: Uint8Array, from: number, id: string): boolean {
  let seen = 0;
  for (let at = from, next = 0; next < 20; next += 4) {
    const group =
      (sextetAt(id, next) << 18) |
      (sextetAt(id, next + 1) << 12) |
      (sextetAt(id, next + 2) << 6) |
      sextetAt(id, next + 3);
    seen |= group;
    bytes[at++] = group >> 16;
    bytes[at++] = group >> 8;
    bytes[at++] = group;
  }
  const last = (sextetAt(id, 20) << 2) | (sextetAt(id, 21) >> 4);
  bytes[from + 15] = last;
  return id.length === 22 && (seen | last) >= 0;
}

/** A partition of whichever topic has this name now. */
export interface TopicPartition {
  readonly topic: string;
  readonly partition: PartitionIndex;
}

/**
 * Identifies a partition by topic ID, so it never refers to a topic that was recreated under the same name.
 */
export interface TopicIdPartition {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}
