// Scenarios for share groups (KIP-932).

import { MAX_INT32 } from '../boundary-values.ts';
import { NOTHING, step, type Scenario } from '../generate.ts';
import { GROUP_IDS } from './groups.ts';
import * as steps from './steps.ts';

const [ACCEPT, RELEASE, REJECT, RENEW] = [1, 2, 3, 4];
const BATCHES = 'topics.partitions.acknowledgementBatches';

const topicsWith = (acknowledgementBatches: readonly object[]) => [
  { topicId: '$id:orders', partitions: [{ partitionIndex: 0, acknowledgementBatches }] },
];

const fetchRequest = (shareSessionEpoch: number) => ({
  groupId: '~g',
  memberId: 'member',
  shareSessionEpoch,
  maxWaitMs: 300,
  minBytes: 1,
  maxBytes: 1_000_000,
  maxRecords: 100,
  batchSize: 100,
  shareAcquireMode: 0,
  isRenewAck: false,
  topics: topicsWith([]),
  forgottenTopicsData: [],
});

/** The member has a session, and holds the first batch: offsets 0 to 2. */
const holding = [
  ...steps.shareGroup('~g'),
  step('ShareFetch', 1, { ...fetchRequest(0), maxWaitMs: 30_000, maxRecords: 3, batchSize: 3 }),
];

const accepted = topicsWith([{ firstOffset: 0, lastOffset: 2, acknowledgeTypes: [ACCEPT] }]);
/** Kafka loads the state of a further partition in the background. */
const unknownPartitions = { 'topics.partitions.partitionIndex': [-1, 2] };
const acknowledgements = {
  [`${BATCHES}.firstOffset`]: [-1, 1, 3],
  [`${BATCHES}.lastOffset`]: [0, 3, 100],
  [`${BATCHES}.acknowledgeTypes`]: [
    [],
    [0],
    [REJECT],
    [RENEW],
    [5],
    [ACCEPT, REJECT],
    [ACCEPT, REJECT, ACCEPT],
  ],
  shareSessionEpoch: [-1, 0, 2],
  ...unknownPartitions,
};
const renewal = { isRenewAck: true, [`${BATCHES}.acknowledgeTypes`]: [RENEW] };
const describeShareGroup = step('ShareGroupDescribe', 1, { groupIds: ['~g'] });

export const shareScenarios: readonly Scenario[] = [
  {
    api: 'ShareGroupHeartbeat',
    name: 'join',
    before: [steps.emptyShareGroup('~g')],
    request: steps.firstHeartbeatRequest('~g'),
    after: [describeShareGroup],
    // Kafka initializes the partitions of another group in the background.
    values: { groupId: [''] },
  },
  {
    api: 'ShareGroupHeartbeat',
    name: 'member',
    before: steps.shareGroup('~g'),
    request: steps.heartbeatRequest('~g'),
    after: [describeShareGroup],
    values: { memberEpoch: [-2, -1, MAX_INT32] },
  },
  {
    api: 'ShareGroupHeartbeat',
    name: 'other types',
    phase: 'reading',
    varies: /^groupId$/,
    request: steps.firstHeartbeatRequest('classic'),
    values: { groupId: ['consumer'] },
  },
  {
    api: 'ShareGroupDescribe',
    name: 'all types',
    phase: 'reading',
    request: {
      groupIds: ['share', ...GROUP_IDS.filter((id) => id !== 'share')],
      includeAuthorizedOperations: false,
    },
  },
  {
    api: 'ShareFetch',
    name: 'session',
    before: holding,
    request: { ...fetchRequest(1), topics: accepted },
    values: {
      ...acknowledgements,
      maxWaitMs: [1_000],
      minBytes: [0],
      maxRecords: [0, 1, 2, MAX_INT32],
      batchSize: [1, MAX_INT32],
      maxBytes: [0, 1, MAX_INT32],
    },
    inputs: {
      'record limit': { shareAcquireMode: 1, maxRecords: 1 },
      renewal: { ...renewal, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 },
      'renewal that asks for records': renewal,
    },
  },
  {
    api: 'ShareFetch',
    name: 'forgetting',
    before: holding,
    varies: /^forgotten/,
    request: {
      ...fetchRequest(1),
      topics: [],
      forgottenTopicsData: [{ topicId: '$id:orders', partitions: [0] }],
    },
  },
  {
    api: 'ShareFetch',
    name: 'new session',
    before: holding,
    request: fetchRequest(0),
    values: unknownPartitions,
    varies: /^(memberId|topics|topics.topicId|topics.partitions.partitionIndex)$/,
  },
  {
    api: 'ShareAcknowledge',
    name: 'session',
    before: holding,
    request: { groupId: '~g', memberId: 'member', shareSessionEpoch: 1, isRenewAck: false, topics: accepted },
    after: [step('ShareFetch', 1, fetchRequest(2))],
    values: acknowledgements,
    inputs: { release: { [`${BATCHES}.acknowledgeTypes`]: [RELEASE] }, renewal },
  },
  {
    api: 'DescribeShareGroupOffsets',
    name: 'offsets',
    phase: 'reading',
    values: { 'groups.groupId': GROUP_IDS },
    request: { groups: [{ groupId: 'share', topics: [{ topicName: 'orders', partitions: [0] }] }] },
  },
  {
    api: 'AlterShareGroupOffsets',
    name: 'empty group',
    before: [steps.emptyShareGroup('~g')],
    after: [steps.describeShareOffsets('~g')],
    request: {
      groupId: '~g',
      topics: [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 2 }] }],
    },
  },
  {
    api: 'AlterShareGroupOffsets',
    name: 'with members',
    phase: 'reading',
    varies: /^groupId$/,
    values: { groupId: ['classic', 'consumer'] },
    request: {
      groupId: 'share',
      topics: [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 2 }] }],
    },
  },
  {
    api: 'DeleteShareGroupOffsets',
    name: 'empty group',
    before: [steps.emptyShareGroup('~g')],
    after: [steps.describeShareOffsets('~g')],
    request: { groupId: '~g', topics: [{ topicName: 'orders' }] },
    inputs: { 'topic without offsets': { 'topics.topicName': 'ledger' } },
  },
  {
    api: 'DeleteShareGroupOffsets',
    name: 'with members',
    phase: 'reading',
    varies: NOTHING,
    request: { groupId: 'share', topics: [{ topicName: 'orders' }] },
  },
];
