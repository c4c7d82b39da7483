// Scenarios for ACLs, quotas and SCRAM users.

import { step, type Scenario } from '../generate.ts';
import * as steps from './steps.ts';

const codes = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

/** Every code of Kafka's enums, except 0 for unknown, for which Kafka closes the connection. */
const filterValues = (prefix: string) => ({
  [`${prefix}resourceTypeFilter`]: codes(1, 7),
  [`${prefix}patternTypeFilter`]: codes(1, 4),
  [`${prefix}operation`]: codes(1, 15),
  [`${prefix}permissionType`]: codes(1, 3),
});

const ownAcls = [step('DescribeAcls', 3, steps.aclFilter('User:~ann'))];
const ownQuotas = [
  step('DescribeClientQuotas', 1, {
    components: [{ entityType: 'user', matchType: 0, match: '~ann' }],
    strict: false,
  }),
];
const ownUsers = [step('DescribeUserScramCredentials', 0, { users: [{ name: '~ann' }, { name: '~bob' }] })];

export const securityScenarios: readonly Scenario[] = [
  {
    api: 'CreateAcls',
    name: 'topic',
    request: { creations: [steps.aclOn('~t')] },
    after: ownAcls,
    values: {
      'creations.resourceType': codes(3, 7),
      'creations.resourcePatternType': [4],
      'creations.operation': codes(2, 15),
      'creations.permissionType': [2],
      'creations.principal': ['', '~ann', 'Group:~ann'],
      'creations.host': ['', '10.0.0.1', '::1', 'example.com'],
      'creations.resourceName': ['', '*', '~not a näme'],
    },
    inputs: { cluster: { 'creations.resourceType': 4, 'creations.resourceName': 'kafka-cluster' } },
  },
  {
    api: 'DescribeAcls',
    name: 'filter',
    phase: 'reading',
    request: steps.aclFilter(null),
    values: {
      ...filterValues(''),
      resourceNameFilter: ['', 'orders', 'ord', '*'],
      principalFilter: ['', 'User:ann', 'User:*'],
      hostFilter: ['', '*', '10.0.0.1'],
    },
    inputs: { 'matching a name': { patternTypeFilter: 2, resourceNameFilter: 'orders' } },
  },
  {
    api: 'DeleteAcls',
    name: 'filter',
    before: [step('CreateAcls', 3, { creations: [steps.aclOn('~t')] })],
    after: ownAcls,
    request: { filters: [{ ...steps.aclFilter('User:~ann'), resourceNameFilter: '~t' }] },
    values: filterValues('filters.'),
  },
  {
    api: 'AlterClientQuotas',
    name: 'user',
    before: [
      step('AlterClientQuotas', 1, { entries: [steps.quotaOf({ user: '~ann' }, 'consumer_byte_rate')] }),
    ],
    request: { entries: [steps.quotaOf({ user: '~ann' })], validateOnly: false },
    after: ownQuotas,
    values: {
      'entries.entity.entityType': ['', 'client-id', 'other'],
      'entries.ops.key': [
        '',
        'consumer_byte_rate',
        'request_percentage',
        'controller_mutation_rate',
        'connection_creation_rate',
      ],
    },
    inputs: {
      'user and client': { entries: [steps.quotaOf({ user: '~ann', 'client-id': '~app' })] },
      address: { entries: [steps.quotaOf({ ip: '10.0.0.1' }, 'connection_creation_rate')] },
      removal: { 'entries.ops': [{ key: 'consumer_byte_rate', value: 0, remove: true }] },
    },
  },
  {
    api: 'DescribeClientQuotas',
    name: 'filter',
    phase: 'reading',
    request: { components: [{ entityType: 'user', matchType: 0, match: 'ann' }], strict: false },
    values: { 'components.entityType': ['', 'client-id', 'ip', 'other'], 'components.matchType': [1, 2, 3] },
    inputs: {
      'any user': { components: [{ entityType: 'user', matchType: 2, match: null }] },
      'default client': { components: [{ entityType: 'client-id', matchType: 1, match: null }] },
      'strict without components': { components: [], strict: true },
    },
  },
  {
    api: 'AlterUserScramCredentials',
    name: 'users',
    before: [step('AlterUserScramCredentials', 0, { upsertions: [steps.credentialOf('~bob')] })],
    after: ownUsers,
    request: { deletions: [{ name: '~bob', mechanism: 1 }], upsertions: [steps.credentialOf('~ann')] },
    values: {
      'deletions.mechanism': [0, 2],
      'upsertions.mechanism': [0, 3],
      'upsertions.iterations': [0, 4095, 16_384, 16_385],
      'upsertions.name': ['', '~bob', '~not a näme'],
      'upsertions.saltedPassword': ['22'.repeat(32)],
      'upsertions.salt': ['ff'],
    },
  },
  {
    api: 'DescribeUserScramCredentials',
    name: 'users',
    phase: 'reading',
    request: { users: [{ name: 'guest' }] },
  },
];
