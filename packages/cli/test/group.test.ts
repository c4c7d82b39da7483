// Tests the output of group commands: explanations, lag and planned offset changes. Also tests options that
// are rejected before connecting.
import { expect } from 'chai';
import type { CommittedOffset } from '@tidemark/client';
import type { Admin, GroupInfo, GroupMemberInfo } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import {
  formatPartitions,
  groupRows,
  fetchGroupStatus,
  GroupWatch,
  topicLags,
  type GroupStatus,
} from '@tidemark/operations';
import { explainGroup, groupExplanationView, groupView } from '../src/commands/group/group-view.ts';
import { groupWatchLines, groupWatchScreen } from '../src/commands/group/group-watch.ts';
import { parseTopicSelector } from '../src/partition-selection.ts';

const NOW = 1_700_000_000_000;

const member = (clientId: string, partitions: readonly number[], extra: Partial<GroupMemberInfo> = {}) => ({
  memberId: `${clientId}-1`,
  groupInstanceId: '',
  clientId,
  clientHost: '10.0.0.1',
  topics: ['orders'],
  partitions: partitions.map((partition) => ({ topic: 'orders', partition })),
  awaited: false,
  sessionRemainingMs: 0,
  isLeader: false,
  ...extra,
});

const group = (extra: Partial<GroupInfo> = {}): GroupInfo => ({
  groupId: 'billing',
  state: 'Stable',
  stateTimestampMs: NOW - 4000,
  type: 'classic',
  assignmentEpoch: 0,
  protocolType: 'consumer',
  protocol: 'cooperative-sticky',
  generation: 3,
  coordinatorId: 1,
  coordinator: '10.0.0.9:9290',
  members: [member('one', [0], { isLeader: true }), member('two', [1])],
  rebalances: [
    {
      timestampMs: NOW - 60_000,
      generation: 2,
      cause: 'member-left',
      memberIds: ['three-1'],
      detail: 'the application has not polled for 300000 ms (max.poll.interval.ms)',
    },
  ],
  ...extra,
});

const commit = (partition: number, offset: number): CommittedOffset => ({
  topic: 'orders',
  partition,
  offset,
  leaderEpoch: 0,
  metadata: '',
  commitTimestampMs: NOW,
});

const ranges = new Map([
  ['orders:0', { startOffset: 0, endOffset: 10 }],
  ['orders:1', { startOffset: 5, endOffset: 25 }],
  ['orders:2', { startOffset: 0, endOffset: 7 }],
]);

function groupStatus(info: GroupInfo, committed: readonly CommittedOffset[]): GroupStatus {
  const partitions = groupRows(info, committed, ranges);
  const totalLag = partitions.reduce((sum, { lag }) => sum + Math.max(0, lag), 0);
  return { ...info, partitions, totalLag, blocked: [] };
}

describe('group describe', () => {
  it('computes the lag from the committed offset, or from the log start if there is none', () => {
    const rows = groupRows(group(), [commit(0, 4), commit(2, 7), commit(3, 1)], ranges);
    expect(
      rows.map(({ partition, committedOffset, endOffset, lag, clientId }) => [
        partition,
        committedOffset,
        endOffset,
        lag,
        clientId,
      ]),
    ).to.deep.equal([
      [0, 4, 10, 6, 'one'],
      // No committed offset, and the log starts at 5.
      [1, -1, 25, 20, 'two'],
      [2, 7, 7, 0, ''],
      // The end offset is unknown, because the partition has no leader or was deleted.
      [3, 1, -1, -1, ''],
    ]);
  });

  it('has the same lag as the list, also for partitions without an offset or a member', async () => {
    const topics = { orders: 3, payments: 2 };
    const offsets = [commit(0, 4), { ...commit(0, 9), topic: 'payments' }];
    const admin = (info: GroupInfo): Admin =>
      ({
        groups: { describe: () => Promise.resolve(info), listOffsets: () => Promise.resolve(offsets) },
        topics: {
          describeMany: (names: readonly (keyof typeof topics)[]) =>
            Promise.resolve(
              names.map((name) => ({
                name,
                partitions: Array.from({ length: topics[name] }, (_, partition) => ({
                  partition,
                  leaderId: 1,
                })),
              })),
            ),
          // Each partition has 10 records. No transaction is open.
          listOffsets: (targets: readonly { readonly spec: string }[]) =>
            Promise.resolve(targets.map(({ spec }) => ({ offset: spec === 'start' ? 0 : 10 }))),
          countRecords: (targets: readonly { readonly fromOffset: number }[]) =>
            Promise.resolve(targets.map(({ fromOffset }) => ({ count: 10 - fromOffset }))),
        },
      }) as unknown as Admin;
    const lagsOf = async (info: GroupInfo): Promise<readonly number[]> => {
      const { totalLag } = await fetchGroupStatus(admin(info), 'billing');
      const listed = await topicLags(admin(info), ['billing']);
      return [totalLag, listed.reduce((sum, { lag }) => sum + lag, 0)];
    };
    const one = group({ members: [member('one', [0])] });
    expect(await lagsOf(one), 'orders 6 + 10 + 10, payments 1 + 10').to.deep.equal([37, 37]);
    expect(await lagsOf(group({ state: 'Empty', members: [] })), 'stopped').to.deep.equal([37, 37]);
    const byHand = group({ state: 'Empty', members: [], protocolType: '' });
    expect(await lagsOf(byHand), 'only partitions with an offset').to.deep.equal([7, 7]);
  });

  it('shows the partitions and members of a share group', async () => {
    const consumer = { memberEpoch: 3, rackId: '', pattern: '', classic: false, target: [] };
    const shared = { type: 'share', protocolType: 'share', protocol: 'simple', assignmentEpoch: 3 } as const;
    const members = ['one', 'two'].map((id) => member(id, [0], { consumer }));
    const info = group({ ...shared, members, rebalances: [] });
    const admin = {
      groups: {
        describe: () => Promise.resolve(info),
        listOffsets: () => Promise.resolve([]),
        listShareOffsets: () => Promise.resolve([{ topic: 'orders', partition: 0, startOffset: 4, lag: 7 }]),
      },
      // The group has finished two of these records.
      topics: { countRecords: () => Promise.resolve([{ count: 9 }]) },
    } as unknown as Admin;
    const [head, partitions, table] = groupView(await fetchGroupStatus(admin, 'billing'), false, NOW);
    expect(head)
      .to.match(/^TYPE +share$/m)
      .and.to.match(/^EPOCH +3$/m)
      .and.to.match(/^TOTAL LAG +7$/m);
    expect(partitions).to.match(/^orders +0 +4 +7$/m);
    expect(table)
      .to.match(/^one .* orders 0/m)
      .and.to.match(/^two .* orders 0/m);
    expect(await topicLags(admin, ['billing'])).to.deep.equal([
      { groupId: 'billing', topic: 'orders', lag: 7 },
    ]);
    expect(explainGroup(await fetchGroupStatus(admin, 'billing')).unread).to.deep.equal([]);
  });

  it('shows a summary and a table of partitions', () => {
    const [head, table] = groupView(groupStatus(group(), [commit(0, 4)]), false, NOW);
    expect(head)
      .to.match(/^STATE {8}Stable, for 4.00 s$/m)
      .and.to.match(/^TOTAL LAG {4}26$/m);
    expect(table).to.equal(`TOPIC   PARTITION  COMMITTED  END  LAG  CLIENT
orders          0          4   10    6  one
orders          1          -   25   20  two
`);
  });

  it('explains the last rebalances, the assignment and the next step', () => {
    const explanation = explainGroup(groupStatus(group(), [commit(0, 4), commit(2, 3)]));
    expect(
      explanation.members.map(({ name, lag }) => [name, lag]),
      'sorted by lag',
    ).to.deep.equal([
      ['two (10.0.0.1)', 20],
      ['one (10.0.0.1)', 6],
    ]);
    expect(explanation.unread).to.deep.equal([{ topic: 'orders', partition: 2 }]);
    const text = groupExplanationView(explanation, NOW).join('\n');
    expect(text).to.contain(
      '1m 00s ago, ended generation 2: three-1 left: the application has not polled for',
    );
    expect(text).to.contain('next: a member takes too long to process its records: lower max.poll.records');
    expect(text).to.contain('No member reads orders 2.');
    expect(text).to.match(/^one \(10\.0\.0\.1\) \* +6 {2}orders 0$/m);
  });

  it('names the members that a rebalance is waiting for', () => {
    const slow = member('slow', [1], {
      awaited: true,
      groupInstanceId: 'till-7',
      sessionRemainingMs: 38_000,
    });
    const info = group({ state: 'PreparingRebalance', members: [member('one', [0]), slow] });
    const { meaning, awaited, next } = explainGroup(groupStatus(info, []));
    expect(awaited).to.deep.equal(['till-7 (10.0.0.1)']);
    expect(meaning).to.equal(
      'a rebalance is in progress: members are joining; waiting for till-7 (10.0.0.1)',
    );
    expect(next[0], 'also true of a killed process')
      .to.include('or their processes are gone')
      .and.include('when their sessions end, in 38.00 s at the latest');
  });

  it('shows what blocks a group at the last stable offset, and does not suggest to skip it', () => {
    const transaction = {
      producerId: 4,
      transactionalId: 'copy-1',
      state: 'Ongoing',
      sinceTimestampMs: NOW - 5000,
    };
    const blocked = [{ topic: 'orders', partition: 0, lastStableOffset: 4, highWatermark: 10, transaction }];
    const reading = { ...groupStatus(group(), [commit(0, 4), commit(1, 25)]), blocked };
    const head = groupView(reading, false, NOW)[0]!.replace(/\n +/g, ' ');
    expect(head).to.match(
      /^BLOCKED {6}orders 0: 6 records are waiting behind the last stable offset \(4\), because the transaction of copy-1 /m,
    );
    expect(explainGroup(reading).meaning).to.include(
      'with isolation.level=read_committed, there are no more records',
    );
    for (const state of ['Stable', 'Empty']) {
      const text = groupExplanationView(explainGroup({ ...reading, state }), NOW).join('\n');
      expect(text).to.include(
        'Blocked for consumers with isolation.level=read_committed:\n  orders 0: 6 records',
      );
      expect(text).to.include('tidemark transaction abort copy-1').and.not.include('group seek');
    }
  });

  it('combines partitions into ranges', () => {
    const places = [3, 0, 1, 7, 2].map((partition) => ({ topic: 'orders', partition }));
    expect(formatPartitions([...places, { topic: 'a', partition: 1 }])).to.equal('a 1; orders 0-3,7');
  });

  it('accepts TOPIC and TOPIC:PARTITION as selectors', () => {
    expect(parseTopicSelector('orders')).to.deep.equal({ topic: 'orders', partition: undefined });
    expect(parseTopicSelector('orders:3')).to.deep.equal({ topic: 'orders', partition: 3 });
    expect(() => parseTopicSelector('orders:x')).to.throw('is neither TOPIC nor TOPIC:PARTITION');
  });
});

describe('group watch', () => {
  const before = groupStatus(group(), [commit(0, 4), commit(1, 15), commit(2, 7)]);
  const twoLeft = group({
    state: 'PreparingRebalance',
    stateTimestampMs: NOW,
    members: [member('one', [0], { isLeader: true, awaited: true })],
    rebalances: [
      ...before.rebalances,
      { timestampMs: NOW, generation: 3, cause: 'member-left', memberIds: ['two-1'], detail: 'closed' },
    ],
  });

  it('lists changes since the last poll, including members that left', () => {
    const watch = new GroupWatch();
    expect(watch.seen(before, NOW).changes, 'first poll').to.deep.equal([]);
    const left = groupStatus(twoLeft, [commit(0, 8), commit(1, 15), commit(2, 7)]);
    expect(watch.seen(left, NOW + 2000).changes.map(({ text }) => text)).to.deep.equal([
      'rebalance: two (10.0.0.1) left: closed',
      'state: Stable -> PreparingRebalance',
      'gone: two (10.0.0.1)',
      'orders 1: two (10.0.0.1) -> none',
    ]);
    const settled = group({
      generation: 4,
      coordinatorId: 2,
      coordinator: '10.0.0.8:9290',
      members: [member('one', [0, 1], { isLeader: true }), member('three', [2])],
      rebalances: twoLeft.rebalances,
    });
    const after = groupStatus(settled, [commit(0, 8), commit(1, 15), commit(2, 1)]);
    expect(watch.seen(after, NOW + 4000).changes).to.deep.equal([
      { type: 'coordinator', text: 'coordinator: broker 1 -> 2 (10.0.0.8:9290)' },
      { type: 'state', text: 'state: PreparingRebalance -> Stable' },
      { type: 'generation', text: 'generation: 3 -> 4' },
      { type: 'member-joined', text: 'joined: three (10.0.0.1)' },
      { type: 'partitions-moved', text: 'orders 1: none -> one (10.0.0.1)' },
      { type: 'partitions-moved', text: 'orders 2: none -> three (10.0.0.1)' },
      { type: 'offset-went-back', text: 'orders 2: committed offset 7 -> 1' },
    ]);
    expect(watch.seen(after, NOW + 6000).changes, 'no repeated changes').to.deep.equal([]);
  });

  it('detects rebalances with the same timestamp and after a coordinator change', () => {
    const [first] = before.rebalances;
    const watch = new GroupWatch();
    watch.seen(before, NOW);
    const twin = { ...before, rebalances: [first!, { ...first!, detail: 'another' }] };
    expect(watch.seen(twin, NOW).changes.map(({ text }) => text)).to.deep.equal([
      'rebalance: three-1 left: another',
    ]);
    const recreated = { ...before, rebalances: [{ ...first!, timestampMs: NOW + 5 }] };
    expect(watch.seen(recreated, NOW).changes).to.have.length(1);
  });

  it('shows read and write rates in one line', () => {
    const watch = new GroupWatch();
    watch.seen(before, NOW);
    const rows = before.partitions.map((row) => ({
      ...row,
      committedOffset: row.committedOffset + 100,
      endOffset: row.endOffset + 30,
    }));
    const observation = watch.seen({ ...before, partitions: rows }, NOW + 2000);
    expect(observation.rates).to.deep.equal({ readPerSecond: 150, writtenPerSecond: 45 });
    expect(groupWatchLines(observation)).to.equal(
      '22:13:22  billing  Stable  generation 3  2 members  lag 16  reads 150/s, written 45/s\n',
    );
  });

  it('reports an unresponsive coordinator once, and continues', () => {
    const watch = new GroupWatch();
    const error = new TidemarkError('COORDINATOR_NOT_AVAILABLE', 'it moves');
    expect(watch.unanswered(error, NOW), 'nothing to show yet').to.equal(undefined);
    watch.seen(before, NOW);
    const texts = [watch.unanswered(error, NOW), watch.unanswered(error, NOW), watch.seen(before, NOW)].map(
      (observation) => observation!.changes.map(({ type }) => type),
    );
    expect(texts).to.deep.equal([['no-response'], [], ['responds-again']]);
  });

  it('fits the screen: shows the partitions with the largest lag and counts the others', () => {
    const watch = new GroupWatch();
    const partitions = Array.from({ length: 40 }, (_, partition) => ({
      ...before.partitions[0]!,
      partition,
      lag: partition,
    }));
    watch.seen(before, NOW);
    const observation = watch.seen({ ...groupStatus(twoLeft, []), partitions }, NOW + 2000);
    const text = groupWatchScreen(observation, watch.remembered, false, 40);
    expect(text.split('\n').length).to.be.at.most(40);
    expect(text).to.match(/^orders +39 +4 +10 +39 +one$/m);
    expect(text).to.match(/^\d+ more with an equal or smaller lag$/m);
    expect(text).to.match(/^one \(10\.0\.0\.1\) \* \(awaited\) +780 {2}orders 0$/m);
    expect(text).to.match(/^ {2}22:13:22 {2}rebalance: two \(10\.0\.0\.1\) left: closed$/m);
  });
});
