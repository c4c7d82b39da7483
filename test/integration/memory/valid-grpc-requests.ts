// Requests that succeed, for the RPCs that reject a filled one. Lists are long wherever the RPC allows it.

import { METADATA_VERSION_LEVEL } from '@tidemark/core';
import { ScramClient } from '@tidemark/net';
import { PARTITION_COUNT, QUEUE, TOPIC } from './filled-requests.ts';
import { BATCH, BYTES, INDEXES, JOIN, PARTITIONS, TIMEOUT_MS, USER, type Scene } from './scene.ts';

/** A string says why the node of this test cannot accept the request. Only its rejection is measured. */
export type ValidRequest = ((scene: Scene) => object | Promise<object>) | string;

export const NEEDS_CLUSTER = 'It needs a second node.';
const NEEDS_BUCKET = 'It needs a bucket, whose uploads would disturb the measurements.';

const timeoutMs = TIMEOUT_MS;
const ACL = {
  resourceType: 'topic',
  patternType: 'literal',
  principal: 'User:bob',
  host: '*',
  operation: 'read',
  permission: 'allow',
};
const ACLS = INDEXES.map((at) => ({ ...ACL, resourceName: `secret-${at}` }));
const DEAD_LETTERS = { groupId: QUEUE, topic: `${QUEUE}-dead`, partition: 0 };
const JOBS = INDEXES.map(() => ({ data: BYTES }));
const empty = (): object => ({});
const ofGroup = async (scene: Scene) => ({ groupId: await scene.sharedGroup(), partitions: PARTITIONS });
const ofShareGroup = async (scene: Scene) => ({
  groupId: await scene.idleShareGroup(),
  partitions: PARTITIONS.map((each) => ({ ...each, offsets: [0] })),
});
const login = (): ScramClient => new ScramClient(USER.mechanism, USER.user, USER.password);

export const VALID_GRPC_REQUESTS: Readonly<Record<string, ValidRequest>> = {
  ProduceStream: () => ({
    correlationId: 1,
    request: {
      acks: 'ACKS_ALL',
      timeoutMs,
      partitions: PARTITIONS.map((each) => ({ ...each, batches: BATCH })),
    },
  }),
  ForwardProduce: NEEDS_CLUSTER,
  ForwardFetch: NEEDS_CLUSTER,
  SearchRecords: () => ({ topic: TOPIC, endOffset: 1000, maxRecords: 100, selectors: ["color = 'red'"] }),
  DeleteRecords: () => ({ partitions: PARTITIONS, timeoutMs }),
  InitProducerId: (scene) => ({ transactionalId: scene.name(), transactionTimeoutMs: timeoutMs }),
  AddParents: 'It is a step in the transaction of AddFlow, whose load includes it.',
  ShareStream: async (scene) => ({
    calls: [
      {
        correlationId: 1,
        fetch: {
          ...(await scene.shareMember()),
          partitions: PARTITIONS,
          // The response must be ready when the unread responses are measured.
          maxWaitMs: 0,
          maxBytes: 100_000,
          maxRecords: 100,
        },
      },
    ],
  }),
  ShareRedeliver: ofShareGroup,
  ShareSeek: ofShareGroup,
  ShareDescribeRecords: ofShareGroup,
  JobEventStream: async (scene) => ({
    queue: QUEUE,
    queries: [{ correlationId: 1, id: (await scene.job()).id, maxCount: 1 }],
  }),
  ListDeadLetters: () => ({ ...DEAD_LETTERS, maxCount: 100, includeContent: true }),
  CloseDeadLetters: (scene) => ({
    ...DEAD_LETTERS,
    targetTopic: QUEUE,
    offsets: INDEXES,
    mode: 'DEAD_LETTER_CLOSE_MODE_DISCARD',
    requestId: scene.name(),
  }),

  CreateTopics: (scene) => ({
    topics: INDEXES.map(() => ({ name: scene.name(), partitionCount: 1, replicationFactor: 1 })),
    timeoutMs,
    validateOnly: true,
  }),
  DeleteTopics: async (scene) => ({ topics: [{ name: (await scene.topic()).name }], timeoutMs }),
  CreatePartitions: () => ({
    topics: [{ name: TOPIC, totalCount: 2 * PARTITION_COUNT }],
    timeoutMs,
    validateOnly: true,
  }),
  UpdateQueue: () => ({ queue: QUEUE, options: { attempts: 3 } }),
  RemoveQueue: (scene) => scene.queue(),
  DescribeConfigs: () => ({
    resources: [
      { type: 1, name: TOPIC },
      { type: 2, name: '1' },
    ],
    includeSynonyms: true,
  }),
  AlterConfigs: () => ({
    resources: [{ resource: { type: 1, name: TOPIC }, changes: [{ name: 'retention.ms', value: '-1' }] }],
  }),
  ReassignPartitions: () => ({
    partitions: PARTITIONS.map((each) => ({ ...each, brokerIds: [1] })),
    timeoutMs,
  }),
  ElectLeaders: NEEDS_CLUSTER,
  UnregisterBroker: NEEDS_CLUSTER,
  UpgradeMetadataVersion: () => ({ level: METADATA_VERSION_LEVEL, validateOnly: true, timeoutMs }),
  CloseConnection: async (scene) => {
    const { socket } = await scene.kafkaClient();
    for (;;) {
      const { connections } = await scene.call<{ connections: { id: string; port: number }[] }>(
        'ListConnections',
        {},
      );
      const own = connections.find(({ port }) => port === socket.localPort);
      if (own !== undefined) return own;
    }
  },
  CreateBackup: NEEDS_BUCKET,
  DescribeBackup: NEEDS_BUCKET,
  VerifyBackup: NEEDS_BUCKET,
  PruneBackups: NEEDS_BUCKET,
  ListStoredTopics: NEEDS_BUCKET,
  RestoreCluster: NEEDS_BUCKET,
  RestoreTopic: NEEDS_BUCKET,
  ResolveDoubtfulObjects: NEEDS_BUCKET,
  AddVoter: NEEDS_CLUSTER,
  RemoveVoter: NEEDS_CLUSTER,
  TransferLeadership: NEEDS_CLUSTER,

  CreateTopic: (scene) => ({ topic: scene.name(), partitionCount: 1 }),
  DeleteTopic: async (scene) => ({ topic: (await scene.topic()).name }),
  ListTopics: empty,
  AddPartitions: async (scene) => ({ topic: (await scene.topic()).name, totalCount: 2 }),
  DescribeConfig: () => ({ topic: TOPIC }),
  AlterConfig: () => ({ topic: TOPIC, configs: { 'retention.ms': '-1' } }),
  DeclareQueue: () => ({ queue: QUEUE }),
  AlterQueue: () => ({ queue: QUEUE, options: { attempts: 3 } }),
  DeleteQueue: (scene) => scene.queue(),
  ListQueues: empty,
  ListConsumerGroups: (scene) => scene.manyGroups().then(empty),
  DescribeConsumerGroup: async (scene) => ({ group: await scene.sharedGroup() }),
  ResetConsumerGroup: async (scene) => ({ group: await scene.sharedGroup(), topic: TOPIC, edge: 1 }),
  DeleteConsumerGroup: async (scene) => ({ group: await scene.group() }),

  JoinGroup: (scene) => ({ ...JOIN, groupId: scene.name() }),
  SyncGroup: (scene) => scene.member(),
  Heartbeat: (scene) => scene.member(),
  LeaveGroup: (scene) => scene.member().then((member) => ({ ...member, members: [member] })),
  ConsumerGroupHeartbeat: (scene) => scene.consumerJoin(),
  DescribeShareGroupOffsets: ofShareGroup,
  AlterShareGroupOffsets: ofShareGroup,
  DeleteShareGroupOffsets: async (scene) => ({
    groupId: await scene.shareGroup(PARTITIONS.slice(0, 1)),
    topics: [{ topic: TOPIC }],
  }),
  CommitOffsets: async (scene) => ({
    groupId: await scene.sharedGroup(),
    generationId: -1,
    offsets: PARTITIONS,
  }),
  SeekGroup: ofGroup,
  FetchOffsets: ofGroup,
  RefreshOffsets: ofGroup,
  DeleteOffsets: async (scene) => ({ groupId: await scene.group(), partitions: PARTITIONS }),
  ListGroups: (scene) => scene.manyGroups().then(empty),
  DescribeGroups: async (scene) => ({ groupIds: [await scene.consumerGroup()] }),
  DeleteGroups: async (scene) => ({ groupIds: [await scene.group()] }),
  AlterBindings: (scene) => ({
    groupId: 'bound',
    topic: TOPIC,
    bindings: INDEXES.slice(0, 50).map((at) => ({ type: 'direct', expression: `key-${at}` })),
    requestId: scene.name(),
  }),

  PutRecurringRecords: () => ({
    records: PARTITIONS.map((each) => ({
      ...each,
      name: `yearly-${each.partition}`,
      cron: '0 0 29 2 *',
      content: { value: BYTES },
    })),
  }),
  ListRecurringRecords: () => ({ partitions: PARTITIONS }),
  CommitTransaction: (scene) => ({
    sequence: { transactionalId: scene.name(), number: 1 },
    writes: PARTITIONS.slice(0, 20).map((each) => ({ ...each, records: [{ value: BYTES }] })),
  }),
  AddJobs: () => ({ queue: QUEUE, jobs: JOBS }),
  AddFlow: () => ({
    jobs: JOBS.slice(0, 50).map((job, at) => ({ queue: QUEUE, job, ...(at > 0 && { parent: 0 }) })),
  }),
  GetChildren: (scene) =>
    scene.once('flow', async () => {
      const root = { queue: QUEUE, job: { id: 'root', data: BYTES } };
      await scene.call('AddFlow', { jobs: [root, ...JOBS.map((job) => ({ queue: QUEUE, job, parent: 0 }))] });
      return { queue: QUEUE, id: root.job.id };
    }),
  PutRecurringJob: () => ({ queue: QUEUE, name: 'yearly', cron: '@yearly', job: { data: BYTES } }),
  DeleteRecurringJob: () => ({ queue: QUEUE, name: 'yearly' }),
  ListRecurringJobs: () => ({ queue: QUEUE }),
  FindJob: (scene) => scene.job(),
  CancelJob: (scene) => scene.job(),
  WaitForJob: async (scene) => ({ ...(await scene.job()), liveness: { heartbeatIntervalMs: 1000 } }),
  ListQueueJobs: async (scene) => {
    await scene.once('jobs', () => scene.call('AddJobs', { queue: QUEUE, jobs: JOBS }));
    return { queue: QUEUE, state: 1, limit: JOBS.length };
  },
  ResendJobs: () => ({ queue: QUEUE, all: true }),
  DiscardJobs: () => ({ queue: QUEUE, all: true }),

  StartAuthentication: () => ({ mechanism: USER.mechanism, clientFirst: login().first }),
  FinishAuthentication: async (scene) => {
    const client = login();
    const { exchangeId, serverFirst } = await scene.call<{ exchangeId: string; serverFirst: Buffer }>(
      'StartAuthentication',
      { mechanism: USER.mechanism, clientFirst: client.first },
      'CLIENT_SECURE',
    );
    return { exchangeId, clientFinal: await client.final(serverFirst) };
  },
  AlterScramCredentials: async (scene) => ({
    upsertions: await Promise.all(INDEXES.map((at) => scene.credential(`user-${at}`))),
  }),
  CreateAcls: () => ({ acls: ACLS }),
  DeleteAcls: (scene) => scene.call('CreateAcls', { acls: ACLS }).then(() => ({ filters: ACLS })),
  DescribeAcls: (scene) => scene.call('CreateAcls', { acls: ACLS }).then(() => ({ filter: {} })),
  ExplainAccess: () => ({ ...ACLS[0], host: '127.0.0.1' }),
  AlterClientQuotas: () => ({
    alterations: INDEXES.map((at) => ({
      entity: { user: `user-${at}` },
      changes: [{ name: 'producer_byte_rate', value: 1e6 }],
    })),
    validateOnly: true,
  }),
  AlterNamespace: (scene) => ({ namespace: scene.name(), create: true, allowAnonymous: true }),
  DescribeNamespaces: (scene) => scene.namespace().then(empty),
  DeleteNamespace: (scene) => scene.namespace(),
  UnlockUser:
    'It needs a user whom failed logins have locked, and those would also block the address of this test.',

  TxnOffsetCommit: async (scene) => ({
    ...(await scene.producer()),
    transactionVersion: 2,
    groupId: scene.name(),
    generationId: -1,
    offsets: PARTITIONS,
  }),
  EndTxn: async (scene) => ({ ...(await scene.transaction()), commit: true }),
  TxnHeartbeat: (scene) => scene.producer({ sessionTimeoutMs: timeoutMs }),
  PrepareTxn: (scene) => scene.transaction(),
  DescribeTransactions: async (scene) => ({
    transactionalIds: (await scene.manyTransactionalIds()).slice(0, PARTITION_COUNT),
  }),
  ListTransactions: (scene) => scene.manyTransactionalIds().then(empty),

  Check: empty,
  ServerReflectionInfo: () => ({ fileContainingSymbol: 'tidemark.v1.QueueService' }),
};
