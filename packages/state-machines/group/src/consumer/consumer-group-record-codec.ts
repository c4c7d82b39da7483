// Encodes the records of groups with the consumer protocol as Kafka 4.3 does: `ConsumerGroupMetadata` (key
// version 3), `MemberMetadata` (5), `TargetAssignmentMetadata` (6), `TargetAssignmentMember` (7),
// `CurrentMemberAssignment` (8) and `RegularExpression` (16). All values have version 0 and tagged fields.

import { StoredFormat, storedTypes, versionOf } from '@tidemark/codec';
import { invariant, type EncodedRecord } from '@tidemark/core';
import type { GroupId, InstanceId } from '../group-ids.ts';
import {
  assignedTopics,
  fromTopics,
  groupKey,
  memberKey,
  targetAssignmentValue,
  targetEpochValue,
  toTopics,
  valueFormat,
} from './assignment-formats.ts';
import type {
  ConsumerMemberState,
  ConsumerGroupRecord,
  CurrentAssignment,
  StoredConsumer,
} from './consumer-group-record.ts';

const { array, branded, bytes, coded, int32, int64, optional, string, struct, tag } = storedTypes;

const keyVersions = {
  consumerGroup: 3,
  consumerMember: 5,
  targetEpoch: 6,
  targetAssignment: 7,
  currentAssignment: 8,
  topicPattern: 16,
} as const satisfies Record<Exclude<ConsumerGroupRecord['type'], 'sharedPartitions'>, number>;

const typeOf = new Map(
  Object.entries(keyVersions).map(([type, version]) => [version as number, type as keyof typeof keyVersions]),
);

export const isConsumerKeyVersion = (version: number): boolean => typeOf.has(version);

const groupValue = valueFormat(
  struct({ epoch: int32, topicsHash: tag(0, int64) }).map<{ epoch: number; topicsHash: number }>(
    ({ epoch, topicsHash = 0 }) => ({ epoch, topicsHash }),
    (value) => value,
  ),
);

const classicMetadata = struct({
  sessionTimeoutMs: int32,
  protocols: array(struct({ name: string, metadata: bytes })),
});

const memberValue = valueFormat(
  struct({
    instanceId: optional(branded<InstanceId>(string)),
    rack: optional(string),
    clientId: string,
    clientHost: string,
    topics: array(string),
    pattern: optional(string),
    rebalanceTimeoutMs: int32,
    assignor: optional(string),
    classic: tag(0, optional(classicMetadata)),
    sessionTimeoutMs: tag(10_000, int32),
  }).map<StoredConsumer>(
    ({ sessionTimeoutMs, ...rest }) =>
      sessionTimeoutMs === undefined ? rest : { ...rest, sessionTimeoutMs },
    (value) => ({ ...value, sessionTimeoutMs: value.sessionTimeoutMs }),
  ),
);

const currentValue = valueFormat(
  struct({
    epoch: int32,
    previousEpoch: int32,
    /** Kafka's `MemberState`. */
    state: coded<ConsumerMemberState>('member state', { stable: 0, unrevoked: 1, unreleased: 2 }),
    assigned: assignedTopics,
    revoking: assignedTopics,
  }).map<CurrentAssignment>(
    (fields) => ({
      ...fields,
      assigned: fromTopics(fields.assigned, fields.epoch),
      revoking: fromTopics(fields.revoking, fields.epoch),
    }),
    (value) => ({ ...value, assigned: toTopics(value.assigned), revoking: toTopics(value.revoking) }),
  ),
);

const patternKey = new StoredFormat(struct({ groupId: branded<GroupId>(string), pattern: string }));
const patternValue = valueFormat(
  struct({ topics: array(string), metadataOffset: int64.or(0), timestampMs: int64 }).map(
    ({ topics, timestampMs }) => ({ topics, timestampMs }),
    (value: { topics: readonly string[]; timestampMs: number }) => value,
  ),
);

export function encodeConsumerGroupRecord(record: ConsumerGroupRecord): EncodedRecord {
  invariant(record.type !== 'sharedPartitions', 'only share groups have shared partitions');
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
    case 'topicPattern':
      return { key: patternKey.encode(record, version), value: patternValue.encodeValue(record.value) };
  }
}

/** The version of `value` must be 0. Throws `MalformedRecord`. */
export function decodeConsumerGroupRecord(key: Uint8Array, value: Uint8Array | null): ConsumerGroupRecord {
  const type = typeOf.get(versionOf(key))!;
  switch (type) {
    case 'consumerGroup':
      return { type, ...groupKey.decode(key), value: groupValue.decodeValue(value) };
    case 'consumerMember':
      return { type, ...memberKey.decode(key), value: memberValue.decodeValue(value) };
    case 'targetEpoch':
      return { type, ...groupKey.decode(key), value: targetEpochValue.decodeValue(value) };
    case 'targetAssignment':
      return { type, ...memberKey.decode(key), value: targetAssignmentValue.decodeValue(value) };
    case 'currentAssignment':
      return { type, ...memberKey.decode(key), value: currentValue.decodeValue(value) };
    case 'topicPattern':
      return { type, ...patternKey.decode(key), value: patternValue.decodeValue(value) };
  }
}
