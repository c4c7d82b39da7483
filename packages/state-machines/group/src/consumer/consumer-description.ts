// The state of a group with the consumer protocol for operators. Subscriptions and assignments are also given
// in the format of classic groups, so that tools can treat both alike.

import { CONSUMER_PROTOCOL_TYPE } from '../classic-group.ts';
import { encodeAssignment, encodeSubscription } from '../consumer-protocol.ts';
import type { DescribedMember, GroupDescription, ListedGroup } from '../group-description.ts';
import type { Generation, MemberId } from '../group-ids.ts';
import type { OffsetPartition } from '../group-request.ts';
import type { RebalanceHistoryEntry } from '../rebalance-history.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { assignorOf } from './group-reconciliation.ts';
import { parsePartitionKey, type PartitionKey } from './partition-key.ts';
import type { DirectoryTopic, TopicDirectory } from './topic-directory.ts';

/** The protocol type that Kafka reports for share groups. */
const SHARE_PROTOCOL_TYPE = 'share';

export function listedConsumerGroup({ groupId, isShare, state, members }: ConsumerGroup): ListedGroup {
  return {
    groupId,
    type: isShare ? 'share' : 'consumer',
    protocolType: isShare ? SHARE_PROTOCOL_TYPE : CONSUMER_PROTOCOL_TYPE,
    state,
    memberCount: members.size,
  };
}

export function describeConsumerGroup(
  group: ConsumerGroup,
  topics: TopicDirectory,
  rebalances: readonly RebalanceHistoryEntry[],
): GroupDescription {
  return {
    ...listedConsumerGroup(group),
    stateTimestampMs: group.targetTimestampMs || -1,
    generation: group.epoch as Generation,
    targetEpoch: group.targetEpoch,
    protocol: assignorOf(group).name,
    leader: undefined,
    members: [...group.members.keys()].map((memberId) => describeMember(group, memberId, topics)),
    rebalances,
  };
}

function describeMember(group: ConsumerGroup, memberId: MemberId, topics: TopicDirectory): DescribedMember {
  const member = group.members.get(memberId)!;
  const { epoch, assigned, revoking } = group.current(memberId);
  const { instanceId, clientId, clientHost, rack, pattern } = member;
  // A member has its partitions until it has revoked them.
  const owned = placesOf([...assigned.keys(), ...revoking.keys()], topics);
  const subscription = { topics: [...group.topicsOf(member)].sort(), userData: undefined, rack };
  return {
    memberId,
    instanceId,
    clientId,
    clientHost,
    metadata: encodeSubscription({ ...subscription, ownedPartitions: [], generation: epoch }),
    assignment: encodeAssignment({ partitions: owned, userData: undefined }),
    isAwaited: !group.hasTarget(memberId),
    consumer: {
      epoch,
      rack,
      pattern,
      topics: member.topics,
      isClassic: member.classic !== undefined,
      assigned: owned,
      target: placesOf(group.target(memberId), topics),
    },
  };
}

/** Partitions of deleted topics are left out. */
function placesOf(partitions: Iterable<PartitionKey>, topics: TopicDirectory): readonly OffsetPartition[] {
  const places: OffsetPartition[] = [];
  let known: DirectoryTopic | undefined;
  for (const key of partitions) {
    const { topicId, partition } = parsePartitionKey(key);
    if (known?.id !== topicId) known = topics.byId(topicId);
    if (known !== undefined) places.push({ topic: known.name, topicId, partition });
  }
  return places.sort((one, other) =>
    one.topic === other.topic ? one.partition - other.partition : one.topic < other.topic ? -1 : 1,
  );
}
