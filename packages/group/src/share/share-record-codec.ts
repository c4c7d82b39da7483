// Encodes the records of share groups as Kafka 4.3 does: `ShareGroupMemberMetadata` (key version 10), `ShareGroupMetadata` (11),
// `TargetAssignmentMetadata` (12), `TargetAssignmentMember` (13), `CurrentMemberAssignment` (14) and `StatePartitionMetadata` (15). All values
// have version 0 and tagged fields.

import { KafkaWriter, type KafkaReader } from '@tidemark/codec';
import { invariant, type EncodedRecord } from '@tidemark/core';
import type {
  ConsumerRecord,
  CurrentAssignment,
  InitializingTopic,
  SharedPartitions,
  StoredConsumer,
} from '../consumer/consumer-record.ts';
import { int64, readTopics, taggedInt64, writeTopics } from '../consumer/topic-partitions-codec.ts';
import type { GroupId, MemberId } from '../group-ids.ts';
import type { SharedTopic } from '../group-request.ts';

const keyVersions = {
  consumerMember: 10,
  consumerGroup: 11,
  targetEpoch: 12,
  targetAssignment: 13,
  currentAssignment: 14,
  sharedPartitions: 15,
} as const satisfies Partial<Record<ConsumerRecord['type'], number>>;

type ShareType = keyof typeof keyVersions;

const typeOf = new Map(
  Object.entries(keyVersions).map(([type, version]) => [version as number, type as ShareType]),
);

export const isShareKeyVersion = (version: number): boolean => typeOf.has(version);

const TIMESTAMP_TAG = 0;
/** Not in Kafka, which ignores unknown tags: `InitializingTopic.heardAtMs`. */
const HEARD_AT_TAG = 10_000;
/** Code of `STABLE` in Kafka's `MemberState`. Members of share groups have no other state. */
const STABLE = 0;

export function encodeShareRecord(record: ConsumerRecord): EncodedRecord {
  invariant(record.type !== 'topicPattern', 'share groups have no topic patterns');
  const key = new KafkaWriter();
  key.int16(keyVersions[record.type]);
  key.string(record.groupId);
  if ('memberId' in record) key.string(record.memberId);
  if (record.value === undefined) return { key: key.finish(), value: null };
  const writer = new KafkaWriter();
  writer.int16(0);
  switch (record.type) {
    case 'consumerGroup':
      writer.int32(record.value.epoch);
      writer.int64(record.value.topicsHash);
      writer.taggedFields([]);
      break;
    case 'consumerMember':
      writeMember(writer, record.value);
      break;
    case 'targetEpoch':
      writer.int32(record.value.epoch);
      writer.taggedFields([[TIMESTAMP_TAG, int64(record.value.timestampMs)]]);
      break;
    case 'targetAssignment':
      writeTopics(writer, record.value);
      writer.taggedFields([]);
      break;
    case 'currentAssignment':
      writer.int32(record.value.epoch);
      writer.int32(record.value.previousEpoch);
      writer.int8(STABLE);
      writeTopics(writer, new Set(record.value.assigned.keys()));
      writer.taggedFields([]);
      break;
    case 'sharedPartitions':
      writeShared(writer, record.value);
      break;
  }
  return { key: key.finish(), value: writer.finish() };
}

function writeMember(writer: KafkaWriter, { rack, clientId, clientHost, topics }: StoredConsumer): void {
  writer.nullableCompactString(rack);
  writer.compactString(clientId);
  writer.compactString(clientHost);
  writer.compactArray(topics, (topic) => writer.compactString(topic));
  writer.taggedFields([]);
}

function writeShared(writer: KafkaWriter, { initializing, initialized, deleting }: SharedPartitions): void {
  const writeTopic = ({ topicId, topic, partitions }: SharedTopic): void => {
    writer.uuid(topicId);
    writer.compactString(topic);
    writer.compactArray(partitions, (partition) => writer.int32(partition));
  };
  writer.compactArray(initializing, (topic) => {
    writeTopic(topic);
    writer.taggedFields([[HEARD_AT_TAG, int64(topic.heardAtMs)]]);
  });
  writer.compactArray(initialized, (topic) => {
    writeTopic(topic);
    writer.taggedFields([]);
  });
  writer.compactArray(deleting, ({ topicId, topic }) => {
    writer.uuid(topicId);
    writer.compactString(topic);
    writer.taggedFields([]);
  });
  writer.taggedFields([]);
}

/** `key` continues after its version, and `value` after its own, which must be 0. Throws `MalformedRecord`. */
export function decodeShareRecord(
  keyVersion: number,
  key: KafkaReader,
  value: KafkaReader | undefined,
): ConsumerRecord {
  const type = typeOf.get(keyVersion)!;
  const of = { groupId: key.string() as GroupId, isShare: true } as const;
  switch (type) {
    case 'consumerGroup': {
      if (value === undefined) return { type, ...of, value };
      const epoch = { epoch: value.int32(), topicsHash: value.int64() };
      value.taggedFields();
      return { type, ...of, value: epoch };
    }
    case 'consumerMember':
      return { type, ...of, memberId: key.string() as MemberId, value: value && readMember(value) };
    case 'targetEpoch': {
      if (value === undefined) return { type, ...of, value };
      const epoch = value.int32();
      return { type, ...of, value: { epoch, timestampMs: taggedInt64(value, TIMESTAMP_TAG) } };
    }
    case 'targetAssignment': {
      const memberId = key.string() as MemberId;
      const partitions = value && new Set(readTopics(value, 0).keys());
      value?.taggedFields();
      return { type, ...of, memberId, value: partitions };
    }
    case 'currentAssignment':
      return { type, ...of, memberId: key.string() as MemberId, value: value && readCurrent(value) };
    case 'sharedPartitions':
      return { type, ...of, value: value && readShared(value) };
  }
}

function readMember(reader: KafkaReader): StoredConsumer {
  const member = {
    rack: reader.nullableCompactString(),
    clientId: reader.compactString(),
    clientHost: reader.compactString(),
    topics: reader.compactArray(() => reader.compactString()),
  };
  reader.taggedFields();
  return {
    ...member,
    instanceId: undefined,
    pattern: undefined,
    rebalanceTimeoutMs: 0,
    assignor: undefined,
    classic: undefined,
  };
}

function readCurrent(reader: KafkaReader): CurrentAssignment {
  const epoch = reader.int32();
  const previousEpoch = reader.int32();
  reader.int8();
  const assigned = readTopics(reader, epoch);
  reader.taggedFields();
  return { epoch, previousEpoch, state: 'stable', assigned, revoking: new Map() };
}

function readShared(reader: KafkaReader): SharedPartitions {
  const readTopic = (): SharedTopic => ({
    topicId: reader.uuid(),
    topic: reader.compactString(),
    partitions: reader.compactArray(() => reader.int32()),
  });
  const initializing = reader.compactArray((): InitializingTopic => {
    const topic = readTopic();
    return { ...topic, heardAtMs: taggedInt64(reader, HEARD_AT_TAG) };
  });
  const initialized = reader.compactArray(() => {
    const topic = readTopic();
    reader.taggedFields();
    return topic;
  });
  const deleting = reader.compactArray(() => {
    const topic = { topicId: reader.uuid(), topic: reader.compactString() };
    reader.taggedFields();
    return topic;
  });
  reader.taggedFields();
  return { initializing, initialized, deleting };
}
