// Scenarios for transactions.

import { NOTHING, step, withChanges, type Scenario } from '../generate.ts';
import * as steps from './steps.ts';

const PRODUCER = '$producerId1';
const producer = (producerEpoch = 0) => ({ transactionalId: '~x', producerId: PRODUCER, producerEpoch });
const started = [steps.initProducer('~x')];
/** The producer has epoch 1, so that an older one exists. */
const restarted = [...started, ...started];
const described = [steps.describeTransaction('~x')];

const addRequest = (name: string, epoch: number) => ({
  transactions: [{ ...producer(epoch), verifyOnly: false, topics: [{ name, partitions: [0] }] }],
  v3AndBelowTransactionalId: '~x',
  v3AndBelowProducerId: PRODUCER,
  v3AndBelowProducerEpoch: epoch,
  v3AndBelowTopics: [{ name, partitions: [0] }],
});
const add = (name: string, epoch = 0) => step('AddPartitionsToTxn', 3, addRequest(name, epoch));
const ongoing = [...restarted, add('scratch', 1)];
const epochs = [-1, 0, 2, 32_767];

const offsetsRequest = {
  ...producer(1),
  groupId: '~g',
  generationId: -1,
  memberId: '',
  topics: steps.committedTopics(3),
};
const addOffsets = step('AddOffsetsToTxn', 3, { ...producer(1), groupId: '~g' });
const commitOffsets = [
  step('EndTxn', 3, { ...producer(1), committed: true }),
  ...described,
  steps.fetchOffsets('~g'),
];

const transactional = steps.produceRequest('~t', steps.inTransaction(PRODUCER, 1), '~x');
const withBatch = (batch: object) => ({ 'topicData.partitionData.records': [batch] });

/**
 * Those named `not added` are serial, because Kafka's error for them depends on the versions of other
 * requests at the same time.
 */
export const transactionScenarios: readonly Scenario[] = [
  {
    api: 'InitProducerId',
    name: 'idempotent',
    request: { transactionalId: null, transactionTimeoutMs: 60_000, producerId: -1, producerEpoch: -1 },
    inputs: { 'earlier ID': { producerId: 999_999_999, producerEpoch: 3 } },
  },
  {
    api: 'InitProducerId',
    name: 'transactional',
    before: restarted,
    after: described,
    request: { transactionalId: '~x', transactionTimeoutMs: 60_000, producerId: PRODUCER, producerEpoch: 1 },
    values: { transactionTimeoutMs: [-1, 0, 900_000, 900_001], producerEpoch: epochs },
    inputs: { 'new instance': { producerId: -1, producerEpoch: -1 } },
  },
  {
    api: 'InitProducerId',
    name: 'open transaction',
    before: ongoing,
    after: described,
    varies: NOTHING,
    request: { transactionalId: '~x', transactionTimeoutMs: 60_000 },
  },
  {
    api: 'AddPartitionsToTxn',
    name: 'first',
    before: restarted,
    request: addRequest('scratch', 1),
    after: described,
    values: {
      transactions: [
        [
          ...addRequest('scratch', 1).transactions,
          {
            ...producer(),
            transactionalId: '~other',
            verifyOnly: false,
            topics: [{ name: 'scratch', partitions: [0] }],
          },
        ],
      ],
      v3AndBelowProducerEpoch: epochs,
      'transactions.producerEpoch': epochs,
    },
    inputs: {
      'one unknown partition': {
        'v3AndBelowTopics.partitions': [0, 9],
        'transactions.topics.partitions': [0, 9],
      },
    },
  },
  {
    api: 'AddPartitionsToTxn',
    name: 'verification',
    versions: [4, Infinity],
    before: ongoing,
    varies: /partitions$/,
    request: withChanges(addRequest('scratch', 1), { 'transactions.verifyOnly': true }),
  },
  {
    api: 'AddOffsetsToTxn',
    name: 'first',
    before: restarted,
    request: { ...producer(1), groupId: '~g' },
    after: described,
    values: { producerEpoch: epochs },
  },
  {
    api: 'TxnOffsetCommit',
    name: 'added',
    before: [...restarted, addOffsets],
    request: offsetsRequest,
    after: [steps.fetchOffsets('~g'), ...commitOffsets],
    values: { producerEpoch: epochs, groupId: ['~other'] },
    inputs: { 'too long metadata': { 'topics.partitions.committedMetadata': 'm'.repeat(4097) } },
  },
  {
    api: 'TxnOffsetCommit',
    name: 'not added',
    phase: 'serial',
    before: restarted,
    request: offsetsRequest,
    after: described,
    varies: NOTHING,
  },
  {
    api: 'TxnOffsetCommit',
    name: 'member',
    before: [...steps.stableGroup('~g'), ...restarted, addOffsets],
    after: commitOffsets,
    request: { ...offsetsRequest, generationId: 1, memberId: '$memberId1' },
    varies: /^(generationId|memberId|groupInstanceId)$/,
  },
  {
    api: 'EndTxn',
    name: 'open',
    before: ongoing,
    request: { ...producer(1), committed: true },
    after: described,
    values: { producerEpoch: epochs },
  },
  {
    api: 'EndTxn',
    name: 'not begun',
    before: started,
    request: { ...producer(), committed: true },
    after: described,
    varies: /committed/,
  },
  ...[4, 5].map((version): Scenario => ({
    api: 'EndTxn',
    name: 'repeated',
    versions: version === 4 ? [0, 4] : [5, Infinity],
    varies: /committed/,
    after: described,
    before: [...started, add('scratch'), ...steps.endTransaction('~x', PRODUCER, true, version)],
    request: { ...producer(), committed: true },
  })),
  {
    api: 'Produce',
    name: 'added',
    versions: [3, Infinity],
    varies: /^transactionalId$/,
    values: { transactionalId: [null, '~other'] },
    before: [...steps.createTopic('~t'), ...restarted, add('~t', 1)],
    request: transactional,
    after: [steps.fetch('~t', 1)],
    inputs: {
      'older epoch': withBatch(steps.inTransaction(PRODUCER, 0)),
      'newer epoch': withBatch(steps.inTransaction(PRODUCER, 2)),
    },
  },
  {
    api: 'Produce',
    name: 'not added',
    phase: 'serial',
    versions: [3, Infinity],
    varies: NOTHING,
    before: [...steps.createTopic('~t'), ...restarted],
    request: transactional,
    after: described,
  },
  {
    api: 'Produce',
    name: 'in a transaction',
    versions: [11, Infinity],
    varies: NOTHING,
    before: [
      ...steps.createTopic('~t'),
      ...restarted,
      steps.produce('~t', steps.inTransaction(PRODUCER, 1), '~x'),
    ],
    request: steps.produceRequest('~t', steps.inTransaction(PRODUCER, 1, 1), '~x'),
    inputs: {
      'batch outside of it': withBatch({ producerId: PRODUCER, producerEpoch: 1, baseSequence: 1 }),
      'batch without producer': withBatch({}),
    },
  },
  {
    api: 'WriteTxnMarkers',
    name: 'abort',
    before: [
      ...steps.createTopic('~t'),
      ...restarted,
      steps.produce('~t', steps.inTransaction(PRODUCER, 1), '~x'),
    ],
    request: {
      markers: [
        {
          producerId: PRODUCER,
          producerEpoch: 1,
          transactionResult: false,
          topics: [{ name: '~t', partitionIndexes: [0] }],
          coordinatorEpoch: 0,
          transactionVersion: 0,
        },
      ],
    },
    // Only what Kafka's Admin client could send.
    values: {
      markers: [[]],
      'markers.topics': [[]],
      'markers.topics.partitionIndexes': [[1]],
      'markers.producerId': [999_999_999],
      'markers.producerEpoch': [0],
      'markers.coordinatorEpoch': [1],
    },
  },
  {
    api: 'DescribeTransactions',
    name: 'all states',
    phase: 'reading',
    request: { transactionalIds: ['committed', 'aborted', 'open', 'idle'] },
  },
  {
    api: 'ListTransactions',
    name: 'all',
    phase: 'reading',
    request: { stateFilters: [], producerIdFilters: [], durationFilter: -1, transactionalIdPattern: null },
    values: {
      stateFilters: [['Ongoing'], ['Empty', 'CompleteAbort'], ['ongoing'], ['Dead'], ['Prepared']],
      producerIdFilters: [['$world.producerId1'], [-1]],
      durationFilter: [-2, 86_400_000, Number.MAX_SAFE_INTEGER],
      transactionalIdPattern: ['', 'open', '.*ted', 'pen', '('],
    },
  },
];
