// Steps that prepare a tested request or observe its effects.

import { TIME, TRANSACTIONAL, type Batch } from '../batches.ts';
import { step } from '../generate.ts';
import type { Step } from '../sequence.ts';

/** A coordinator or partition is still starting, or the previous transaction is still ending. */
const NOT_READY = /COORDINATOR|NOT_LEADER|LEADER_NOT_AVAILABLE|CONCURRENT_TRANSACTIONS/;

export const hex = (text: string): string => Buffer.from(text).toString('hex');

/** A subscription to `orders` in the consumer protocol, version 0. */
const SUBSCRIPTION = `0000000000010006${hex('orders')}ffffffff`;
/** The assignment of partition 0 of `orders`. */
const ASSIGNMENT = `0000000000010006${hex('orders')}0000000100000000ffffffff`;

export const describeTopic = (name: string): Step =>
  step('Metadata', 12, { topics: [{ name }], allowAutoTopicCreation: false });

export const listOffset = (name: string, timestamp: number, partitionIndex = 0): Step =>
  step(
    'ListOffsets',
    7,
    { replicaId: -1, topics: [{ name, partitions: [{ partitionIndex, timestamp }] }] },
    NOT_READY,
  );

/**
 * Defines the symbol `$id:NAME`. Segments neither roll nor expire, because the records have fixed timestamps.
 */
export function createTopic(name: string, numPartitions = 1, settings: Record<string, string> = {}): Step[] {
  const configs = Object.entries({ 'retention.ms': '-1', 'segment.ms': String(100 * TIME), ...settings }).map(
    ([key, value]) => ({ name: key, value }),
  );
  const topics = [{ name, numPartitions, replicationFactor: 1, configs }];
  return [step('CreateTopics', 4, { topics, timeoutMs: 60_000 }), describeTopic(name)];
}

export const produceRequest = (name: string, batch: Batch, transactionalId: string | null = null) => ({
  transactionalId,
  acks: -1,
  timeoutMs: 60_000,
  topicData: [{ name, topicId: `$id:${name}`, partitionData: [{ index: 0, records: [batch] }] }],
});

export const produce = (name: string, batch: Batch = {}, transactionalId: string | null = null): Step =>
  step('Produce', 12, produceRequest(name, batch, transactionalId), NOT_READY);

export const fetchRequest = (topic: string, isolationLevel = 0) => ({
  maxWaitMs: 0,
  minBytes: 1,
  maxBytes: 1_000_000,
  isolationLevel,
  sessionId: 0,
  sessionEpoch: -1,
  topics: [
    {
      topic,
      topicId: `$id:${topic}`,
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }],
    },
  ],
});

export const fetch = (topic: string, isolationLevel = 0): Step =>
  step('Fetch', 12, fetchRequest(topic, isolationLevel), NOT_READY);

export const describeConfigs = (
  resourceType: number,
  resourceName: string,
  ...configurationKeys: string[]
): Step => step('DescribeConfigs', 1, { resources: [{ resourceType, resourceName, configurationKeys }] });

// Transactions

export const initProducer = (transactionalId: string | null): Step =>
  step('InitProducerId', 4, { transactionalId, transactionTimeoutMs: 900_000 }, NOT_READY);

export const inTransaction = (producerId: string, producerEpoch = 0, baseSequence = 0): Batch => ({
  attributes: TRANSACTIONAL,
  producerId,
  producerEpoch,
  baseSequence,
});

/** Waits until the markers have been written. */
export const describeTransaction = (id: string): Step =>
  step('DescribeTransactions', 0, { transactionalIds: [id] }, /"Prepare/);

export const endTransaction = (
  transactionalId: string,
  producerId: string,
  committed: boolean,
  version = 5,
): Step[] => [
  step('EndTxn', version, { transactionalId, producerId, producerEpoch: 0, committed }, NOT_READY),
  describeTransaction(transactionalId),
];

// Groups

export const joinRequest = (groupId: string, memberId = '') => ({
  groupId,
  sessionTimeoutMs: 1_800_000,
  rebalanceTimeoutMs: 1_800_000,
  memberId,
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: SUBSCRIPTION }],
});

export const syncRequest = (groupId: string, memberId: string) => ({
  groupId,
  generationId: 1,
  memberId,
  protocolType: 'consumer',
  protocolName: 'range',
  assignments: [{ memberId, assignment: ASSIGNMENT }],
});

/**
 * A classic group in generation 1 that waits for its assignment. A static member has the instance ID
 * `instance`.
 */
export const joinGroup = (groupId: string, isStatic = false): Step =>
  isStatic
    ? step('JoinGroup', 5, { ...joinRequest(groupId), groupInstanceId: 'instance' })
    : step('JoinGroup', 3, joinRequest(groupId));

export const stableGroup = (groupId: string, isStatic = false, memberId = '$memberId1'): Step[] => [
  joinGroup(groupId, isStatic),
  step('SyncGroup', 3, syncRequest(groupId, memberId)),
];

export const describeGroup = (groupId: string): Step => step('DescribeGroups', 6, { groups: [groupId] });

export const committedTopics = (committedOffset: number) => [
  {
    name: 'orders',
    topicId: '$id:orders',
    partitions: [{ partitionIndex: 0, committedOffset, committedLeaderEpoch: 0, committedMetadata: 'note' }],
  },
];

export const commit = (groupId: string, generationIdOrMemberEpoch = -1, memberId = ''): Step =>
  step(
    'OffsetCommit',
    9,
    { groupId, generationIdOrMemberEpoch, memberId, topics: committedTopics(2) },
    NOT_READY,
  );

export const fetchOffsets = (groupId: string): Step =>
  step('OffsetFetch', 8, { groups: [{ groupId, topics: null }], requireStable: true });

/** A heartbeat of a member of a consumer group or share group that reports no change. */
export const heartbeatRequest = (groupId: string) => ({
  groupId,
  memberId: 'member',
  memberEpoch: '$memberEpoch',
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: -1,
  subscribedTopicNames: null,
  subscribedTopicRegex: null,
  serverAssignor: null,
  topicPartitions: null,
});

export const firstHeartbeatRequest = (groupId: string) => ({
  ...heartbeatRequest(groupId),
  memberEpoch: 0,
  rebalanceTimeoutMs: 1_800_000,
  subscribedTopicNames: ['orders'],
  topicPartitions: [],
});

export const consumerGroup = (groupId: string): Step =>
  step('ConsumerGroupHeartbeat', 1, firstHeartbeatRequest(groupId));

export const describeConsumerGroup = (groupId: string): Step =>
  step('ConsumerGroupDescribe', 1, { groupIds: [groupId] });

/** An empty share group that starts at offset 0 of `orders`. */
export const emptyShareGroup = (groupId: string): Step =>
  step(
    'AlterShareGroupOffsets',
    0,
    {
      groupId,
      topics: [
        {
          topicName: 'orders',
          partitions: [0, 1].map((partitionIndex) => ({ partitionIndex, startOffset: 0 })),
        },
      ],
    },
    NOT_READY,
  );

export const shareGroup = (groupId: string): Step[] => [
  emptyShareGroup(groupId),
  step('ShareGroupHeartbeat', 1, firstHeartbeatRequest(groupId)),
];

export const describeShareOffsets = (groupId: string): Step =>
  step('DescribeShareGroupOffsets', 0, {
    groups: [{ groupId, topics: [{ topicName: 'orders', partitions: [0] }] }],
  });

// Security

export const aclOn = (resourceName: string) => ({
  resourceType: 2,
  resourceName,
  resourcePatternType: 3,
  principal: 'User:~ann',
  host: '*',
  operation: 3,
  permissionType: 3,
});

export const aclFilter = (principalFilter: string | null) => ({
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
});

export const quotaOf = (entity: Record<string, string | null>, key = 'producer_byte_rate') => ({
  entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
  ops: [{ key, value: 1_000_000_000, remove: false }],
});

export const credentialOf = (name: string, saltedPassword = '11'.repeat(32)) => ({
  name,
  mechanism: 1,
  iterations: 4096,
  salt: hex('salt of sixteen.'),
  saltedPassword,
});
