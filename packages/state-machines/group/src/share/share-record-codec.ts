// Encodes the records of share groups as Kafka 4.3 does: `ShareGroupMemberMetadata` (key version 10),
// `ShareGroupMetadata` (11), `TargetAssignmentMetadata` (12), `TargetAssignmentMember` (13),
// `CurrentMemberAssignment` (14) and `StatePartitionMetadata` (15). All values have version 0 and tagged
// fields.

import { storedTypes, versionOf } from '@tidemark/codec';
import { invariant, type EncodedRecord } from '@tidemark/core';
import {
  assignedTopics,
  fromTopics,
  groupKey,
  memberKey,
  targetAssignmentValue,
  targetEpochValue,
  toTopics,
  valueFormat,
} from '../consumer/assignment-formats.ts';
import type {
  ConsumerGroupRecord,
  CurrentAssignment,
  InitializingTopic,
  StoredConsumer,
} from '../consumer/consumer-group-record.ts';

const { array, int8, int32, int64, optional, string, struct, tag, topicId } = storedTypes;

const keyVersions = {
  consumerMember: 10,
  consumerGroup: 11,
  targetEpoch: 12,
  targetAssignment: 13,
  currentAssignment: 14,
  sharedPartitions: 15,
} as const satisfies Partial<Record<ConsumerGroupRecord['type'], number>>;

type ShareType = keyof typeof keyVersions;

const typeOf = new Map(
  Object.entries(keyVersions).map(([type, version]) => [version as number, type as ShareType]),
);

export const isShareKeyVersion = (version: number): boolean => typeOf.has(version);

/** Code of `STABLE` in Kafka's `MemberState`. Members of share groups have no other state. */
const STABLE = 0;

const groupValue = valueFormat(struct({ epoch: int32, topicsHash: int64 }));

const memberValue = valueFormat(
  struct({
    rack: optional(string),
    clientId: string,
    clientHost: string,
    topics: array(string),
  }).map<StoredConsumer>(
    (fields) => ({
      ...fields,
      instanceId: undefined,
      pattern: undefined,
      rebalanceTimeoutMs: 0,
      assignor: undefined,
      classic: undefined,
    }),
    (member) => member,
  ),
);

const currentValue = valueFormat(
  struct({
    epoch: int32,
    previousEpoch: int32,
    state: int8,
    assigned: assignedTopics,
  }).map<CurrentAssignment>(
    (fields) => ({
      ...fields,
      state: 'stable',
      assigned: fromTopics(fields.assigned, fields.epoch),
      revoking: new Map(),
    }),
    (value) => ({ ...value, state: STABLE, assigned: toTopics(new Set(value.assigned.keys())) }),
  ),
);

const sharedTopic = { topicId, topic: string, partitions: array(int32) };
/** `heardAtMs` is not in Kafka, which ignores unknown tags. */
const initializingTopic = struct({ ...sharedTopic, heardAtMs: tag(10_000, int64) }).map<InitializingTopic>(
  (fields) => ({ ...fields, heardAtMs: fields.heardAtMs ?? 0 }),
  (topic) => topic,
);

const sharedValue = valueFormat(
  struct({
    initializing: array(initializingTopic),
    initialized: array(struct(sharedTopic)),
    deleting: array(struct({ topicId, topic: string })),
  }),
);

export function encodeShareRecord(record: ConsumerGroupRecord): EncodedRecord {
  invariant(record.type !== 'topicPattern', 'share groups have no topic patterns');
  const version = keyVersions[record.type];
  switch (record.type) {
    case 'consumerGroup':
      return { key: groupKey.encode(record, version), value: groupValue.encodeValue(record.value) };
    case 'consumerMember':
      return { key: memberKey.encode(record, version), value: memberValue.encodeValue(record.value) };
    case 'targetEpoch':
      return { key: groupKey.encode(record, version), value: targetEpochValue.encodeValue(record.value) };
    case 'targetAssignment':
      return {
        key: memberKey.encode(record, version),
        value: targetAssignmentValue.encodeValue(record.value),
      };
    case 'currentAssignment':
      return { key: memberKey.encode(record, version), value: currentValue.encodeValue(record.value) };
    case 'sharedPartitions':
      return { key: groupKey.encode(record, version), value: sharedValue.encodeValue(record.value) };
  }
}

/** The version of `value` must be 0. Throws `MalformedRecord`. */
export function decodeShareRecord(key: Uint8Array, value: Uint8Array | null): ConsumerGroupRecord {
  const type = typeOf.get(versionOf(key))!;
  switch (type) {
    case 'consumerGroup':
      return { type, ...groupKey.decode(key), isShare: true, value: groupValue.decodeValue(value) };
    case 'consumerMember':
      return { type, ...memberKey.decode(key), isShare: true, value: memberValue.decodeValue(value) };
    case 'targetEpoch':
      return { type, ...groupKey.decode(key), isShare: true, value: targetEpochValue.decodeValue(value) };
    case 'targetAssignment':
      return {
        type,
        ...memberKey.decode(key),
        isShare: true,
        value: targetAssignmentValue.decodeValue(value),
      };
    case 'currentAssignment':
      return { type, ...memberKey.decode(key), isShare: true, value: currentValue.decodeValue(value) };
    case 'sharedPartitions':
      return { type, ...groupKey.decode(key), isShare: true, value: sharedValue.decodeValue(value) };
  }
}
