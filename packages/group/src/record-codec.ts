// Encodes records of `__consumer_offsets` as in Kafka: OffsetCommitKey v0-v1 and value v0-v4, GroupMetadataKey v2 and value v0-v3.
// `consumer/consumer-record-codec.ts` has the records of the new protocol, and `share/share-record-codec.ts` those of share groups. Returns
// UNSUPPORTED_VERSION for other key versions, which belong to other protocols such as streams groups, and CORRUPT_MESSAGE for malformed
// records.

import { MalformedRecord, KafkaReader, KafkaWriter } from '@tidemark/codec';
import {
  failure,
  topicIdFromBytes,
  topicIdToBytes,
  type DecodedRecord,
  type EncodedRecord,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import {
  decodeConsumerRecord,
  encodeConsumerRecord,
  isConsumerKeyVersion,
} from './consumer/consumer-record-codec.ts';
import { isConsumerRecord } from './consumer/consumer-record.ts';
import type { Generation, GroupId, InstanceId, MemberId } from './group-ids.ts';
import type {
  CommittedOffset,
  GroupRecord,
  PendingOffsetRecord,
  StoredGroup,
  StoredMember,
} from './group-record.ts';
import { decodeShareRecord, encodeShareRecord, isShareKeyVersion } from './share/share-record-codec.ts';

const OFFSET_KEY_VERSION = 1;
const GROUP_KEY_VERSION = 2;
/** Not in Kafka. Its tools skip records of unknown types. */
const PENDING_OFFSET_KEY_VERSION = 10_000;
/** The last version without tagged fields. */
const VALUE_VERSION = 3;
/** Used for offsets with a topic id, as in Kafka 4.1 (KAFKA-19141). Tools of Kafka 3.5 and later can read it and ignore the id. */
const TAGGED_VALUE_VERSION = 4;
const TOPIC_ID_TAG = 0;
const TOPIC_ID_BYTES = 16;
/** Not in Kafka, which ignores unknown tags. The value is empty. */
const RECREATED_TAG = 10_000;
/**
 * The expiry time. Kafka uses value version 1 for it, which has no topic ID. Earlier versions of Tidemark ignore the tag and apply
 * `offsets.retention.minutes`, as they do to every commit, so it needs no level of `metadata.version`.
 */
const EXPIRY_TAG = 10_001;

export function encodeGroupRecord(record: GroupRecord): EncodedRecord {
  if (isConsumerRecord(record)) {
    return record.isShare === true ? encodeShareRecord(record) : encodeConsumerRecord(record);
  }
  const key = new KafkaWriter();
  if (record.type === 'offset') {
    key.int16(OFFSET_KEY_VERSION);
    key.string(record.groupId);
    key.string(record.topic);
    key.int32(record.partition);
    return { key: key.finish(), value: record.value === undefined ? null : encodeOffset(record.value) };
  }
  if (record.type === 'pendingOffset') return encodePending(record, key);
  key.int16(GROUP_KEY_VERSION);
  key.string(record.groupId);
  return { key: key.finish(), value: record.value === undefined ? null : encodeGroup(record.value) };
}

function encodePending(record: PendingOffsetRecord, key: KafkaWriter): EncodedRecord {
  const { groupId, topic, partition, producerId, value } = record;
  key.int16(PENDING_OFFSET_KEY_VERSION);
  key.string(groupId);
  key.string(topic);
  key.int32(partition);
  key.int64(producerId);
  if (value === undefined) return { key: key.finish(), value: null };
  const writer = new KafkaWriter();
  writer.int16(0);
  writer.int16(value.producerEpoch);
  writer.bytes(encodeOffset(value.offset));
  return { key: key.finish(), value: writer.finish() };
}

function encodeOffset(value: CommittedOffset): Uint8Array {
  const { offset, leaderEpoch, metadata, commitTimestampMs, expireTimestampMs, topicId, isRecreated } = value;
  const fields: [tag: number, value: Uint8Array][] = [];
  if (topicId !== undefined) fields.push([TOPIC_ID_TAG, topicIdToBytes(topicId)]);
  if (topicId !== undefined && isRecreated === true) fields.push([RECREATED_TAG, new Uint8Array(0)]);
  if (expireTimestampMs !== undefined) {
    const expiry = new KafkaWriter();
    expiry.int64(expireTimestampMs);
    fields.push([EXPIRY_TAG, expiry.finish()]);
  }
  const isTagged = fields.length > 0;
  const writer = new KafkaWriter();
  writer.int16(isTagged ? TAGGED_VALUE_VERSION : VALUE_VERSION);
  writer.int64(offset);
  writer.int32(leaderEpoch);
  if (isTagged) writer.compactString(metadata);
  else writer.string(metadata);
  writer.int64(commitTimestampMs);
  if (isTagged) writer.taggedFields(fields);
  return writer.finish();
}

function encodeGroup(value: StoredGroup): Uint8Array {
  const writer = new KafkaWriter();
  writer.int16(VALUE_VERSION);
  writer.string(value.protocolType);
  writer.int32(value.generation);
  writer.nullableString(value.protocol);
  writer.nullableString(value.leader);
  writer.int64(value.stateTimestampMs);
  writer.array(value.members, (member) => {
    writer.string(member.memberId);
    writer.nullableString(member.instanceId);
    writer.string(member.clientId);
    writer.string(member.clientHost);
    writer.int32(member.rebalanceTimeoutMs);
    writer.int32(member.sessionTimeoutMs);
    writer.bytes(member.subscription);
    writer.bytes(member.assignment);
  });
  return writer.finish();
}

/** Keeps no reference to the bytes. */
export function decodeGroupRecord(key: Uint8Array, value: Uint8Array | null): DecodedRecord<GroupRecord> {
  try {
    return decode(new KafkaReader(key), value === null ? undefined : new KafkaReader(value));
  } catch (error) {
    if (error instanceof MalformedRecord) {
      return failure('CORRUPT_MESSAGE', `A record of __consumer_offsets ${error.message}.`);
    }
    throw error;
  }
}

function decode(key: KafkaReader, value: KafkaReader | undefined): DecodedRecord<GroupRecord> {
  const keyVersion = key.int16();
  if (keyVersion === PENDING_OFFSET_KEY_VERSION) return decodePending(key, value);
  if (isConsumerKeyVersion(keyVersion)) return decodeConsumer(keyVersion, key, value, decodeConsumerRecord);
  if (isShareKeyVersion(keyVersion)) return decodeConsumer(keyVersion, key, value, decodeShareRecord);
  if (keyVersion < 0 || keyVersion > GROUP_KEY_VERSION) return tooNew(`a key of version ${keyVersion}`);
  const groupId = key.string() as GroupId;
  const isGroup = keyVersion === GROUP_KEY_VERSION;
  const place = isGroup ? undefined : { topic: key.string(), partition: key.int32() as PartitionIndex };
  if (place !== undefined && place.partition < 0) throw new MalformedRecord('has a negative partition');
  atEnd(key);
  const version = value?.int16() ?? 0;
  const highest = isGroup ? VALUE_VERSION : TAGGED_VALUE_VERSION;
  if (version < 0 || version > highest) return tooNew(`a value of version ${version}`);
  const record: GroupRecord =
    place === undefined
      ? { type: 'group', groupId, value: value && decodeGroup(value, version) }
      : { type: 'offset', groupId, ...place, value: value && decodeOffset(value, version) };
  if (value !== undefined) atEnd(value);
  return { ok: true, record };
}

function decodeConsumer(
  keyVersion: number,
  key: KafkaReader,
  value: KafkaReader | undefined,
  read: typeof decodeConsumerRecord,
): DecodedRecord<GroupRecord> {
  const version = value?.int16() ?? 0;
  if (version !== 0) return tooNew(`a value of version ${version}`);
  const record = read(keyVersion, key, value);
  atEnd(key);
  if (value !== undefined) atEnd(value);
  return { ok: true, record };
}

function decodePending(key: KafkaReader, value: KafkaReader | undefined): DecodedRecord<GroupRecord> {
  const groupId = key.string() as GroupId;
  const place = { topic: key.string(), partition: key.int32() as PartitionIndex };
  const record = { type: 'pendingOffset', groupId, ...place, producerId: key.int64() } as const;
  atEnd(key);
  if (value === undefined) return { ok: true, record: { ...record, value: undefined } };
  const version = value.int16();
  if (version !== 0) return tooNew(`a value of version ${version}`);
  const producerEpoch = value.int16();
  const offset = new KafkaReader(value.bytes());
  const pending = { producerEpoch, offset: decodeOffset(offset, offset.int16()) };
  atEnd(offset);
  atEnd(value);
  return { ok: true, record: { ...record, value: pending } };
}

function decodeOffset(reader: KafkaReader, version: number): CommittedOffset {
  const offset = reader.int64();
  const leaderEpoch = version >= 3 ? reader.int32() : -1;
  const metadata = version >= 4 ? reader.compactString() : reader.string();
  const commitTimestampMs = reader.int64();
  const fields = version >= 4 ? reader.taggedFields() : new Map<number, Uint8Array>();
  const expiry = fields.get(EXPIRY_TAG);
  const expireTimestampMs =
    version === 1 ? reader.int64() : expiry === undefined ? -1 : new KafkaReader(expiry).int64();
  const value = {
    offset,
    leaderEpoch,
    metadata,
    commitTimestampMs,
    ...(expireTimestampMs < 0 ? {} : { expireTimestampMs }),
  };
  const topicId = decodeTopicId(fields.get(TOPIC_ID_TAG));
  if (topicId === undefined) return value;
  return fields.has(RECREATED_TAG) ? { ...value, topicId, isRecreated: true } : { ...value, topicId };
}

/** Kafka writes zeros if it does not know the topic id. */
function decodeTopicId(bytes: Uint8Array | undefined): TopicId | undefined {
  if (bytes === undefined) return undefined;
  if (bytes.length !== TOPIC_ID_BYTES)
    throw new MalformedRecord(`has a topic ID of ${bytes.length} bytes, not ${TOPIC_ID_BYTES}`);
  return bytes.every((byte) => byte === 0) ? undefined : topicIdFromBytes(bytes);
}

function decodeGroup(reader: KafkaReader, version: number): StoredGroup {
  return {
    protocolType: reader.string(),
    generation: reader.int32() as Generation,
    protocol: reader.nullableString(),
    leader: reader.nullableString() as MemberId | undefined,
    stateTimestampMs: version >= 2 ? reader.int64() : -1,
    members: reader.array(() => decodeMember(reader, version)),
  };
}

function decodeMember(reader: KafkaReader, version: number): StoredMember {
  const memberId = reader.string() as MemberId;
  const instanceId = version >= 3 ? (reader.nullableString() as InstanceId | undefined) : undefined;
  const clientId = reader.string();
  const clientHost = reader.string();
  const rebalanceTimeoutMs = version >= 1 ? reader.int32() : -1;
  const sessionTimeoutMs = reader.int32();
  return {
    memberId,
    instanceId,
    clientId,
    clientHost,
    // Before version 1, a single timeout was used for both.
    rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
    sessionTimeoutMs,
    subscription: reader.bytes(),
    assignment: reader.bytes(),
  };
}

function atEnd(reader: KafkaReader): void {
  if (reader.left > 0) throw new MalformedRecord(`has ${reader.left} unexpected bytes at its end`);
}

function tooNew(what: string): Failure {
  return failure(
    'UNSUPPORTED_VERSION',
    `__consumer_offsets has ${what}, which this version does not support. It was written by a newer version or another protocol: start this node with the newer version.`,
  );
}
