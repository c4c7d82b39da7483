// Scenarios for writing, reading and deleting records.

import { TIME, type Batch } from '../batches.ts';
import { MAX_INT32, UNKNOWN_ID } from '../boundary-values.ts';
import { NOTHING, step, withChanges, type Changes, type Scenario } from '../generate.ts';
import { CLUSTER_ID } from '../settings.ts';
import * as steps from './steps.ts';

const RECORDS = 'topicData.partitionData.records';
const withBatches = (batches: Record<string, Batch | Batch[]>): Record<string, Changes> =>
  Object.fromEntries(Object.entries(batches).map(([name, each]) => [name, { [RECORDS]: [each].flat() }]));

const idempotent = (baseSequence: number, producerEpoch = 1): Batch => ({
  producerId: '$producerId1',
  producerEpoch,
  baseSequence,
});

/** Kafka closes the connection after Produce 0 to 2. */
const MODERN = [3, Infinity] as const;
const LATEST = [13, Infinity] as const;

const ownTopic = {
  api: 'Produce',
  before: steps.createTopic('~t'),
  request: steps.produceRequest('~t', {}),
  after: [steps.fetch('~t')],
};

const produceScenarios: Scenario[] = [
  {
    ...ownTopic,
    name: 'plain',
    versions: MODERN,
    values: { acks: [1, 2], timeoutMs: [0, MAX_INT32], [RECORDS]: [[]] },
    inputs: withBatches({ zstd: { compression: 'zstd' }, 'two batches': [{}, {}] }),
  },
  {
    ...ownTopic,
    name: 'no acks',
    versions: MODERN,
    varies: NOTHING,
    request: { ...ownTopic.request, acks: 0 },
    after: [step('Fetch', 12, { ...steps.fetchRequest('~t'), maxWaitMs: 30_000 })],
  },
  {
    api: 'Produce',
    name: 'no acks for an unknown topic',
    phase: 'reading',
    versions: [3, 12],
    varies: NOTHING,
    request: { ...steps.produceRequest('missing', {}), acks: 0 },
  },
  {
    api: 'Produce',
    name: 'obsolete',
    phase: 'reading',
    versions: [0, 2],
    request: steps.produceRequest('missing', {}),
    values: { acks: [1], [RECORDS]: [[]], 'topicData.name': ['~other'] },
  },
  {
    ...ownTopic,
    name: 'batch',
    versions: LATEST,
    varies: NOTHING,
    inputs: withBatches({
      'no record': { timestamps: [] },
      'no key and value': { key: null, value: null },
      'empty key and value': { key: '', value: '' },
      headers: {
        headers: [
          ['a', 'b'],
          ['a', null],
          ['', ''],
        ],
      },
      gzip: { compression: 'gzip' },
      snappy: { compression: 'snappy' },
      lz4: { compression: 'lz4' },
      'base offset': { baseOffset: 7 },
      'leader epoch': { leaderEpoch: 7 },
      'wrong max timestamp': { timestamps: [TIME + 1, TIME], maxTimestamp: TIME },
      'log append time': { attributes: 0x08 },
      control: { attributes: 0x20 },
      'unknown attribute': { attributes: 0x100 },
      'sequence without producer': { baseSequence: 5 },
      'epoch without producer': { producerEpoch: 5 },
      'producer without sequence': { producerId: 999_999_999, producerEpoch: 0 },
    }),
  },
  {
    ...ownTopic,
    name: 'timestamps',
    versions: LATEST,
    varies: NOTHING,
    after: [steps.fetch('~t'), ...[-3, 0].map((timestamp) => steps.listOffset('~t', timestamp))],
    inputs: withBatches({
      none: { timestamps: [-1] },
      zero: { timestamps: [0] },
      'before 1970': { timestamps: [-86_400_000], maxTimestamp: -86_400_000 },
      'before 1970, with -1 as the maximum': { timestamps: [-2, -86_400_000] },
      'before and after 1970': { timestamps: [-86_400_000, TIME, -2] },
      'before 1970, compressed': { timestamps: [-86_400_000, -2], compression: 'gzip' },
    }),
  },
  {
    api: 'Produce',
    name: 'rejected',
    versions: MODERN,
    varies: NOTHING,
    before: steps.createTopic('~t', 1, {
      'cleanup.policy': 'compact',
      'max.message.bytes': '1000',
      'message.timestamp.before.max.ms': '3000000000000',
    }),
    request: steps.produceRequest('~t', { key: null, timestamps: [TIME, TIME] }),
    inputs: withBatches({
      'largest batch': { value: 927 },
      'too large': { value: 928 },
      'wrong checksum': { hasWrongCrc: true },
      'far future': { timestamps: [TIME, 9 * TIME] },
      'far past': { timestamps: [-9 * TIME, TIME] },
    }),
  },
  {
    ...ownTopic,
    name: 'append time',
    versions: [12, Infinity],
    varies: NOTHING,
    before: steps.createTopic('~t', 1, { 'message.timestamp.type': 'LogAppendTime' }),
    inputs: withBatches({ 'far future': { timestamps: [9 * TIME] }, 'before 1970': { timestamps: [-5] } }),
  },

  {
    api: 'Produce',
    name: 'internal topic',
    phase: 'reading',
    versions: [3, 12],
    varies: NOTHING,
    request: steps.produceRequest('__consumer_offsets', {}),
  },
  {
    ...ownTopic,
    name: 'idempotent',
    versions: MODERN,
    varies: NOTHING,
    before: [...steps.createTopic('~t'), steps.initProducer(null), steps.produce('~t', idempotent(0))],
    request: steps.produceRequest('~t', idempotent(1)),
    inputs: withBatches({
      duplicate: idempotent(0),
      gap: idempotent(2),
      'older epoch': idempotent(1, 0),
      'newer epoch': idempotent(0, 2),
      'newer epoch with a gap': idempotent(1, 2),
    }),
  },
  {
    ...ownTopic,
    name: 'new producer',
    versions: LATEST,
    varies: NOTHING,
    before: [...steps.createTopic('~t'), steps.initProducer(null)],
    request: steps.produceRequest('~t', idempotent(0)),
    inputs: withBatches({ gap: idempotent(5) }),
  },
];

const PARTITION = 'topics.partitions';
const openSession = step('Fetch', 12, { ...steps.fetchRequest('orders'), sessionEpoch: 0 });
const inSession = {
  ...steps.fetchRequest('ledger'),
  sessionId: '$sessionId1',
  sessionEpoch: 1,
  forgottenTopicsData: [{ topic: 'orders', topicId: '$id:orders', partitions: [0] }],
};

const fetchScenarios: Scenario[] = [
  {
    api: 'Fetch',
    name: 'records',
    phase: 'reading',
    request: steps.fetchRequest('orders'),
    values: {
      clusterId: [CLUSTER_ID, 'other'],
      replicaId: [-1, -2, 2],
      sessionId: [12_345],
      [`${PARTITION}.fetchOffset`]: [-1, 1, 3, 5, 6, 7, Number.MAX_SAFE_INTEGER],
      [`${PARTITION}.currentLeaderEpoch`]: [-2, 0, 1, MAX_INT32],
    },
    inputs: {
      'default replica': { replicaId: -1, clusterId: null },
      'consumer state': { replicaState: { replicaId: -1, replicaEpoch: -1 } },
      'follower state': { replicaState: { replicaId: 2, replicaEpoch: 1 } },
      'end of the last fetched epoch': {
        [`${PARTITION}.lastFetchedEpoch`]: 0,
        [`${PARTITION}.fetchOffset`]: 6,
      },
      'beyond the last fetched epoch': {
        [`${PARTITION}.lastFetchedEpoch`]: 0,
        [`${PARTITION}.fetchOffset`]: 7,
      },
      'two offsets of a partition': {
        [PARTITION]: [0, 5].map((fetchOffset) => ({ partition: 0, fetchOffset, partitionMaxBytes: 1_000 })),
      },
      'first batch of two topics': {
        maxBytes: 1,
        topics: ['orders', 'ledger'].flatMap((topic) => steps.fetchRequest(topic).topics),
      },
    },
  },
  ...['ledger', 'trimmed', 'zstd'].map((topic): Scenario => ({
    api: 'Fetch',
    name: topic,
    phase: 'reading',
    request: steps.fetchRequest(topic, 1),
    varies: /isolationLevel|fetchOffset|lastFetchedEpoch/,
    values: { [`${PARTITION}.fetchOffset`]: [1, 2, 3, 4, 5], [`${PARTITION}.lastFetchedEpoch`]: [0] },
  })),
  ...(
    [
      [7, 12],
      [13, Infinity],
    ] as const
  ).map((versions): Scenario => {
    const version = versions[0] === 7 ? 12 : 13;
    const next = { ...inSession, sessionEpoch: 2, topics: [], forgottenTopicsData: [] };
    return {
      api: 'Fetch',
      name: 'session',
      phase: 'reading',
      versions,
      varies: /^(session|forgotten|topics$)/,
      before: [step('Fetch', version, { ...steps.fetchRequest('orders'), sessionEpoch: 0 })],
      request: inSession,
      after: [step('Fetch', version, next)],
      values: { sessionId: [0, 12_345], sessionEpoch: [-1, 0, 2] },
    };
  }),
  {
    api: 'Fetch',
    name: 'session by name',
    phase: 'reading',
    versions: LATEST,
    varies: NOTHING,
    before: [openSession],
    request: inSession,
  },
];

const listRequest = (name: string) => ({
  replicaId: -1,
  timeoutMs: 60_000,
  topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
});
const TIMESTAMPS = [
  -7,
  -6,
  -5,
  -4,
  -3,
  -2,
  0,
  TIME,
  TIME + 1,
  TIME + 21,
  TIME + 40,
  TIME + 41,
  Number.MAX_SAFE_INTEGER,
];

export const recordScenarios: readonly Scenario[] = [
  ...produceScenarios,
  ...fetchScenarios,
  {
    api: 'ListOffsets',
    name: 'records',
    phase: 'reading',
    request: listRequest('orders'),
    values: { replicaId: [-2, 2], [`${PARTITION}.timestamp`]: TIMESTAMPS },
  },
  ...Object.entries({
    empty: withChanges(listRequest('orders'), { [`${PARTITION}.partitionIndex`]: 1 }),
    trimmed: listRequest('trimmed'),
    committed: { ...listRequest('ledger'), isolationLevel: 1 },
  }).map(([name, request]): Scenario => ({
    api: 'ListOffsets',
    name,
    phase: 'reading',
    request,
    varies: /timestamp|isolation/,
    versions: [6, Infinity],
    values: { [`${PARTITION}.timestamp`]: name === 'committed' ? [-2, 0] : [-3, -2, 0, TIME + 11] },
  })),
  {
    api: 'OffsetForLeaderEpoch',
    name: 'records',
    phase: 'reading',
    values: { replicaId: [-1, 2] },
    request: {
      replicaId: -2,
      topics: [{ topic: 'orders', partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] }],
    },
    inputs: { 'empty partition': { [`${PARTITION}.partition`]: 1 } },
  },
  {
    api: 'DeleteRecords',
    name: 'records',
    before: [...steps.createTopic('~t'), steps.produce('~t', { timestamps: [TIME, TIME, TIME] })],
    request: { timeoutMs: 60_000, topics: [{ name: '~t', partitions: [{ partitionIndex: 0, offset: 2 }] }] },
    after: [steps.listOffset('~t', -2)],
    values: { [`${PARTITION}.offset`]: [-2, -1, 0, 3, 4] },
    inputs: {
      'two offsets of a partition': { [PARTITION]: [2, 1].map((offset) => ({ partitionIndex: 0, offset })) },
    },
  },
  {
    api: 'DescribeProducers',
    name: 'transactions',
    phase: 'reading',
    request: { topics: [{ name: 'ledger', partitionIndexes: [0] }] },
  },
  {
    api: 'Metadata',
    name: 'topic',
    phase: 'reading',
    request: { topics: [{ name: 'orders', topicId: '' }], allowAutoTopicCreation: false },
    // Before version 4, any other name would create a topic.
    values: { 'topics.name': ['', 'not a näme', '__consumer_offsets'], 'topics.topicId': ['$id:orders'] },
  },
  {
    api: 'Metadata',
    name: 'unknown topic',
    phase: 'reading',
    versions: [4, Infinity],
    varies: NOTHING,
    request: { topics: [{ name: '~t' }], allowAutoTopicCreation: false },
  },
  {
    api: 'Metadata',
    name: 'by ID',
    phase: 'reading',
    versions: [10, Infinity],
    varies: /^topics/,
    request: { topics: [{ name: null, topicId: '$id:orders' }], allowAutoTopicCreation: false },
    values: { 'topics.name': ['', 'ledger'], 'topics.topicId': [UNKNOWN_ID] },
  },
  {
    api: 'Metadata',
    name: 'first use',
    varies: NOTHING,
    request: { topics: [{ name: '~t' }] },
    after: [steps.describeTopic('~t')],
  },
];
