// Changes a group with members from the classic to the consumer protocol and back (KIP-848). Members with the
// other protocol stay in the group. Their assignment continues, and the following rebalance gives them their
// share.

import { type Failure, isFailure, type TopicId, type TopicPartition } from '@tidemark/core';
import { CONSUMER_PROTOCOL_TYPE, type ClassicGroup } from '../classic-group.ts';
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  type Subscription,
} from '../consumer-protocol.ts';
import type { Generation, MemberId } from '../group-ids.ts';
import type { GroupMember } from '../group-member.ts';
import type { GroupMetadataRecord, StoredMember } from '../group-record.ts';
import type { GroupProtocol } from '../group-request.ts';
import type { ConsumerGroupRecord, StoredConsumer } from './consumer-group-record.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { parsePartitionKey, partitionKey, type PartitionKey, type PartitionSet } from './partition-key.ts';
import { hashOfTopics, type TopicDirectory } from './topic-directory.ts';

const NO_BYTES = new Uint8Array(0);

/** The subscription of a classic member, which is the same for all of its protocols. */
export function classicSubscriptionOf(
  protocols: readonly GroupProtocol[],
): { readonly ok: true; readonly subscription: Subscription } | Failure {
  return decodeSubscription(protocols[0]?.metadata ?? NO_BYTES);
}

export function toPartitionSet(partitions: readonly TopicPartition[], topics: TopicDirectory): PartitionSet {
  const keys = new Set<PartitionKey>();
  for (const { topic, partition } of partitions) {
    const id = topics.byName(topic)?.id;
    if (id !== undefined) keys.add(partitionKey(id, partition));
  }
  return keys;
}

/** `ConsumerProtocolAssignment` for a classic member. Partitions of deleted topics are left out. */
export function classicAssignment(partitions: Iterable<PartitionKey>, topics: TopicDirectory): Uint8Array {
  const names = new Map<TopicId, string | undefined>();
  const topicPartitions = [...partitions].map(parsePartitionKey).flatMap(({ topicId, partition }) => {
    if (!names.has(topicId)) names.set(topicId, topics.byId(topicId)?.name);
    const topic = names.get(topicId);
    return topic === undefined ? [] : [{ topic, partition }];
  });
  return encodeAssignment({ partitions: topicPartitions, userData: undefined });
}

export const classicConsumer = (
  member: Pick<
    GroupMember,
    'instanceId' | 'clientId' | 'clientHost' | 'rebalanceTimeoutMs' | 'sessionTimeoutMs' | 'protocols'
  >,
  { topics, rack }: Subscription,
): StoredConsumer => ({
  instanceId: member.instanceId,
  clientId: member.clientId,
  clientHost: member.clientHost,
  rack,
  topics: [...new Set(topics)].sort(),
  pattern: undefined,
  assignor: undefined,
  rebalanceTimeoutMs: member.rebalanceTimeoutMs,
  classic: { sessionTimeoutMs: member.sessionTimeoutMs, protocols: member.protocols },
});

/**
 * The records of a classic group after its upgrade to the consumer protocol. Undefined if not all members are
 * consumers that the coordinator understands.
 */
export function groupUpgradeRecords(
  group: ClassicGroup,
  topics: TopicDirectory,
): readonly ConsumerGroupRecord[] | undefined {
  if (group.protocolType !== CONSUMER_PROTOCOL_TYPE) return undefined;
  const { groupId, generation: epoch } = group;
  const records: ConsumerGroupRecord[] = [];
  const names = new Set<string>();
  const taken = new Set<PartitionKey>();
  for (const [memberId, member] of group.members) {
    const subscribed = classicSubscriptionOf(member.protocols);
    const assigned = decodeAssignment(member.assignment);
    if (isFailure(subscribed) || isFailure(assigned)) return undefined;
    for (const topic of subscribed.subscription.topics) names.add(topic);
    const partitions = toPartitionSet(assigned.assignment.partitions, topics);
    for (const partition of partitions) taken.add(partition);
    const owned = new Map([...partitions].map((partition) => [partition, epoch]));
    const of = { groupId, memberId };
    records.push(
      { type: 'consumerMember', ...of, value: classicConsumer(member, subscribed.subscription) },
      { type: 'targetAssignment', ...of, value: partitions },
      {
        type: 'currentAssignment',
        ...of,
        value: { epoch, previousEpoch: epoch, state: 'stable', assigned: owned, revoking: new Map() },
      },
    );
  }
  // If the group's assignment is not settled, store a hash that does not match its topics, which forces a new
  // epoch. Otherwise, a member that only replaces a static member would not cause a rebalance.
  const isSettled = group.state === 'Stable' && coversTopics(taken, names, topics);
  const topicsHash = isSettled ? hashOfTopics(names, topics) : 0;
  records.push({ type: 'consumerGroup', groupId, value: { epoch, topicsHash } });
  records.push({ type: 'targetEpoch', groupId, value: { epoch, timestampMs: group.stateTimestampMs } });
  return records;
}

function coversTopics(partitions: PartitionSet, names: Iterable<string>, topics: TopicDirectory): boolean {
  for (const { id, partitionCount } of [...names].flatMap((name) => topics.byName(name) ?? [])) {
    for (let at = 0; at < partitionCount; at++) if (!partitions.has(partitionKey(id, at))) return false;
  }
  return true;
}

/**
 * The record of a group with the consumer protocol whose members all use the classic one. It has no leader,
 * which tells every coordinator that the group must rebalance: the partitions of the member that has left
 * have no owner.
 */
export function groupDowngradeRecord(
  group: ConsumerGroup,
  topics: TopicDirectory,
  timestampMs: number,
): GroupMetadataRecord {
  const members = [...group.members].map(([memberId, member]) =>
    classicMember(group, memberId, member, topics),
  );
  const [first] = group.members.values();
  // Use the highest member epoch as the generation, so that members with that epoch are simply asked to
  // rejoin. Members whose epoch differs from the generation lose their partitions.
  const generation = Math.max(
    ...[...group.members.keys()].map((memberId) => group.current(memberId).epoch),
    0,
  );
  const value = {
    protocolType: CONSUMER_PROTOCOL_TYPE,
    generation: generation as Generation,
    members,
    protocol: first?.classic?.protocols[0]?.name,
    leader: undefined,
    stateTimestampMs: timestampMs,
  };
  return { type: 'group', groupId: group.groupId, value };
}

function classicMember(
  group: ConsumerGroup,
  memberId: MemberId,
  { instanceId, clientId, clientHost, rebalanceTimeoutMs, classic }: StoredConsumer,
  topics: TopicDirectory,
): StoredMember {
  return {
    memberId,
    instanceId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    sessionTimeoutMs: classic!.sessionTimeoutMs,
    subscription: classic!.protocols[0]?.metadata ?? NO_BYTES,
    assignment: classicAssignment(group.current(memberId).assigned.keys(), topics),
  };
}
