// Encodes records of `__consumer_offsets` as in Kafka: OffsetCommitKey v0-v1 and value v0-v4,
// GroupMetadataKey v2 and value v0-v3. `consumer/consumer-group-record-codec.ts` has the records of the
// consumer protocol, and `share/share-record-codec.ts` those of share groups. Returns UNSUPPORTED_VERSION for
// other key versions, which belong to other protocols such as streams groups, and CORRUPT_MESSAGE for
// malformed records.

import { MalformedRecord, StoredFormat, storedTypes, versionOf } from '@tidemark/codec';
import {
  failure,
  FIRST_OWN_KEY_VERSION,
  topicIdFromBytes,
  topicIdToBytes,
  type DecodedShardRecord,
  type EncodedRecord,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { groupKey } from './consumer/assignment-formats.ts';
import {
  decodeConsumerGroupRecord,
  encodeConsumerGroupRecord,
  isConsumerKeyVersion,
} from './consumer/consumer-group-record-codec.ts';
import { isConsumerGroupRecord } from './consumer/consumer-group-record.ts';
import type { Generation, GroupId, InstanceId, MemberId } from './group-ids.ts';
import type { CommittedOffset, GroupRecord, PendingOffsetRecord, StoredMember } from './group-record.ts';
import { decodeShareRecord, encodeShareRecord, isShareKeyVersion } from './share/share-record-codec.ts';

const { array, branded, bytes, int16, int32, int64, optional, rest, string, struct, tag } = storedTypes;

const OFFSET_KEY_VERSION = 1;
const GROUP_KEY_VERSION = 2;
const PENDING_OFFSET_KEY_VERSION = FIRST_OWN_KEY_VERSION;
/** The last version without tagged fields. */
const VALUE_VERSION = 3;
/**
 * Used for offsets with a topic id, as in Kafka 4.1 (KAFKA-19141). Tools of Kafka 3.5 and later can read it
 * and ignore the id.
 */
const TAGGED_VALUE_VERSION = 4;
const TOPIC_ID_BYTES = 16;

const offsetKeyFields = {
  groupId: branded<GroupId>(string),
  topic: string,
  partition: branded<PartitionIndex>(int32),
};
const offsetKey = new StoredFormat(struct(offsetKeyFields));
const offsetValue = new StoredFormat(
  struct({
    offset: int64,
    leaderEpoch: int32.or(-1).since(3),
    metadata: string,
    commitTimestampMs: int64,
    v1ExpireTimestampMs: int64.or(-1).since(1).until(1),
    topicIdBytes: tag(0, rest),
    /** An empty tag whose presence means `isRecreated`. Kafka does not have it, and ignores unknown tags. */
    recreated: tag(10_000, rest),
    /** Not in Kafka, which uses value version 1 for the expiry time. That version has no topic ID. */
    expireTimestampMs: tag(10_001, int64),
    /** An empty tag whose presence means `isMoved`. */
    moved: tag(10_002, rest),
  }),
  { lastVersion: TAGGED_VALUE_VERSION, flexibleSince: TAGGED_VALUE_VERSION },
);

const pendingKey = new StoredFormat(struct({ ...offsetKeyFields, producerId: int64 }));
/** `offset` contains an `offsetValue`. */
const pendingValue = new StoredFormat(struct({ producerEpoch: int16, offset: bytes }));

const member = struct({
  memberId: branded<MemberId>(string),
  instanceId: optional(branded<InstanceId>(string)).since(3),
  clientId: string,
  clientHost: string,
  rebalanceTimeoutMs: int32.or(-1).since(1),
  sessionTimeoutMs: int32,
  subscription: bytes,
  assignment: bytes,
}).map<StoredMember>(
  // Before version 1, the session timeout also served as the rebalance timeout.
  (fields) =>
    fields.rebalanceTimeoutMs < 0 ? { ...fields, rebalanceTimeoutMs: fields.sessionTimeoutMs } : fields,
  (value) => value,
);

const groupValue = new StoredFormat(
  struct({
    protocolType: string,
    generation: branded<Generation>(int32),
    protocol: optional(string),
    leader: optional(branded<MemberId>(string)),
    stateTimestampMs: int64.or(-1).since(2),
    members: array(member),
  }),
  { lastVersion: VALUE_VERSION },
);

export function encodeGroupRecord(record: GroupRecord): EncodedRecord {
  if (isConsumerGroupRecord(record)) {
    return record.isShare === true ? encodeShareRecord(record) : encodeConsumerGroupRecord(record);
  }
  switch (record.type) {
    case 'offset':
      return {
        key: offsetKey.encode(record, OFFSET_KEY_VERSION),
        value: record.value === undefined ? null : encodeOffset(record.value),
      };
    case 'pendingOffset':
      return {
        key: pendingKey.encode(record, PENDING_OFFSET_KEY_VERSION),
        value: pendingValue.encodeValue(
          record.value && { ...record.value, offset: encodeOffset(record.value.offset) },
        ),
      };
    case 'group':
      return {
        key: groupKey.encode(record, GROUP_KEY_VERSION),
        value: groupValue.encodeValue(record.value, VALUE_VERSION),
      };
  }
}

function encodeOffset(value: CommittedOffset): Uint8Array {
  const { offset, leaderEpoch, metadata, commitTimestampMs, expireTimestampMs, topicId, isRecreated } = value;
  const topicIdBytes = topicId === undefined ? undefined : topicIdToBytes(topicId);
  const recreated = topicId !== undefined && isRecreated === true ? new Uint8Array(0) : undefined;
  const moved = topicId !== undefined && value.isMoved === true ? new Uint8Array(0) : undefined;
  return offsetValue.encode(
    { offset, leaderEpoch, metadata, commitTimestampMs, topicIdBytes, recreated, expireTimestampMs, moved },
    topicId === undefined && expireTimestampMs === undefined ? VALUE_VERSION : TAGGED_VALUE_VERSION,
  );
}

/** Keeps no reference to the bytes. */
export function decodeGroupRecord(
  key: Uint8Array,
  value: Uint8Array | null,
): DecodedShardRecord<GroupRecord> {
  try {
    return decode(key, value);
  } catch (error) {
    if (error instanceof MalformedRecord) {
      return failure('CORRUPT_MESSAGE', `A record of __consumer_offsets ${error.message}.`);
    }
    throw error;
  }
}

function decode(key: Uint8Array, value: Uint8Array | null): DecodedShardRecord<GroupRecord> {
  const upTo = (lastVersion: number, read: () => GroupRecord): DecodedShardRecord<GroupRecord> => {
    const version = value === null ? 0 : versionOf(value);
    if (version < 0 || version > lastVersion) return tooNew(`a value of version ${version}`);
    return { ok: true, record: read() };
  };
  const keyVersion = versionOf(key);
  if (isConsumerKeyVersion(keyVersion)) return upTo(0, () => decodeConsumerGroupRecord(key, value));
  if (isShareKeyVersion(keyVersion)) return upTo(0, () => decodeShareRecord(key, value));
  if (keyVersion === PENDING_OFFSET_KEY_VERSION) {
    const fields = pendingKey.decode(key);
    return upTo(0, () => ({ type: 'pendingOffset', ...fields, value: decodePending(value) }));
  }
  if (keyVersion === GROUP_KEY_VERSION) {
    const { groupId } = groupKey.decode(key);
    return upTo(VALUE_VERSION, () => ({ type: 'group', groupId, value: groupValue.decodeValue(value) }));
  }
  if (keyVersion < 0 || keyVersion > OFFSET_KEY_VERSION) return tooNew(`a key of version ${keyVersion}`);
  const { groupId, topic, partition } = offsetKey.decode(key);
  if (partition < 0) throw new MalformedRecord('has a negative partition');
  return upTo(TAGGED_VALUE_VERSION, () => ({
    type: 'offset',
    groupId,
    topic,
    partition,
    value: value === null ? undefined : decodeOffset(value),
  }));
}

function decodePending(value: Uint8Array | null): PendingOffsetRecord['value'] {
  const pending = pendingValue.decodeValue(value);
  return pending && { ...pending, offset: decodeOffset(pending.offset) };
}

function decodeOffset(encoded: Uint8Array): CommittedOffset {
  const fields = offsetValue.decode(encoded);
  const { offset, leaderEpoch, metadata, commitTimestampMs } = fields;
  const expireTimestampMs = fields.expireTimestampMs ?? fields.v1ExpireTimestampMs;
  const topicId = decodeTopicId(fields.topicIdBytes);
  // The usual offset is a plain literal, because spread fields can double the memory of an object.
  const value: CommittedOffset =
    topicId === undefined
      ? { offset, leaderEpoch, metadata, commitTimestampMs }
      : { offset, leaderEpoch, metadata, commitTimestampMs, topicId };
  if (expireTimestampMs >= 0) Object.assign(value, { expireTimestampMs });
  if (fields.moved !== undefined) Object.assign(value, { isMoved: true });
  if (topicId !== undefined && fields.recreated !== undefined) Object.assign(value, { isRecreated: true });
  return value;
}

/** Kafka writes zeros if it does not know the topic id. */
function decodeTopicId(bytes: Uint8Array | undefined): TopicId | undefined {
  if (bytes === undefined) return undefined;
  if (bytes.length !== TOPIC_ID_BYTES)
    throw new MalformedRecord(`has a topic ID of ${bytes.length} bytes, not ${TOPIC_ID_BYTES}`);
  return bytes.every((byte) => byte === 0) ? undefined : topicIdFromBytes(bytes);
}

function tooNew(what: string): Failure {
  return failure(
    'UNSUPPORTED_VERSION',
    `__consumer_offsets has ${what}, which this version does not support. It was written by a newer version or another protocol: start this node with the newer version.`,
  );
}
