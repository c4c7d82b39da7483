import { expect } from 'chai';
import { isFailure, type Failure, type Offset } from '@tidemark/core';
import { BatchBuilder, JOB_ID_HEADER } from '@tidemark/record';
import { TestPolicy } from '../../coordinators/test/test-policy.ts';
import {
  addressOf,
  range,
  TIERED,
  TieredCluster,
  withRemoteRecords,
  type Settings,
} from './tiered-cluster.ts';

const BROKER = {
  'offsets.topic.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
};
const changesOf = (configs: Settings) =>
  Object.entries(configs).map(([name, value]) => ({ name, value: String(value) }));

describe('other features on a tiered topic', () => {
  let cluster: TieredCluster;

  async function succeed<T>(call: Promise<T | Failure>): Promise<T> {
    const result = await cluster.clock.settle(call);
    return isFailure(result) ? expect.fail(result.message) : result;
  }

  async function withoutDelay<T>(call: Promise<T>): Promise<T> {
    const startMs = cluster.clock.monotonicMs();
    const result = await cluster.clock.settle(call);
    expect(cluster.clock.monotonicMs() - startMs).to.be.below(300);
    return result;
  }

  /** Starts the share group `t` at the beginning of the topics. */
  async function startGroup(configs: Settings = {}, topics = ['t']): Promise<void> {
    const { controller, leader } = cluster;
    for (const topic of topics) {
      const topicId = controller.image.topicByName(topic)!.id;
      await succeed(
        leader.shareStates.initialize({
          groupId: 't',
          topicId,
          partition: addressOf().partition,
          stateEpoch: 1,
          startOffset: 0,
        }),
      );
    }
    const resources = [{ resource: { type: 'group', name: 't' } as const, changes: changesOf(configs) }];
    const response = await succeed(
      controller.submit({ type: 'alterConfigs', resources, validateOnly: false }, 5_000),
    );
    expect(response.resources[0]!.ok, JSON.stringify(response)).to.equal(true);
  }

  /** For each topic, the error or the offsets, which must be first deliveries. */
  async function receive(topics = ['t']): Promise<(string | number[])[]> {
    const { sharePartitions } = cluster.leader;
    const partitions = topics.map((topic) => {
      const found = sharePartitions.find('t', addressOf(topic));
      return isFailure(found) ? expect.fail(found.message) : found;
    });
    const limits = { maxWaitMs: 5_000, maxBytes: 10_000, maxRecords: 100, isExact: false };
    const { response } = sharePartitions.fetch({
      ...limits,
      partitions,
      member: 'm',
      endsFormerLocks: false,
      withMarkers: false,
    });
    return (await response).map((result) => {
      if (isFailure(result)) return result.error;
      for (const { deliveryCount } of result.acquired) expect(deliveryCount).to.equal(1);
      return result.acquired.flatMap(({ firstOffset, lastOffset }) => range(firstOffset, lastOffset + 1));
    });
  }

  const acknowledge = (lastOffset: number, type: 'accept' | 'reject', firstOffset = 0) =>
    succeed(
      cluster.leader.sharePartitions.acknowledge('t', 'm', addressOf(), [
        { firstOffset, lastOffset, types: [type] },
      ]),
    );

  async function addJob(id?: string): Promise<string | undefined> {
    const builder = new BatchBuilder({ capacityBytes: 64 });
    builder.append(
      cluster.clock.wallMs(),
      null,
      Buffer.from('1'),
      id === undefined ? [] : [{ key: JOB_ID_HEADER, value: Buffer.from(id) }],
    );
    const partitions = [
      { address: addressOf(), currentLeaderEpoch: undefined, bytes: builder.build().slice() },
    ];
    const { outcomes } = cluster.leader.producePath.produce({ acks: 'all', timeoutMs: 2_000, partitions });
    const { failure, receipt } = (await cluster.clock.settle(outcomes))[0]!;
    return receipt?.duplicateJobs === undefined ? failure?.error : 'duplicate';
  }

  async function restart(): Promise<void> {
    await cluster.stopNode(1);
    await cluster.startNode(1);
    await cluster.clock.advance(500);
  }

  async function addLocalTopic(): Promise<void> {
    await cluster.create({}, { name: 'local' });
    await cluster.produce([0, 1], { address: addressOf('local') });
  }

  for (const [kind, configs] of Object.entries({
    'a share group': {},
    'a share group with priorities': { 'share.priority.enable': true },
    'a share group with a rate limit': { 'share.rate.limit.max': 1_000 },
  })) {
    it(`serves the local partitions of ${kind} during an outage, and all remote records afterwards`, async () => {
      cluster = await withRemoteRecords(20, BROKER);
      await addLocalTopic();
      await startGroup(configs, ['t', 'local']);
      await cluster.clock.advance(2_000);
      cluster.store.inject({ state: 'frozen' });
      expect(await withoutDelay(receive(['t', 'local']))).to.deep.equal([[], [0, 1]]);
      cluster.store.inject({ state: 'down' });
      const before = cluster.store.requests.get;
      // The search for urgent records retries without failing the fetch.
      expect(await succeed(receive())).to.deep.equal([
        'share.priority.enable' in configs ? [] : 'KAFKA_STORAGE_ERROR',
      ]);
      expect(cluster.store.requests.get - before).to.be.below(10);
      cluster.store.clearFaults();
      await cluster.clock.advance(3_000);
      const received: (string | number)[] = [];
      while (received.length < 20) received.push(...(await withoutDelay(receive())).flat());
      expect(received).to.deep.equal(range(0, 20));
    });
  }

  it('expires remote records without a member', async () => {
    cluster = await withRemoteRecords(20, BROKER);
    await startGroup({ 'share.record.ttl.ms': 1_000 });
    const id = { groupId: 't', topicId: cluster.partition.topicId, partition: cluster.partition.index };
    cluster.leader.sharePartitions.activate(id);
    await cluster.clock.advance(1_000);
    expect(await succeed(cluster.leader.shareStates.summary(id))).to.include({ startOffset: 20 });
  });

  it('writes dead letters after an outage, and counts remote ones during the next @extended', async () => {
    cluster = await TieredCluster.start(1, BROKER);
    await cluster.create();
    await cluster.create(TIERED, { name: 'dead' });
    await startGroup({ 'errors.deadletterqueue.topic.name': 'dead' });
    cluster.leader.internalProducer.usePolicy(new TestPolicy());
    const list = (maxCount: number, waitMs: number) => {
      const index = cluster.leader.jobs.deadLetters.find('t', addressOf('dead'));
      if (isFailure(index)) expect.fail(index.message);
      return succeed(
        index.list({
          fromOffset: 0,
          maxCount,
          withContent: true,
          deadlineMs: cluster.clock.monotonicMs() + waitMs,
        }),
      );
    };
    await cluster.produce([7, 8]);
    await succeed(receive());
    await cluster.clock.advance(1_500);
    cluster.store.inject({ state: 'down' });
    await acknowledge(1, 'reject');
    await cluster.clock.advance(2_000);
    expect(await list(0, 200)).to.include({ count: 0 });
    cluster.store.clearFaults();
    await cluster.clock.advance(30_000);

    cluster.store.inject({ state: 'frozen' });
    await restart();
    const startMs = cluster.clock.monotonicMs();
    expect(await list(0, 200)).to.include({ count: 2, isUpperBound: true });
    expect(cluster.clock.monotonicMs() - startMs).to.be.below(500);
    expect(await list(0, 5_000)).to.include({ count: 2, isUpperBound: true });
    cluster.store.clearFaults();
    await cluster.clock.advance(6_000);
    expect(
      (await list(10, 1_000)).records.map(({ value }) => Number(Buffer.from(value!).toString())),
    ).to.deep.equal([7, 8]);
  });

  it('counts a remote backlog without the store, and lists it from there', async () => {
    cluster = await withRemoteRecords(20, BROKER);
    await startGroup();
    const { queries } = cluster.leader.jobs;
    const before = cluster.store.requests.get;
    const jobs = await succeed(queries.count('t', addressOf(), cluster.clock.monotonicMs() + 1_000));
    expect(jobs).to.include({ waiting: 20, isUpperBound: true });
    expect(jobs.oldestWaitingMs).to.be.at.most(cluster.clock.wallMs() - 1_500);
    const { counts } = await succeed(
      cluster.leader.recordCounter.count([{ address: addressOf(), fromOffset: 5 }]),
    );
    expect(counts[0]).to.include({ count: 15, isUpperBound: true });
    expect(cluster.store.requests.get).to.equal(before);
    const page = await succeed(
      queries.list('t', addressOf(), { state: 'waiting', fromOffset: 0, endOffset: 20, maxCount: 50 }),
    );
    expect(page.jobs.map(({ record }) => record.offset)).to.deep.equal(range(0, 20));
  });

  it('checks job IDs on a new leader during an outage, and frees the disk after their window @extended', async () => {
    cluster = await TieredCluster.start(1, BROKER);
    await cluster.create({ ...TIERED, 'share.retention.groups': 't' });
    await startGroup({ 'share.deduplication.window.ms': 10_000 });
    await addJob();
    await succeed(receive());
    await acknowledge(0, 'accept');
    await cluster.clock.advance(1_500);
    expect(cluster.partition.log.localLogStartOffset).to.equal(1);
    const finishNext = async (offset: number): Promise<void> => {
      expect(await succeed(receive())).to.deep.equal([[offset]]);
      await acknowledge(offset, 'accept', offset);
    };
    await addJob('a');
    await finishNext(1);
    await cluster.clock.advance(1_500);
    cluster.store.inject({ state: 'down' });
    await restart();
    expect(await addJob('b')).to.equal(undefined);
    await finishNext(2);
    expect(await addJob('a')).to.equal('duplicate');
    // The dropped job has left an offset without a record.
    await finishNext(3);
    cluster.store.clearFaults();
    await restart();
    await cluster.clock.advance(15_000);
    expect(cluster.partition.log.localLogStartOffset).to.equal(cluster.partition.highWatermark);
  });

  for (const [limit, accepted] of [
    [{ 'share.backlog.max.records': 22 }, 2],
    [{ 'share.backlog.max.bytes': 1_000 }, 0],
  ] as const) {
    it(`keeps ${Object.keys(limit)[0]} while the remote backlog cannot be counted`, async () => {
      cluster = await withRemoteRecords(20, BROKER);
      cluster.store.inject({ state: 'down' });
      await cluster.alter({ 'share.retention.groups': 't' });
      await startGroup(limit);
      await cluster.clock.advance(1_500);
      for (let count = 0; count < accepted; count++) expect(await addJob()).to.equal(undefined);
      expect(await addJob()).to.equal('THROTTLING_QUOTA_EXCEEDED');
      cluster.store.clearFaults();
      await cluster.clock.advance(3_000);
      expect(await addJob()).to.equal(accepted === 0 ? undefined : 'THROTTLING_QUOTA_EXCEEDED');
    });
  }

  for (const isCounted of [false, true]) {
    it(`keeps a limit while the oldest records cannot become dead letters, ${isCounted ? 'after' : 'before'} they are counted`, async () => {
      // The cache must not keep the oldest records.
      cluster = await withRemoteRecords(100, { ...BROKER, 'remote.log.cache.bytes': 2_048 });
      await cluster.create({}, { name: 'dead' });
      if (!isCounted) cluster.store.inject({ state: 'down' });
      await cluster.alter({ 'share.retention.groups': 't' });
      await startGroup({
        'share.backlog.max.records': 102,
        'share.backlog.overflow': 'dead-letter',
        'errors.deadletterqueue.topic.name': 'dead',
      });
      await cluster.clock.advance(1_500);
      cluster.store.inject({ state: 'down' });
      for (let count = 0; count < (isCounted ? 3 : 2); count++) expect(await addJob()).to.equal(undefined);
      await cluster.clock.advance(3_000);
      expect(await addJob()).to.equal('THROTTLING_QUOTA_EXCEEDED');
      cluster.store.clearFaults();
      await cluster.clock.advance(5_000);
      expect(await addJob()).to.equal(undefined);
    });
  }

  it('searches local records while another search waits for the store', async () => {
    cluster = await withRemoteRecords(20);
    await addLocalTopic();
    const search = (topic: string, from: number, to: number) =>
      cluster.leader.recordSearch.search({
        address: addressOf(topic),
        fromOffset: from as Offset,
        endOffset: to as Offset,
        selectors: [],
        isolationLevel: 'read_committed',
        maxRecords: 100,
        isCancelled: () => false,
      });
    cluster.store.inject({ state: 'frozen' });
    const waiting = search('t', 0, 20);
    expect(await withoutDelay(search('local', 0, 2))).to.include({ nextOffset: 2 });
    expect(await cluster.clock.settle(waiting)).to.include({ error: 'KAFKA_STORAGE_ERROR' });
    cluster.store.clearFaults();
    await cluster.produce([20, 21]);
    const found: number[] = [];
    for (let offset = 0; offset < 22;) {
      const page = await succeed(search('t', offset, 22));
      found.push(...page.records.map((record) => record.offset));
      offset = page.nextOffset;
    }
    expect(found).to.deep.equal(range(0, 22));
  });

  it('tiers the topics of a namespace by default, as far as their own settings allow', async () => {
    cluster = await TieredCluster.start();
    const { controller } = cluster;
    const topicDefaults = changesOf({ ...TIERED, 'local.retention.ms': '1d' });
    await succeed(
      controller.submit(
        {
          type: 'alterNamespace',
          name: 'shop',
          create: true,
          addPrincipals: [],
          removePrincipals: [],
          limits: {},
          topicDefaults,
          groupDefaults: [],
        },
        5_000,
      ),
    );
    for (const [name, configs, isTiered] of [
      ['shop.plain', {}, true],
      ['shop.short', { 'retention.ms': '1h' }, true],
      ['shop.changelog', { 'cleanup.policy': 'compact' }, false],
    ] as const) {
      expect(await cluster.create(configs, { name })).to.equal(undefined);
      expect(
        controller.image.remoteTopic(controller.image.topicByName(name)!.id) !== undefined,
        name,
      ).to.equal(isTiered);
    }
  });
});
