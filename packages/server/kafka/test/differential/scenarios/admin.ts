// Scenarios for topics, configs and the cluster.

import { NOTHING, type Scenario } from '../generate.ts';
import { GUEST_LOGIN } from '../settings.ts';
import * as steps from './steps.ts';

const [TOPIC, BROKER, GROUP] = [2, 4, 32];
const timeoutMs = 60_000;
const described = [steps.describeTopic('~t')];
const assigned = (...brokerIds: number[][]) => ({
  'topics.numPartitions': -1,
  'topics.replicationFactor': -1,
  'topics.assignments': brokerIds.map((ids, partitionIndex) => ({ partitionIndex, brokerIds: ids })),
});
const newTopic = {
  name: '~t',
  numPartitions: 2,
  replicationFactor: 1,
  assignments: [],
  configs: [{ name: 'retention.ms', value: '1000000' }],
};

const ownConfigs = {
  before: steps.createTopic('~t', 1, { 'segment.ms': '1000000' }),
  after: [steps.describeConfigs(TOPIC, '~t', 'retention.ms', 'segment.ms', 'cleanup.policy')],
};
const resources = (config: object) => [{ resourceType: TOPIC, resourceName: '~t', configs: [config] }];

const topicScenarios: Scenario[] = [
  {
    api: 'CreateTopics',
    name: 'new',
    request: { topics: [newTopic], timeoutMs, validateOnly: false },
    after: described,
    values: {
      'topics.numPartitions': [-2, -1, 0, 1],
      'topics.replicationFactor': [-2, -1, 0, 2],
      'topics.name': ['', '.', '..', '~not a näme', 'orders', '__cluster_metadata'],
    },
    inputs: {
      'too few replicas': { 'topics.configs': [{ name: 'min.insync.replicas', value: '2' }] },
      'longest name': { 'topics.name': '~'.padEnd(243, 'n') },
      'too long name': { 'topics.name': '~'.padEnd(244, 'n') },
      'assignments and counts': { 'topics.assignments': [{ partitionIndex: 0, brokerIds: [1] }] },
      'one invalid topic': {
        topics: [newTopic, { ...newTopic, name: '~u', configs: [{ name: 'retention.ms', value: null }] }],
      },
    },
  },
  {
    api: 'CreateTopics',
    name: 'assigned',
    varies: /^topics.assignments/,
    after: described,
    inputs: { 'two partitions': assigned([1], [1]) },
    request: {
      topics: [
        {
          ...newTopic,
          numPartitions: -1,
          replicationFactor: -1,
          assignments: [{ partitionIndex: 0, brokerIds: [1] }],
        },
      ],
      timeoutMs,
    },
  },
  {
    api: 'CreateTopics',
    name: 'similar name',
    versions: [7, Infinity],
    varies: NOTHING,
    before: steps.createTopic('~a.b'),
    request: { topics: [{ ...newTopic, name: '~a_b' }], timeoutMs },
  },
  {
    api: 'CreatePartitions',
    name: 'topic',
    before: steps.createTopic('~t'),
    after: described,
    request: {
      topics: [{ name: '~t', count: 2, assignments: [{ brokerIds: [1] }] }],
      timeoutMs,
      validateOnly: false,
    },
    values: { 'topics.count': [-1, 0, 1, 3] },
  },
  {
    api: 'DeleteTopics',
    name: 'topic',
    before: steps.createTopic('~t'),
    after: described,
    request: { topics: [{ name: '~t', topicId: '' }], topicNames: ['~t'], timeoutMs },
  },
  {
    api: 'DeleteTopics',
    name: 'by ID',
    versions: [6, Infinity],
    before: steps.createTopic('~t'),
    after: described,
    request: { topics: [{ name: null, topicId: '$id:~t' }], timeoutMs },
    inputs: {
      'by name and by ID': {
        topics: [
          { name: null, topicId: '$id:~t' },
          { name: '~t', topicId: '' },
        ],
      },
    },
  },
  {
    api: 'DescribeTopicPartitions',
    name: 'pages',
    phase: 'reading',
    request: {
      topics: [{ name: 'orders' }, { name: 'ledger' }, { name: 'scratch' }],
      responsePartitionLimit: 2,
      cursor: { topicName: 'orders', partitionIndex: 1 },
    },
  },
  {
    api: 'DescribeTopicPartitions',
    name: 'first page',
    phase: 'reading',
    varies: /name$|Limit$/,
    request: { topics: [{ name: 'orders' }], responsePartitionLimit: 2, cursor: null },
  },
];

const configScenarios: Scenario[] = [
  {
    api: 'DescribeConfigs',
    name: 'topic',
    phase: 'reading',
    request: {
      resources: [
        {
          resourceType: TOPIC,
          resourceName: 'orders',
          configurationKeys: ['retention.ms', 'cleanup.policy'],
        },
      ],
      includeSynonyms: false,
      includeDocumentation: false,
    },
    values: { 'resources.resourceType': [BROKER, 16] },
    inputs: {
      broker: {
        resources: [
          { resourceType: BROKER, resourceName: '1', configurationKeys: ['num.partitions', 'node.id'] },
        ],
      },
      'another broker': {
        resources: [{ resourceType: BROKER, resourceName: '2', configurationKeys: ['num.partitions'] }],
      },
      group: {
        resources: [
          { resourceType: GROUP, resourceName: 'share', configurationKeys: ['share.auto.offset.reset'] },
        ],
      },
    },
  },
  {
    api: 'AlterConfigs',
    name: 'topic',
    ...ownConfigs,
    request: { resources: resources({ name: 'retention.ms', value: '5000000' }), validateOnly: false },
    values: { resources: [[]], 'resources.resourceType': [0, BROKER] },
  },
  {
    api: 'IncrementalAlterConfigs',
    name: 'topic',
    ...ownConfigs,
    request: {
      resources: resources({ name: 'retention.ms', configOperation: 0, value: '5000000' }),
      validateOnly: false,
    },
    values: { 'resources.resourceType': [0, BROKER], 'resources.configs.configOperation': [1, 2, 3] },
    inputs: {
      append: { 'resources.configs': [{ name: 'cleanup.policy', configOperation: 2, value: 'compact' }] },
      subtract: { 'resources.configs': [{ name: 'cleanup.policy', configOperation: 3, value: 'compact' }] },
      'one invalid resource': {
        resources: [
          ...resources({ name: 'retention.ms', value: '5000000' }),
          { resourceType: TOPIC, resourceName: 'orders', configs: [{ name: 'retention.ms', value: null }] },
        ],
      },
    },
  },
  {
    api: 'ListConfigResources',
    name: 'topics',
    phase: 'reading',
    request: { resourceTypes: [TOPIC] },
    values: { resourceTypes: [[], [BROKER], [8], [16], [GROUP], [0]] },
  },
];

const login = [
  { api: 'SaslHandshake', version: 1, sender: 'newcomer', request: { mechanism: 'PLAIN' } } as const,
];

const clusterScenarios: Scenario[] = [
  {
    api: 'ApiVersions',
    name: 'client',
    phase: 'reading',
    request: { clientSoftwareName: 'test', clientSoftwareVersion: '1.0' },
    values: { clientSoftwareName: ['', 'a', 'a b', 'a-'], clientSoftwareVersion: ['', '1.0.0-rc.1', '1+2'] },
  },
  {
    api: 'SaslHandshake',
    name: 'new connection',
    phase: 'reading',
    sender: 'newcomer',
    request: { mechanism: 'PLAIN' },
  },
  {
    api: 'SaslHandshake',
    name: 'without SASL',
    phase: 'reading',
    varies: NOTHING,
    request: { mechanism: 'PLAIN' },
  },
  {
    api: 'SaslAuthenticate',
    name: 'plain',
    phase: 'reading',
    sender: 'newcomer',
    before: login,
    request: { authBytes: steps.hex(GUEST_LOGIN) },
    inputs: {
      'wrong password': { authBytes: steps.hex(`${GUEST_LOGIN}?`) },
      'as another user': { authBytes: steps.hex(`ann${GUEST_LOGIN}`) },
    },
  },
  {
    api: 'SaslAuthenticate',
    name: 'without SASL',
    phase: 'reading',
    varies: NOTHING,
    request: { authBytes: '' },
  },
  {
    api: 'DescribeCluster',
    name: 'brokers',
    phase: 'reading',
    request: { includeClusterAuthorizedOperations: false, endpointType: 1, includeFencedBrokers: false },
    values: { endpointType: [0, 2] },
  },
  {
    api: 'DescribeQuorum',
    name: 'metadata',
    phase: 'reading',
    request: { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] },
  },
  {
    api: 'DescribeLogDirs',
    name: 'topic',
    phase: 'reading',
    request: { topics: [{ topic: 'trimmed', partitions: [0] }] },
    values: { topics: [[]] },
  },
  {
    api: 'AlterReplicaLogDirs',
    name: 'same directory',
    phase: 'reading',
    request: { dirs: [{ path: '$logDir', topics: [{ name: 'scratch', partitions: [0] }] }] },
  },
  {
    api: 'ElectLeaders',
    name: 'not needed',
    phase: 'reading',
    request: { electionType: 0, topicPartitions: [{ topic: 'orders', partitions: [0] }], timeoutMs },
  },
  {
    api: 'AlterPartitionReassignments',
    name: 'same replicas',
    phase: 'reading',
    request: {
      timeoutMs,
      allowReplicationFactorChange: true,
      topics: [{ name: 'scratch', partitions: [{ partitionIndex: 0, replicas: [1] }] }],
    },
    inputs: { 'unknown broker': { 'topics.partitions.replicas': [1, 2] } },
  },
  {
    api: 'ListPartitionReassignments',
    name: 'none',
    phase: 'reading',
    request: { timeoutMs, topics: [{ name: 'orders', partitionIndexes: [0] }] },
  },
  {
    api: 'UnregisterBroker',
    name: 'unknown',
    phase: 'reading',
    request: { brokerId: 2 },
    values: { brokerId: [-1, 0] },
  },
  // The level is the current one, so that other sequences keep their features.
  {
    api: 'UpdateFeatures',
    name: 'same level',
    phase: 'reading',
    values: { 'featureUpdates.maxVersionLevel': [-1, 2], 'featureUpdates.upgradeType': [0, 2, 3] },
    request: {
      timeoutMs,
      validateOnly: false,
      featureUpdates: [
        { feature: 'group.version', maxVersionLevel: 1, allowDowngrade: false, upgradeType: 1 },
      ],
    },
  },
];

export const adminScenarios: readonly Scenario[] = [
  ...topicScenarios,
  ...configScenarios,
  ...clusterScenarios,
];
