import type { GroupInfo } from '@tidemark/client/admin';
import { expect } from 'chai';
import { backlogCauses } from '../src/backlog/backlog-causes.ts';
import type { BacklogFacts } from '../src/backlog/backlog-types.ts';

const NOW_MS = 100_000;
const partition = { topic: 'orders', partition: 0, leaderId: 1, lag: 5, nextOffset: 7 };
const member = {
  memberId: 'a',
  groupInstanceId: '',
  clientId: 'api',
  clientHost: '',
  topics: ['orders'],
  partitions: [],
  awaited: true,
};
const group = { state: 'Stable', protocolType: 'consumer', members: [member] } as unknown as GroupInfo;
const running: BacklogFacts = {
  groupId: 'billing',
  kind: 'consumer',
  group,
  partitions: [partition],
  lag: 5,
  isUpperBound: false,
  oldestAgeMs: 200,
  transactions: [],
};
const idle = { lag: 0, oldestAgeMs: undefined, partitions: [{ ...partition, lag: 0 }] };
const jobs = { waiting: 4, active: 1, retrying: 0, delayed: 0, dead: 0 };
const controls = {
  isPaused: false,
  rateLimit: null,
  isOrderedByKey: true,
  isReadCommitted: true,
  deadLetterTopic: undefined,
};
const queue = { kind: 'queue', jobs, controls, oldestAgeMs: 60_000 } as const;
const openSince = (sinceTimestampMs: number) => [
  {
    ...partition,
    lastStableOffset: 7,
    highWatermark: 9,
    transaction: { producerId: 1, transactionalId: 'import', state: 'Ongoing', sinceTimestampMs },
  },
];

const cases: readonly (readonly [string, Partial<BacklogFacts>, readonly string[]])[] = [
  ['a group that keeps up', {}, []],
  ['a stopped group without lag', { ...idle, group: undefined }, []],
  ['an old record', { oldestAgeMs: 60_000 }, ['Slow consumers']],
  [
    'an old record during a rebalance',
    { oldestAgeMs: 60_000, group: { ...group, state: 'Reconciling' } },
    ['Rebalancing'],
  ],
  ['a former topic', { partitions: [{ ...partition, topic: 'carts' }] }, ['Topic not read']],
  [
    'an offline partition',
    { ...idle, partitions: [{ ...partition, lag: 0, leaderId: -1 }] },
    ['Partition without a leader'],
  ],
  ['a new transaction with nothing behind it', { ...idle, transactions: openSince(NOW_MS - 100) }, []],
  ['an old transaction', { ...idle, transactions: openSince(0) }, ['Open transaction']],
  ['waiting and active jobs', queue, ['Workers busy']],
  ['waiting jobs without active ones', { ...queue, jobs: { ...jobs, active: 0 } }, ['Workers idle']],
  [
    'retries that block no key',
    { ...queue, jobs: { ...jobs, retrying: 1 } },
    ['Failing jobs', 'Workers busy'],
  ],
  [
    'a limited queue',
    { ...queue, controls: { ...controls, rateLimit: { max: 1, perMs: 1_000 } } },
    ['Rate limit'],
  ],
  [
    'a paused queue without workers',
    { ...queue, group: undefined, controls: { ...controls, isPaused: true } },
    ['Paused', 'No workers'],
  ],
  [
    'dead letters that cannot be written',
    {
      ...queue,
      pausedDeadLetters: [{ ...partition, count: 1, error: 'MESSAGE_TOO_LARGE', message: 'too large' }],
    },
    ['Dead letters paused'],
  ],
];

describe('the causes of a backlog', () => {
  for (const [situation, facts, titles] of cases)
    it(`of ${situation}: ${titles.join(', ') || 'none'}`, () => {
      expect(backlogCauses({ ...running, ...facts }, NOW_MS).map(({ title }) => title)).to.deep.equal(titles);
    });
});
