import { expect } from 'chai';
import fc from 'fast-check';
import { adminService, clusterService, groupService, logService } from '@tidemark/grpc';
import type { JoinGroupResponseOutput, SyncGroupResponseOutput } from '@tidemark/messages';
import { until } from '../../../../test/eventually.ts';
import { committed, ScenarioMember, type Call } from './group-scenario.ts';
import { batchOf, TestBroker } from './harness.ts';

const OFFSETS = '__consumer_offsets';
const SETTINGS = { 'group.initial.rebalance.delay.ms': '0', 'offsets.topic.num.partitions': '3' };

/**
 * Resolves when the coordinator serves the group. It first loads its partition, after the creation of the
 * topic and after a restart.
 */
async function served(broker: TestBroker, groupId: string): Promise<void> {
  await broker.call(groupService.FindCoordinator, { groupIds: [groupId] });
  for (;;) {
    const { error } = await broker.call(groupService.FetchOffsets, { groupId, allPartitions: true });
    if (error === null) return;
    expect(error.name).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
  }
}

describe('GroupService', () => {
  let broker: TestBroker;
  let call: Call;
  beforeEach(async () => {
    broker = await TestBroker.start(SETTINGS);
    call = (method, request) => broker.call(method, request);
    await broker.createTopic('orders', 4);
  });
  afterEach(() => broker.stop());

  it('creates the compacted offsets topic on the first FindCoordinator (rule 16)', async () => {
    const before = await call(groupService.Heartbeat, { groupId: 'g', memberId: 'm', generationId: 1 });
    expect(before.error?.name).to.equal('COORDINATOR_NOT_AVAILABLE');
    const created = await call(adminService.CreateTopics, { topics: [{ name: OFFSETS }] });
    expect(created.results[0]!.error?.name).to.equal('INVALID_TOPIC_EXCEPTION');
    const { coordinators } = await call(groupService.FindCoordinator, { groupIds: ['g', ''] });
    for (const [at, groupId] of ['g', ''].entries()) {
      expect(coordinators[at]).to.deep.include({ groupId, error: null, nodeId: 1, port: broker.port });
    }
    const { topics } = await call(clusterService.GetMetadata, { topics: [{ name: OFFSETS }] });
    expect(topics[0]).to.deep.include({ name: OFFSETS, internal: true });
    expect(topics[0]!.partitions).to.have.length(3);
    const { results } = await call(adminService.DescribeConfigs, {
      resources: [{ type: 'CONFIG_RESOURCE_TYPE_TOPIC', name: OFFSETS }],
    });
    const configs = new Map(results[0]!.entries.map(({ name, value }) => [name, value]));
    expect(configs.get('cleanup.policy')).to.equal('compact');
    expect(configs.get('segment.bytes')).to.equal(String(100 * 1024 * 1024));
  });

  it('serves two members: join, sync, heartbeat, commit, fetch, leave', async () => {
    await served(broker, 'g');
    const [one, two] = [new ScenarioMember(call, 'g', ['orders']), new ScenarioMember(call, 'g', ['orders'])];
    const alone = await one.join();
    expect(alone).to.deep.include({
      error: null,
      generationId: 1,
      leader: one.memberId,
      protocolName: 'range',
    });
    expect(one.memberId).to.match(/^story-[0-9a-f]{8}-[0-9a-f]{4}-4/);
    expect((await one.sync('orders', { [one.memberId]: [0, 1, 2, 3] })).error).to.equal(null);

    // The second member makes the first one rejoin.
    const joining = two.join();
    let reported: string | undefined;
    while (reported !== 'REBALANCE_IN_PROGRESS') reported = (await one.heartbeat()).error?.name;
    const joined: JoinGroupResponseOutput[] = await Promise.all([one.join(), joining]);
    expect(joined.map(({ generationId, leader }) => [generationId, leader])).to.deep.equal([
      [2, one.memberId],
      [2, one.memberId],
    ]);
    expect(joined[0]!.members.map(({ memberId }) => memberId)).to.have.members([one.memberId, two.memberId]);
    const synced: SyncGroupResponseOutput[] = await Promise.all([
      two.sync(),
      one.sync('orders', { [one.memberId]: [0, 1], [two.memberId]: [2, 3] }),
    ]);
    expect(synced.map(({ error }) => error)).to.deep.equal([null, null]);
    expect(synced[0]!.assignment).to.not.deep.equal(synced[1]!.assignment);
    expect((await two.heartbeat()).error).to.equal(null);

    const { error, results } = await two.commit(
      { topic: 'orders', partition: 2, offset: 7, leaderEpoch: 0, metadata: 'seven' },
      { topic: 'orders', partition: 9, offset: 1 },
      { topic: 'nowhere', partition: 0, offset: 1 },
      { topic: 'orders', partition: 3, offset: 8, metadata: 'x'.repeat(5_000) },
    );
    expect(error).to.equal(null);
    expect(results.map((each) => each.error?.name)).to.deep.equal([
      undefined,
      'UNKNOWN_TOPIC_OR_PARTITION',
      'UNKNOWN_TOPIC_OR_PARTITION',
      'OFFSET_METADATA_TOO_LARGE',
    ]);
    const fetched = await call(groupService.FetchOffsets, {
      groupId: 'g',
      partitions: [
        { topic: 'orders', partition: 3 },
        { topic: 'orders', partition: 2 },
      ],
    });
    expect(fetched.offsets[0]).to.deep.include({ partition: 3, offset: -1, commitTimestampMs: 0 });
    expect(fetched.offsets[1]).to.deep.include({
      partition: 2,
      offset: 7,
      leaderEpoch: 0,
      metadata: 'seven',
    });
    expect(fetched.offsets[1]!.commitTimestampMs).to.be.closeTo(Date.now(), 60_000);

    const late = await call(groupService.CommitOffsets, {
      groupId: 'g',
      memberId: one.memberId,
      generationId: 1,
      offsets: [{ topic: 'orders', partition: 0, offset: 1 }],
    });
    expect(late.error?.name).to.equal('ILLEGAL_GENERATION');

    await served(broker, 'none');
    const { groups } = await call(groupService.DescribeGroups, { groupIds: ['g', 'none'] });
    expect(groups[0]).to.deep.include({
      groupId: 'g',
      state: 'Stable',
      generationId: 2,
      protocolName: 'range',
    });
    expect(groups[0]!.members.map(({ clientHost, clientId }) => [clientHost, clientId])).to.deep.equal([
      ['127.0.0.1', 'story'],
      ['127.0.0.1', 'story'],
    ]);
    expect(groups[0]!.rebalances.map(({ cause, memberIds }) => [cause, memberIds])).to.deep.equal([
      ['REBALANCE_CAUSE_MEMBER_JOINED', [one.memberId]],
      ['REBALANCE_CAUSE_MEMBER_JOINED', [two.memberId]],
    ]);
    expect(groups[1]!.error?.name).to.equal('GROUP_ID_NOT_FOUND');
    expect((await call(groupService.ListGroups, { states: ['Stable'] })).groups).to.deep.equal([
      { groupId: 'g', type: 'classic', protocolType: 'consumer', state: 'Stable' },
    ]);
    expect((await call(groupService.ListGroups, { states: ['stable'] })).error?.name).to.equal(
      'INVALID_REQUEST',
    );

    const subscribed = await call(groupService.DeleteOffsets, {
      groupId: 'g',
      partitions: [{ topic: 'orders', partition: 2 }],
    });
    expect(subscribed.results[0]!.error?.name).to.equal('GROUP_SUBSCRIBED_TO_TOPIC');
    const full = await call(groupService.DeleteGroups, { groupIds: ['g'] });
    expect(full.results[0]!.error?.name).to.equal('NON_EMPTY_GROUP');
    const left = await call(groupService.LeaveGroup, {
      groupId: 'g',
      members: [{ memberId: one.memberId, reason: 'done' }, { memberId: two.memberId }, { memberId: 'who' }],
    });
    expect(left.members.map((each) => each.error?.name)).to.deep.equal([
      undefined,
      undefined,
      'UNKNOWN_MEMBER_ID',
    ]);
    expect(await committed(call, 'g')).to.deep.equal({ 'orders-2': 7 });
    expect((await call(groupService.DeleteGroups, { groupIds: ['g'] })).results[0]!.error).to.equal(null);
    expect(await committed(call, 'g')).to.deep.equal({});
  });

  it('does not add an event listener to a call for each of its entries', async () => {
    const groupIds = Array.from({ length: 60 }, (_, at) => `g${at}`);
    for (const groupId of groupIds) await served(broker, groupId);
    const warnings: string[] = [];
    const onWarning = ({ name }: Error): void => void warnings.push(name);
    process.on('warning', onWarning);
    await call(groupService.DeleteGroups, { groupIds }).finally(() => process.off('warning', onWarning));
    expect(warnings).not.to.include('MaxListenersExceededWarning');
  });

  it('updates the metrics of groups and requests', async () => {
    await served(broker, 'g');
    await new ScenarioMember(call, 'g', []).commit({ topic: 'orders', partition: 0, offset: 1 });
    while ((await call(groupService.ListGroups, {})).error !== null);
    const page = await (await fetch(`http://127.0.0.1:${broker.broker.ports.get('HTTP')}/metrics`)).text();
    expect(page).to.contain('tidemark_groups{state="Empty"} 1\n');
    expect(page).to.contain('tidemark_group_partitions{state="active"} 3\n');
    expect(page).to.contain('tidemark_group_waiting_requests 0\n');
    expect(page).to.contain('tidemark_request_latency_seconds_count{rpc="CommitOffsets"} 1\n');
  });

  it('keeps committed offsets across a restart', async () => {
    await served(broker, 'simple');
    const outside = new ScenarioMember(call, 'simple', []);
    for (let offset = 1; offset <= 50; offset++) {
      expect((await outside.commit({ topic: 'orders', partition: 1, offset })).error).to.equal(null);
    }
    await broker.stop(true);
    broker = await TestBroker.start(SETTINGS, broker.folder);
    await served(broker, 'simple');
    expect(await committed(call, 'simple')).to.deep.equal({ 'orders-1': 50 });
  });

  it('deletes the committed offsets of a deleted topic @extended', async () => {
    await served(broker, 'g');
    await broker.createTopic('gone', 1);
    const outside = new ScenarioMember(call, 'g', []);
    await outside.commit(
      { topic: 'gone', partition: 0, offset: 5 },
      { topic: 'orders', partition: 0, offset: 6 },
    );
    expect(await committed(call, 'g')).to.deep.equal({ 'gone-0': 5, 'orders-0': 6 });
    await call(adminService.DeleteTopics, { topics: [{ name: 'gone' }] });
    await until(async () => !('gone-0' in ((await committed(call, 'g')) as object)));
    expect(await committed(call, 'g')).to.deep.equal({ 'orders-0': 6 });
  });

  it('returns NOT_COORDINATOR to a member that waits for a rebalance when the node shuts down @extended', async () => {
    await served(broker, 'g');
    const [one, two] = [new ScenarioMember(call, 'g', ['orders']), new ScenarioMember(call, 'g', ['orders'])];
    await one.join();
    await one.sync('orders', { [one.memberId]: [0] });
    const waiting = two.join();
    while ((await one.heartbeat()).error === null);
    // The member gets its response at once, not at the end of this grace period.
    const closed = broker.broker.close(3_600_000);
    expect((await waiting).error?.name).to.equal('NOT_COORDINATOR');
    await Promise.all([broker.stop(true), closed]);
    broker = await TestBroker.start(SETTINGS, broker.folder);
  });

  it('allows clients only to read the offsets topic @extended', async () => {
    await served(broker, 'g');
    const { topics } = await call(clusterService.GetMetadata, { topics: [{ name: OFFSETS }] });
    const topicId = topics[0]!.topicId;
    // The broker opens the topic's partitions one at a time.
    while ((await broker.endOffset({ topicId, partition: 0 })).error !== null);
    for (const place of [{ topic: OFFSETS }, { topicId }]) {
      const produced = await broker.produce({ ...place, partition: 0, batches: batchOf(['x']) });
      expect(produced.error?.name).to.equal('INVALID_TOPIC_EXCEPTION');
      expect((await broker.fetch({ ...place, fetchOffset: 99 })).error?.name).to.equal('OFFSET_OUT_OF_RANGE');
      const removed = await call(logService.DeleteRecords, { partitions: [{ ...place, beforeOffset: -1 }] });
      expect(removed.results[0]!.error?.name).to.equal('INVALID_TOPIC_EXCEPTION');
    }
    const deleted = await call(adminService.DeleteTopics, { topics: [{ topicId }] });
    expect(deleted.results[0]!.error?.name).to.equal('INVALID_TOPIC_EXCEPTION');
    const grown = await call(adminService.CreatePartitions, { topics: [{ name: OFFSETS, totalCount: 9 }] });
    expect(grown.results[0]!.error?.name).to.equal('INVALID_TOPIC_EXCEPTION');
    const created = await call(adminService.CreateTopics, { topics: [{ name: OFFSETS }, { name: 'fine' }] });
    expect(created.results.map(({ name, error }) => [name, error?.name])).to.deep.equal([
      [OFFSETS, 'TOPIC_ALREADY_EXISTS'],
      ['fine', undefined],
    ]);
  });

  it('binds offsets to the topic ID, not to the name @extended', async () => {
    await served(broker, 'g');
    const topicId = async (): Promise<string> => {
      const { topics } = await call(clusterService.GetMetadata, { topics: [{ name: 'orders' }] });
      return topics[0]!.topicId;
    };
    const at = { topic: 'orders', partition: 0 };
    const commit = async (offset: { topicId?: string; offset: number }): Promise<string> => {
      const request = { groupId: 'g', generationId: -1, offsets: [{ ...at, ...offset }] };
      const { error, results } = await call(groupService.CommitOffsets, request);
      return (error ?? results[0]!.error)?.name ?? 'ok';
    };
    const fetched = async (wanted: string): Promise<number | string> => {
      const partitions = [{ ...at, topicId: wanted }];
      const { offsets } = await call(groupService.FetchOffsets, { groupId: 'g', partitions });
      return offsets[0]!.error?.name ?? offsets[0]!.offset;
    };
    const old = await topicId();
    expect([await commit({ offset: 9, topicId: old }), await fetched(old), await fetched('')]).to.deep.equal([
      'ok',
      9,
      9,
    ]);
    await call(adminService.DeleteTopics, { topics: [{ name: 'orders' }] });
    await broker.createTopic('orders', 4);
    const present = await topicId();
    expect([await fetched(present), await fetched(''), await fetched(old)]).to.deep.equal([
      -1,
      -1,
      'UNKNOWN_TOPIC_ID',
    ]);
    expect(await commit({ offset: 10, topicId: old }), 'a commit with the ID of the deleted topic').to.equal(
      'UNKNOWN_TOPIC_ID',
    );
    expect(await commit({ offset: 1 }), 'a commit without a topic ID').to.equal('ok');
    expect([await fetched(present), await fetched('')]).to.deep.equal([1, 1]);
    const places = [
      { partition: 0, topicId: present },
      { partition: 9, topicId: present },
    ];
    const deleted = await call(groupService.DeleteOffsets, { groupId: 'g', partitions: places });
    expect(deleted.results.map(({ error }) => error?.name)).to.deep.equal([
      undefined,
      'UNKNOWN_TOPIC_OR_PARTITION',
    ]);
    expect(await fetched(present)).to.equal(-1);
  });

  it('refreshes offsets and returns the time until the next refresh', async () => {
    await served(broker, 'g');
    const refreshed = await call(groupService.RefreshOffsets, {
      groupId: 'g',
      partitions: [{ topic: 'orders', partition: 0 }],
    });
    expect(refreshed).to.deep.include({ error: null, refreshAfterMs: 60_000 });
    expect(refreshed.results.map(({ error }) => error)).to.deep.equal([null]);
  });

  it('rejects requests that would use too much memory or CPU @extended', async () => {
    await served(broker, 'g');
    const twice = await call(groupService.DescribeGroups, { groupIds: ['g', 'g'] });
    expect(twice.groups[0]!.error?.name).to.equal('INVALID_REQUEST');
    // The group id would be repeated in each record, turning 200 kB of request into about 100 MB.
    const groupId = 'n'.repeat(10_000);
    await served(broker, groupId);
    const offsets = Array.from({ length: 10_000 }, () => ({ topic: 'orders', partition: 0, offset: 1 }));
    const large = await call(groupService.CommitOffsets, { groupId, generationId: -1, offsets });
    expect(large.error?.name).to.equal('INVALID_REQUEST');
    expect(large.error?.message).to.contain('commit fewer');
  });
});

describe('GroupService with random requests', () => {
  it('responds to all of them, and still accepts commits @extended', async () => {
    const broker = await TestBroker.start(SETTINGS);
    let failed: unknown;
    void broker.broker.failed.then((cause) => {
      failed = cause;
    });
    await broker.createTopic('orders', 2);
    await served(broker, 'g');
    const text = fc.constantFrom(
      '',
      'g',
      'orders',
      'range',
      'consumer',
      'm',
      '\u0000',
      '🙂',
      'x'.repeat(33_000),
    );
    const int = fc.constantFrom(-1, 0, 1, 6_000, 2 ** 31 - 1, -(2 ** 31));
    const bytes = fc.constantFrom(Buffer.alloc(0), Buffer.from([0, 3, 255]), Buffer.alloc(100_000));
    const list = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(of, { maxLength: 3 });
    const who = { groupId: text, memberId: text, groupInstanceId: text, generationId: int };
    const place = fc.record({ topic: text, partition: int });
    const calls: fc.Arbitrary<() => Promise<unknown>> = fc.oneof(
      fc
        .record({
          groupId: text,
          memberId: text,
          groupInstanceId: text,
          clientId: text,
          reason: text,
          sessionTimeoutMs: int,
          rebalanceTimeoutMs: int,
          protocolType: text,
          protocols: list(fc.record({ name: text, metadata: bytes })),
        })
        .map((request) => () => broker.call(groupService.JoinGroup, request)),
      fc
        .record({ ...who, assignments: list(fc.record({ memberId: text, assignment: bytes })) })
        .map((request) => () => broker.call(groupService.SyncGroup, request)),
      fc.record(who).map((request) => () => broker.call(groupService.Heartbeat, request)),
      fc
        .record({ groupId: text, members: list(fc.record({ memberId: text, groupInstanceId: text })) })
        .map((request) => () => broker.call(groupService.LeaveGroup, request)),
      fc
        .record({
          ...who,
          offsets: list(
            fc.record({
              topic: text,
              partition: int,
              leaderEpoch: int,
              metadata: text,
              offset: fc.constantFrom(-1, 0, 2 ** 53, 9e18),
            }),
          ),
        })
        .map((request) => () => broker.call(groupService.CommitOffsets, request)),
      fc
        .record({ groupId: text, partitions: list(place), allPartitions: fc.boolean() })
        .map((request) => () => broker.call(groupService.FetchOffsets, request)),
      fc
        .record({ groupId: text, partitions: list(place) })
        .map((request) => () => broker.call(groupService.DeleteOffsets, request)),
      fc
        .record({ groupId: text, partitions: list(place) })
        .map((request) => () => broker.call(groupService.RefreshOffsets, request)),
      fc
        .record({ groupIds: list(text) })
        .map((request) => () => broker.call(groupService.DeleteGroups, request)),
      fc
        .record({ groupIds: list(text) })
        .map((request) => () => broker.call(groupService.DescribeGroups, request)),
      fc
        .record({ groupIds: list(text) })
        .map((request) => () => broker.call(groupService.FindCoordinator, request)),
    );
    // Some requests are still waiting for other members to join.
    const requested: Promise<unknown>[] = [];
    for (const call of fc.sample(calls, { numRuns: 400, seed: 7 })) {
      requested.push(call().catch(() => undefined));
      // A request that waits too long behind the others would be rejected without being read.
      if (requested.length % 20 === 0) await broker.call(groupService.FindCoordinator, { groupIds: [] });
    }
    const outside = new ScenarioMember((method, request) => broker.call(method, request), 'sound', []);
    expect((await outside.commit({ topic: 'orders', partition: 0, offset: 3 })).error).to.equal(null);
    await broker.stop();
    await Promise.all(requested);
    expect(failed).to.equal(undefined);
  });
});

describe('the offsets topic in a cluster that is too small', () => {
  it('is not created, and FindCoordinator names the setting to change', async () => {
    const broker = await TestBroker.start({ ...SETTINGS, 'offsets.topic.replication.factor': '3' });
    const { coordinators } = await broker.call(groupService.FindCoordinator, { groupIds: ['g'] });
    expect(coordinators[0]!.error?.name).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(coordinators[0]!.error?.message).to.contain('offsets.topic.replication.factor');
    await broker.stop();
  });
});
