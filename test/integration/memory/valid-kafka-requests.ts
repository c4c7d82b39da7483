// Requests that succeed, for the Kafka APIs that reject a filled one.

import { METADATA_VERSION_LEVEL } from '@tidemark/core';
import { kafkaApis } from '@tidemark/kafka';
import { PARTITION_COUNT, TOPIC } from './filled-requests.ts';
import { BATCH, INDEXES, JOIN, PARTITIONS, TIMEOUT_MS, USER, type Scene } from './scene.ts';
import { NEEDS_CLUSTER, type ValidRequest } from './valid-grpc-requests.ts';

const timeoutMs = TIMEOUT_MS;
const ANY_ACL = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};
const ACL = {
  resourceType: 2,
  resourcePatternType: 3,
  principal: 'User:bob',
  host: '*',
  operation: 3,
  permissionType: 3,
};

/** Names all partitions of the topic, in each way that an API has for it. The encoder ignores the others. */
const topicsOf = ({ topicId }: Scene, fields = {}): readonly object[] => [
  {
    name: TOPIC,
    topicName: TOPIC,
    topicId,
    partitionIndexes: INDEXES,
    partitions: INDEXES.map((at) => ({ partition: at, partitionIndex: at, ...fields })),
  },
];

const alterConfigs = (): object => ({
  resources: [{ resourceType: 2, resourceName: TOPIC, configs: [{ name: 'retention.ms', value: '-1' }] }],
});

export const VALID_KAFKA_REQUESTS: Readonly<Record<string, ValidRequest>> = {
  Produce: ({ topicId }) => ({
    acks: -1,
    timeoutMs,
    topicData: [{ topicId, partitionData: INDEXES.map((index) => ({ index, records: BATCH })) }],
  }),
  Fetch: (scene) => ({
    sessionEpoch: 0,
    maxBytes: 100_000,
    topics: topicsOf(scene, { partitionMaxBytes: 1000 }),
  }),
  DeleteRecords: (scene) => ({ topics: topicsOf(scene), timeoutMs }),

  OffsetCommit: async (scene) => ({
    groupId: await scene.sharedGroup(),
    generationIdOrMemberEpoch: -1,
    groupInstanceId: null,
    topics: topicsOf(scene),
  }),
  OffsetFetch: async (scene) => ({ groups: [{ groupId: await scene.sharedGroup(), topics: null }] }),
  OffsetDelete: async (scene) => ({ groupId: await scene.group(), topics: topicsOf(scene) }),
  JoinGroup: (scene) => ({ ...JOIN, groupId: scene.name() }),
  SyncGroup: async (scene) => ({ ...(await scene.member()), protocolType: 'test', protocolName: 'test' }),
  Heartbeat: (scene) => scene.member(),
  LeaveGroup: (scene) => scene.member().then((member) => ({ ...member, members: [member] })),
  ListGroups: (scene) => scene.manyGroups().then(() => ({})),
  DescribeGroups: async (scene) => ({ groups: (await scene.manyGroups()).slice(0, PARTITION_COUNT) }),
  DeleteGroups: async (scene) => ({ groupsNames: [await scene.group()] }),
  ConsumerGroupHeartbeat: (scene) => ({
    ...scene.consumerJoin(),
    subscribedTopicNames: [TOPIC],
    topicPartitions: [],
  }),
  ConsumerGroupDescribe: async (scene) => ({ groupIds: [await scene.consumerGroup()] }),

  ShareGroupHeartbeat: async (scene) => ({
    rackId: null,
    ...(await scene.shareMember()),
    subscribedTopicNames: [TOPIC],
  }),
  ShareGroupDescribe: async (scene) => ({ groupIds: [(await scene.shareMember()).groupId] }),
  ShareFetch: async (scene) => ({
    ...(await scene.shareMember()),
    maxWaitMs: 1000,
    maxRecords: 100,
    batchSize: 100,
    topics: topicsOf(scene),
  }),
  ShareAcknowledge: async (scene) => {
    const request = { ...(await scene.shareMember()), topics: topicsOf(scene) };
    await (await scene.kafkaClient()).call(kafkaApis.shareFetch, 1, { ...request, maxRecords: 1 } as never);
    return { ...request, shareSessionEpoch: 1 };
  },
  DescribeShareGroupOffsets: async (scene) => ({
    groups: [{ groupId: await scene.idleShareGroup(), topics: null }],
  }),
  AlterShareGroupOffsets: async (scene) => ({
    groupId: await scene.idleShareGroup(),
    topics: topicsOf(scene),
  }),
  DeleteShareGroupOffsets: async (scene) => ({
    groupId: await scene.shareGroup(PARTITIONS.slice(0, 1)),
    topics: topicsOf(scene),
  }),

  InitProducerId: (scene) => ({ transactionalId: scene.name(), transactionTimeoutMs: timeoutMs }),
  AddPartitionsToTxn: async (scene) => {
    const { transactionalId, producerId, producerEpoch } = await scene.producer();
    return {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: TOPIC, partitions: INDEXES }],
    };
  },
  AddOffsetsToTxn: async (scene) => ({ ...(await scene.producer()), groupId: scene.name() }),
  TxnOffsetCommit: async (scene) => ({
    ...(await scene.producer()),
    groupId: scene.name(),
    topics: topicsOf(scene),
  }),
  EndTxn: async (scene) => ({ ...(await scene.transaction()), committed: true }),
  WriteTxnMarkers:
    'It only aborts a transaction that its coordinator has forgotten, which no client can cause.',
  DescribeTransactions: async (scene) => ({
    transactionalIds: (await scene.manyTransactionalIds()).slice(0, PARTITION_COUNT),
  }),
  ListTransactions: (scene) => scene.manyTransactionalIds().then(() => ({})),

  CreateTopics: (scene) => ({
    topics: INDEXES.map(() => ({ name: scene.name(), numPartitions: 1, replicationFactor: 1 })),
    timeoutMs,
    validateOnly: true,
  }),
  DeleteTopics: async (scene) => ({ topics: [{ name: (await scene.topic()).name }], timeoutMs }),
  CreatePartitions: () => ({
    topics: [{ name: TOPIC, count: 2 * PARTITION_COUNT, assignments: null }],
    timeoutMs,
    validateOnly: true,
  }),
  DescribeConfigs: () => ({
    resources: [{ resourceType: 4, resourceName: '1', configurationKeys: null }],
    includeSynonyms: true,
    includeDocumentation: true,
  }),
  AlterConfigs: alterConfigs,
  IncrementalAlterConfigs: alterConfigs,
  AlterPartitionReassignments: (scene) => ({ topics: topicsOf(scene, { replicas: [1] }), timeoutMs }),
  AlterReplicaLogDirs: ({ folder }) => ({
    dirs: [{ path: folder, topics: [{ name: TOPIC, partitions: INDEXES }] }],
  }),
  ElectLeaders: NEEDS_CLUSTER,
  UnregisterBroker: NEEDS_CLUSTER,
  DescribeQuorum: () => ({
    topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
  }),
  UpdateFeatures: () => ({
    featureUpdates: [
      { feature: 'tidemark.metadata.version', maxVersionLevel: METADATA_VERSION_LEVEL, upgradeType: 1 },
    ],
    validateOnly: true,
  }),

  SaslHandshake: () => ({ mechanism: USER.mechanism }),
  SaslAuthenticate:
    'It cannot be the first request of a connection. StartAuthentication runs the same exchange.',
  CreateAcls: () => ({ creations: INDEXES.map((at) => ({ ...ACL, resourceName: `secret-${at}` })) }),
  DescribeAcls: () => ANY_ACL,
  DeleteAcls: () => ({ filters: INDEXES.map((at) => ({ ...ANY_ACL, resourceNameFilter: `secret-${at}` })) }),
  DescribeClientQuotas: () => ({}),
  AlterClientQuotas: () => ({
    entries: INDEXES.map((at) => ({
      entity: [{ entityType: 'user', entityName: `user-${at}` }],
      ops: [{ key: 'producer_byte_rate', value: 1e6 }],
    })),
    validateOnly: true,
  }),
  DescribeUserScramCredentials: () => ({ users: null }),
  AlterUserScramCredentials: () => ({
    upsertions: INDEXES.map((at) => ({
      name: `user-${at}`,
      mechanism: 1,
      iterations: 4096,
      salt: Buffer.alloc(24),
      saltedPassword: Buffer.alloc(32),
    })),
  }),
};
