// Encodes the records of groups with the new protocol as Kafka 4.3 does: `ConsumerGroupMetadata` (key version 3), `MemberMetadata` (5),
// `TargetAssignmentMetadata` (6), `TargetAssignmentMember` (7), `CurrentMemberAssignment` (8) and `RegularExpression` (16). All values have
// version 0 and tagged fields.

import { KafkaReader, KafkaWriter, MalformedRecord } from '@tidemark/codec';
import { invariant, type EncodedRecord } from '@tidemark/core';
import type { GroupId, InstanceId, MemberId } from '../group-ids.ts';
import type {
  ClassicMetadata,
  ConsumerMemberState,
  ConsumerRecord,
  CurrentAssignment,
  SharedPartitionsRecord,
  StoredConsumer,
} from './consumer-record.ts';
import { int64, readTopics, taggedInt64, writeTopics } from './topic-partitions-codec.ts';

const keyVersions = {
  consumerGroup: 3,
  consumerMember: 5,
  targetEpoch: 6,
  targetAssignment: 7,
  currentAssignment: 8,
  topicPattern: 16,
} as const satisfies Record<Exclude<ConsumerRecord['type'], 'sharedPartitions'>, number>;

const typeOf = new Map(
  Object.entries(keyVersions).map(([type, version]) => [version as number, type as keyof typeof keyVersions]),
);

export const isConsumerKeyVersion = (version: number): boolean => typeOf.has(version);

/** Kafka's codes in `MemberState`. */
const stateCodes: Readonly<Record<ConsumerMemberState, number>> = { stable: 0, unrevoked: 1, unreleased: 2 };

const TOPICS_HASH_TAG = 0;
const CLASSIC_TAG = 0;
const TIMESTAMP_TAG = 0;

export function encodeConsumerRecord(record: ConsumerRecord): EncodedRecord {
  invariant(record.type !== 'sharedPartitions', 'only share groups have shared partitions');
  const key = new KafkaWriter();
  key.int16(keyVersions[record.type]);
  key.string(record.groupId);
  if ('memberId' in record) key.string(record.memberId);
  if (record.type === 'topicPattern') key.string(record.pattern);
  if (record.value === undefined) return { key: key.finish(), value: null };
  const writer = new KafkaWriter();
  writer.int16(0);
  writeValue(writer, record);
  return { key: key.finish(), value: writer.finish() };
}

function writeValue(writer: KafkaWriter, record: Exclude<ConsumerRecord, SharedPartitionsRecord>): void {
  switch (record.type) {
    case 'consumerGroup':
      writer.int32(record.value!.epoch);
      writer.taggedFields([[TOPICS_HASH_TAG, int64(record.value!.topicsHash)]]);
      return;
    case 'consumerMember':
      writeMember(writer, record.value!);
      return;
    case 'targetEpoch':
      writer.int32(record.value!.epoch);
      writer.taggedFields([[TIMESTAMP_TAG, int64(record.value!.timestampMs)]]);
      return;
    case 'targetAssignment':
      writeTopics(writer, record.value!);
      writer.taggedFields([]);
      return;
    case 'currentAssignment':
      writeCurrent(writer, record.value!);
      return;
    case 'topicPattern':
      writer.compactArray(record.value!.topics, (topic) => writer.compactString(topic));
      writer.int64(0);
      writer.int64(record.value!.timestampMs);
      writer.taggedFields([]);
      return;
  }
}

function writeMember(writer: KafkaWriter, member: StoredConsumer): void {
  writer.nullableCompactString(member.instanceId);
  writer.nullableCompactString(member.rack);
  writer.compactString(member.clientId);
  writer.compactString(member.clientHost);
  writer.compactArray(member.topics, (topic) => writer.compactString(topic));
  writer.nullableCompactString(member.pattern);
  writer.int32(member.rebalanceTimeoutMs);
  writer.nullableCompactString(member.assignor);
  writer.taggedFields(member.classic === undefined ? [] : [[CLASSIC_TAG, classicBytes(member.classic)]]);
}

function classicBytes({ sessionTimeoutMs, protocols }: ClassicMetadata): Uint8Array {
  const writer = new KafkaWriter();
  // The field is nullable, so a byte tells whether it has a value.
  writer.int8(1);
  writer.int32(sessionTimeoutMs);
  writer.compactArray(protocols, ({ name, metadata }) => {
    writer.compactString(name);
    writer.compactBytes(metadata);
    writer.taggedFields([]);
  });
  writer.taggedFields([]);
  return writer.finish();
}

function writeCurrent(writer: KafkaWriter, current: CurrentAssignment): void {
  writer.int32(current.epoch);
  writer.int32(current.previousEpoch);
  writer.int8(stateCodes[current.state]);
  writeTopics(writer, current.assigned);
  writeTopics(writer, current.revoking);
  writer.taggedFields([]);
}

/** `key` continues after its version, and `value` after its own, which must be 0. Throws `MalformedRecord`. */
export function decodeConsumerRecord(
  keyVersion: number,
  key: KafkaReader,
  value: KafkaReader | undefined,
): ConsumerRecord {
  const type = typeOf.get(keyVersion)!;
  const groupId = key.string() as GroupId;
  switch (type) {
    case 'consumerGroup':
      return { type, groupId, value: value && readEpoch(value) };
    case 'consumerMember':
      return { type, groupId, memberId: key.string() as MemberId, value: value && readMember(value) };
    case 'targetEpoch': {
      if (value === undefined) return { type, groupId, value };
      const epoch = value.int32();
      return { type, groupId, value: { epoch, timestampMs: taggedInt64(value, TIMESTAMP_TAG) } };
    }
    case 'targetAssignment': {
      const memberId = key.string() as MemberId;
      const partitions = value && new Set(readTopics(value, 0).keys());
      value?.taggedFields();
      return { type, groupId, memberId, value: partitions };
    }
    case 'currentAssignment':
      return { type, groupId, memberId: key.string() as MemberId, value: value && readCurrent(value) };
    case 'topicPattern': {
      const pattern = key.string();
      if (value === undefined) return { type, groupId, pattern, value };
      const topics = value.compactArray(() => value.compactString());
      value.int64();
      const timestampMs = value.int64();
      value.taggedFields();
      return { type, groupId, pattern, value: { topics, timestampMs } };
    }
  }
}

function readEpoch(reader: KafkaReader) {
  const epoch = reader.int32();
  return { epoch, topicsHash: taggedInt64(reader, TOPICS_HASH_TAG) };
}

function readMember(reader: KafkaReader): StoredConsumer {
  const member = {
    instanceId: reader.nullableCompactString() as InstanceId | undefined,
    rack: reader.nullableCompactString(),
    clientId: reader.compactString(),
    clientHost: reader.compactString(),
    topics: reader.compactArray(() => reader.compactString()),
    pattern: reader.nullableCompactString(),
    rebalanceTimeoutMs: reader.int32(),
    assignor: reader.nullableCompactString(),
  };
  const classic = reader.taggedFields().get(CLASSIC_TAG);
  return { ...member, classic: classic && readClassic(new KafkaReader(classic)) };
}

function readClassic(reader: KafkaReader): ClassicMetadata | undefined {
  if (reader.int8() < 0) return undefined;
  const sessionTimeoutMs = reader.int32();
  const protocols = reader.compactArray(() => {
    const protocol = { name: reader.compactString(), metadata: reader.compactBytes() };
    reader.taggedFields();
    return protocol;
  });
  return { sessionTimeoutMs, protocols };
}

function readCurrent(reader: KafkaReader): CurrentAssignment {
  const epoch = reader.int32();
  const previousEpoch = reader.int32();
  const code = reader.int8();
  const [state] = Object.entries(stateCodes).find(([, each]) => each === code) ?? [];
  if (state === undefined) throw new MalformedRecord(`has the unknown member state ${code}`);
  const assigned = readTopics(reader, epoch);
  const revoking = readTopics(reader, epoch);
  reader.taggedFields();
  return { epoch, previousEpoch, state: state as ConsumerMemberState, assigned, revoking };
}
