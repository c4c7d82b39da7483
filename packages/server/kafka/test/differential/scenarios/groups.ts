// Scenarios for classic groups, consumer groups (KIP-848) and committed offsets.

import { MAX_INT32, UNKNOWN_ID } from '../boundary-values.ts';
import { NOTHING, step, type Scenario } from '../generate.ts';
import * as steps from './steps.ts';

/** The groups of world.ts, and IDs without a group. */
export const GROUP_IDS = ['simple', 'classic', 'joining', 'consumer', 'share', '', 'missing'];

const MEMBER = '$memberId1';
const described = [steps.describeGroup('~g')];
const instanceIds = [null, 'instance', '~other'];
/** Short timeouts would end sessions during the sequence. */
const timeouts = { sessionTimeoutMs: [-1, 0, 5_999, 1_800_001], rebalanceTimeoutMs: [MAX_INT32] };
const protocols = [[], ['range', 'sticky'].map((name) => ({ name, metadata: '' }))];
const epochs = [-2, -1, 0, '$memberEpoch-1', '$memberEpoch+1'];

/** The same scenario for a dynamic and a static member of a stable group. */
const ofMember = (
  scenario: Omit<Scenario, 'name'>,
  staticSince: number,
  instancePath = 'groupInstanceId',
): Scenario[] => [
  { ...scenario, name: 'member', before: steps.stableGroup('~g') },
  {
    ...scenario,
    name: 'static member',
    before: steps.stableGroup('~g', true),
    versions: [staticSince, Infinity],
    varies: /memberId$/,
    inputs: Object.fromEntries(
      instanceIds.flatMap((instanceId) =>
        [MEMBER, '', '~other'].map((memberId) => [
          `instance ${instanceId}, member ${memberId}`,
          { [instancePath]: instanceId, [instancePath.replace('groupInstanceId', 'memberId')]: memberId },
        ]),
      ),
    ),
  },
];

const commitRequest = (generationIdOrMemberEpoch: number | string, memberId: string) => ({
  groupId: '~g',
  generationIdOrMemberEpoch,
  memberId,
  topics: steps.committedTopics(3),
});
const committed = [steps.fetchOffsets('~g')];
const wanted = [{ name: 'orders', topicId: '$id:orders', partitionIndexes: [0] }];

const classicScenarios: Scenario[] = [
  {
    api: 'JoinGroup',
    name: 'new group',
    request: steps.joinRequest('~g'),
    after: described,
    values: { ...timeouts, protocols },
  },
  {
    api: 'JoinGroup',
    name: 'static member',
    versions: [5, Infinity],
    varies: /^protocols/,
    values: { protocols },
    after: described,
    request: { ...steps.joinRequest('~g'), groupInstanceId: 'instance' },
  },
  {
    api: 'JoinGroup',
    name: 'again',
    before: steps.stableGroup('~g'),
    request: steps.joinRequest('~g', MEMBER),
    after: described,
    varies: /^(protocol|memberId|groupInstanceId)/,
    values: { protocols, memberId: ['~other'], groupInstanceId: ['~other'] },
  },
  {
    api: 'JoinGroup',
    name: 'restart',
    versions: [5, Infinity],
    before: steps.stableGroup('~g', true),
    after: described,
    request: { ...steps.joinRequest('~g'), groupInstanceId: 'instance' },
    varies: /^(memberId|protocols.metadata)$/,
  },
  {
    api: 'JoinGroup',
    name: 'share group',
    varies: NOTHING,
    before: steps.shareGroup('~g'),
    request: steps.joinRequest('~g'),
  },
  {
    api: 'SyncGroup',
    name: 'leader',
    before: [steps.joinGroup('~g')],
    request: steps.syncRequest('~g', MEMBER),
    after: described,
  },
  ...ofMember(
    { api: 'SyncGroup', request: steps.syncRequest('~g', MEMBER), varies: /^(generationId|assignments)$/ },
    3,
  ),
  ...ofMember({ api: 'Heartbeat', request: { groupId: '~g', generationId: 1, memberId: MEMBER } }, 3),
  {
    api: 'Heartbeat',
    name: 'other types',
    phase: 'reading',
    varies: /^groupId$/,
    values: { groupId: GROUP_IDS },
    request: { groupId: 'missing', generationId: 1, memberId: 'stranger' },
  },
  ...ofMember(
    {
      api: 'LeaveGroup',
      after: described,
      request: {
        groupId: '~g',
        memberId: MEMBER,
        members: [{ memberId: MEMBER, groupInstanceId: null, reason: null }],
      },
    },
    3,
    'members.groupInstanceId',
  ),
];

const offsetScenarios: Scenario[] = [
  {
    api: 'OffsetCommit',
    name: 'without members',
    request: commitRequest(-1, ''),
    after: committed,
    values: {
      retentionTimeMs: [86_400_000],
      'topics.partitions.committedOffset': [-2, -1, 0, Number.MAX_SAFE_INTEGER],
      'topics.partitions.committedLeaderEpoch': [-2, -1, MAX_INT32],
    },
    inputs: {
      'default retention': { retentionTimeMs: -1 },
      'longest metadata': { 'topics.partitions.committedMetadata': 'm'.repeat(4096) },
      'too long metadata': { 'topics.partitions.committedMetadata': 'm'.repeat(4097) },
      'two offsets of a partition': {
        'topics.partitions': [5, 4].map((committedOffset) => ({ partitionIndex: 0, committedOffset })),
      },
    },
  },
  ...ofMember(
    {
      api: 'OffsetCommit',
      request: commitRequest(1, MEMBER),
      after: committed,
      varies: /^(generation|memberId|groupInstanceId)/,
      inputs: { 'not as a member': { generationIdOrMemberEpoch: -1, memberId: '' } },
    },
    7,
  ),
  {
    api: 'OffsetCommit',
    name: 'during a rebalance',
    before: [steps.joinGroup('~g')],
    request: commitRequest(1, MEMBER),
    varies: NOTHING,
  },
  {
    api: 'OffsetCommit',
    name: 'consumer group',
    versions: [8, Infinity],
    before: [steps.consumerGroup('~g')],
    after: committed,
    request: commitRequest('$memberEpoch', 'member'),
    varies: /^(generation|memberId)/,
    values: { generationIdOrMemberEpoch: epochs },
  },
  {
    api: 'OffsetCommit',
    name: 'share group',
    versions: [8, Infinity],
    before: steps.shareGroup('~g'),
    request: commitRequest(-1, ''),
    varies: NOTHING,
  },
  {
    api: 'OffsetFetch',
    name: 'offsets',
    phase: 'reading',
    request: { groupId: 'simple', topics: wanted, groups: [{ groupId: 'simple', topics: wanted }] },
    values: { groupId: GROUP_IDS, 'groups.groupId': GROUP_IDS },
  },
  {
    api: 'OffsetFetch',
    name: 'consumer group',
    versions: [9, Infinity],
    before: [steps.consumerGroup('~g')],
    varies: /member/,
    request: { groups: [{ groupId: '~g', memberId: 'member', memberEpoch: '$memberEpoch', topics: wanted }] },
    values: { 'groups.memberEpoch': epochs },
  },
  {
    api: 'OffsetDelete',
    name: 'offsets',
    before: [steps.commit('~g')],
    after: committed,
    request: { groupId: '~g', topics: [{ name: 'orders', partitions: [{ partitionIndex: 0 }] }] },
  },
  {
    api: 'OffsetDelete',
    name: 'with members',
    phase: 'reading',
    varies: /^groupId$|name$/,
    values: { groupId: ['joining', 'consumer', 'share'], 'topics.name': ['ledger'] },
    request: { groupId: 'classic', topics: [{ name: 'orders', partitions: [{ partitionIndex: 1 }] }] },
  },
];

const consumerDescribed = [steps.describeConsumerGroup('~g')];
const subscriptions = {
  rebalanceTimeoutMs: [-1, MAX_INT32],
  serverAssignor: ['uniform', 'range', '', 'other'],
  // Kafka evaluates patterns in the background, so patterns that match a topic have no repeatable response.
  subscribedTopicRegex: ['', '('],
};

export const groupScenarios: readonly Scenario[] = [
  ...classicScenarios,
  ...offsetScenarios,
  {
    api: 'ConsumerGroupHeartbeat',
    name: 'join',
    request: steps.firstHeartbeatRequest('~g'),
    after: consumerDescribed,
    values: subscriptions,
    inputs: { 'owned partitions': { topicPartitions: [{ topicId: '$id:orders', partitions: [0] }] } },
  },
  {
    api: 'ConsumerGroupHeartbeat',
    name: 'member',
    before: [steps.consumerGroup('~g')],
    after: consumerDescribed,
    request: {
      ...steps.heartbeatRequest('~g'),
      topicPartitions: [{ topicId: '$id:orders', partitions: [0, 1] }],
    },
    values: { ...subscriptions, memberEpoch: epochs, 'topicPartitions.topicId': [UNKNOWN_ID] },
  },
  {
    api: 'ConsumerGroupHeartbeat',
    name: 'static member',
    after: consumerDescribed,
    varies: /^(memberEpoch|memberId|instanceId)$/,
    before: [
      step('ConsumerGroupHeartbeat', 1, { ...steps.firstHeartbeatRequest('~g'), instanceId: 'instance' }),
    ],
    request: { ...steps.heartbeatRequest('~g'), instanceId: 'instance', memberEpoch: -2 },
    values: { memberEpoch: [-1] },
    inputs: {
      'second member': { ...steps.firstHeartbeatRequest('~g'), instanceId: 'instance', memberId: 'second' },
    },
  },
  ...Object.entries({
    'classic group': steps.stableGroup('~g'),
    'share group': steps.shareGroup('~g'),
    'group with offsets': [steps.commit('~g')],
  }).map(([name, before]): Scenario => ({
    api: 'ConsumerGroupHeartbeat',
    name,
    before,
    request: steps.firstHeartbeatRequest('~g'),
    varies: NOTHING,
  })),
  {
    api: 'FindCoordinator',
    name: 'group',
    phase: 'reading',
    request: { key: 'classic', keyType: 0, coordinatorKeys: ['classic'] },
    values: { keyType: [1, 2] },
  },
  {
    api: 'FindCoordinator',
    name: 'transaction',
    phase: 'reading',
    versions: [1, Infinity],
    request: { key: 'open', keyType: 1, coordinatorKeys: ['open'] },
  },
  {
    api: 'ListGroups',
    name: 'all',
    phase: 'reading',
    request: { statesFilter: [], typesFilter: [] },
    values: {
      statesFilter: [['Stable'], ['empty', ' Stable '], ['other']],
      typesFilter: [['classic'], ['Consumer', 'SHARE'], ['other']],
    },
  },
  {
    api: 'DescribeGroups',
    name: 'all types',
    phase: 'reading',
    request: { groups: GROUP_IDS.slice(1).concat('simple'), includeAuthorizedOperations: false },
  },
  {
    api: 'ConsumerGroupDescribe',
    name: 'all types',
    phase: 'reading',
    request: {
      groupIds: ['consumer', ...GROUP_IDS.filter((id) => id !== 'consumer')],
      includeAuthorizedOperations: false,
    },
  },
  {
    api: 'DeleteGroups',
    name: 'empty',
    before: [steps.commit('~g')],
    request: { groupsNames: ['~g'] },
    after: committed,
  },
  {
    api: 'DeleteGroups',
    name: 'with members',
    phase: 'reading',
    varies: NOTHING,
    request: { groupsNames: ['classic', 'joining', 'consumer', 'share'] },
  },
];
