// The prices of groups, members and offsets, in bytes of heap. Each includes what the coordinator derives
// from the entry. `state-prices.test.ts` in `coordinators` compares them with the real heap.

import { byteArrayBytes, stringBytes, totalBytes } from '@tidemark/core';
import type { ClassicGroup } from './classic-group.ts';
import type { ConsumerGroupRecord } from './consumer/consumer-group-record.ts';
import type { GroupMember } from './group-member.ts';
import type { CommittedOffset, StoredGroup } from './group-record.ts';
import type { GroupProtocol } from './group-request.ts';

/** The objects of a group in memory, with a full history of rebalances. */
const LIVE_GROUP_BYTES = 4_096;
/** A member with its session. */
export const MEMBER_BYTES = 1_024;
/** A partition in an assignment: its key, and its entries in the maps that contain it. */
const ASSIGNED_BYTES = 144;
/** A subscribed topic, with its entries in the index of subscriptions. */
const SUBSCRIBED_BYTES = 320;

/** `key` contains a topic name, which has one byte per character. */
export const offsetBytes = ({ metadata }: CommittedOffset, key: string): number =>
  176 + key.length + stringBytes(metadata);

export const storedGroupBytes = ({ protocolType, protocol, leader, members }: StoredGroup): number =>
  128 +
  totalBytes([protocolType, protocol, leader], stringBytes) +
  totalBytes(
    members,
    (member) =>
      96 + nameBytes(member) + byteArrayBytes(member.subscription) + byteArrayBytes(member.assignment),
  );

/** The memory of a classic group in addition to its record. Members take it before anything is written. */
export const classicGroupBytes = ({ groupId, protocolType, members, pendingMembers }: ClassicGroup): number =>
  LIVE_GROUP_BYTES +
  stringBytes(groupId) +
  stringBytes(protocolType) +
  totalBytes(members.values(), classicMemberBytes) +
  totalBytes(pendingMembers.keys(), pendingMemberBytes);

/** A member ID that was assigned, but has not been used yet. */
export const pendingMemberBytes = (memberId: string): number => 256 + stringBytes(memberId);

type MemberNames = Pick<GroupMember, 'clientHost' | 'clientId' | 'instanceId' | 'memberId'>;

export const classicMemberBytes = (member: MemberNames & Pick<GroupMember, 'protocols'>): number =>
  MEMBER_BYTES + nameBytes(member) + totalBytes(member.protocols, protocolBytes);

const nameBytes = ({ memberId, instanceId, clientId, clientHost }: MemberNames): number =>
  stringBytes(memberId) + stringBytes(instanceId) + stringBytes(clientId) + stringBytes(clientHost);

const protocolBytes = ({ name, metadata }: GroupProtocol): number =>
  64 + stringBytes(name) + byteArrayBytes(metadata);

const subscribedBytes = (topic: string): number => SUBSCRIBED_BYTES + stringBytes(topic);

/** `key` contains the member ID or the pattern, of which the record has a second copy. */
export const consumerRecordBytes = (record: ConsumerGroupRecord, key: string): number =>
  160 + stringBytes(record.groupId) + 2 * stringBytes(key) + valueBytes(record);

function valueBytes({ type, value }: ConsumerGroupRecord): number {
  if (value === undefined) return 0;
  switch (type) {
    case 'consumerGroup':
      return LIVE_GROUP_BYTES;
    case 'targetEpoch':
      return 0;
    case 'consumerMember': {
      const { instanceId, rack, clientId, clientHost, pattern, topics, classic } = value;
      return (
        MEMBER_BYTES +
        totalBytes([instanceId, rack, clientId, clientHost, pattern], stringBytes) +
        totalBytes(topics, subscribedBytes) +
        totalBytes(classic?.protocols ?? [], protocolBytes)
      );
    }
    case 'targetAssignment':
      return 160 + ASSIGNED_BYTES * value.size;
    case 'currentAssignment':
      // The group also knows the owner of each partition, and the session knows what the member has reported.
      return 400 + 2 * ASSIGNED_BYTES * (value.assigned.size + value.revoking.size);
    case 'topicPattern':
      return 512 + totalBytes(value.topics, subscribedBytes);
    case 'sharedPartitions':
      return (
        totalBytes(value.deleting, ({ topic }) => subscribedBytes(topic)) +
        totalBytes(
          [...value.initializing, ...value.initialized],
          ({ topic, partitions }) => subscribedBytes(topic) + ASSIGNED_BYTES * partitions.length,
        )
      );
  }
}
