import { expect } from 'chai';
import type { BrokerId } from '@tidemark/core';
import { collectTieringProblems } from '../src/index.ts';
import { addressOf, range, TIERED, TieredCluster, withRemoteRecords } from './tiered-cluster.ts';

describe('the status of tiered storage', () => {
  /** Returns the problems of all brokers but node 1, except the report that the whole store is unusable. */
  async function problems({ clock, controller }: TieredCluster) {
    const context = { self: 1 as BrokerId, requests: controller.peerRequests, image: () => controller.image };
    const reports = await clock.settle(collectTieringProblems(context, undefined));
    return reports.filter(({ activity }) => activity !== 'access');
  }

  it('lists the same offsets as Kafka, also while the store is down', async () => {
    const cluster = await TieredCluster.start();
    const expectOffsets = async (...expected: number[]): Promise<void> => {
      const found = [];
      for (const kind of ['start', 'local-start', 'last-uploaded', 'next-upload', 'end'] as const)
        found.push(await cluster.listOffset({ kind }));
      expect(found).to.deep.equal(expected);
    };
    await cluster.create({});
    await cluster.produce(range(0, 3));
    await expectOffsets(0, 0, -1, -1, 3);
    await cluster.deleteTopic();
    await cluster.create();
    await expectOffsets(0, 0, -1, -1, 0);
    await cluster.produce(range(0, 3));
    await expectOffsets(0, 0, -1, 0, 3);
    await cluster.clock.advance(1_500);
    cluster.store.inject({ state: 'down' });
    await expectOffsets(0, 3, 2, -1, 3);
    await cluster.produce(range(3, 8));
    await expectOffsets(0, 3, 2, 3, 8);
  });

  it('reports rejected credentials before the first record, until they work', async () => {
    const cluster = await TieredCluster.start(2);
    cluster.store.inject({ state: 'rejecting' });
    await cluster.create(TIERED, { replicas: [2], partitions: 3 });
    expect((await problems(cluster))[0]).to.include({
      activity: 'upload',
      brokerId: 2,
      count: 3,
      topic: 't',
    });
    cluster.store.clearFaults();
    await cluster.clock.advance(2_000);
    expect(await problems(cluster)).to.deep.equal([]);
  });

  it('reports uploads that a quota delays', async () => {
    const cluster = await TieredCluster.start(1, { 'remote.log.manager.copy.max.bytes.per.second': 1 });
    await cluster.create({ ...TIERED, 'remote.upload.interval.ms': 1_000 });
    await cluster.produce(range(0, 100));
    await cluster.clock.advance(55_000);
    expect([...cluster.leader.remoteLogs.problems()]).to.deep.equal([]);
    await cluster.clock.advance(10_000);
    expect([...cluster.leader.remoteLogs.problems()][0]!.cause).to.match(/waited for 6\d s/);
  });

  it('reports repeated read errors, and shows object keys only to operators', async () => {
    const cluster = await withRemoteRecords(4, {}, [2]);
    cluster.store.inject({ state: 'down' });
    await cluster.fetch([[addressOf(), 0]]);
    expect((await cluster.fetch([[addressOf(), 0]]))[0]!.failure!.message).not.to.include('test/t/');
    expect(await problems(cluster)).to.deep.equal([]);
    await cluster.fetch([[addressOf(), 0]]);
    expect((await problems(cluster))[0]!.cause).to.include('test/t/');
  });

  it('reports objects of a deleted topic that cannot be deleted', async () => {
    const cluster = await withRemoteRecords(4);
    const { remoteLogs } = cluster.leader;
    cluster.store.inject({ state: 'down' });
    await cluster.deleteTopic();
    await cluster.clock.advance(2_000);
    expect([...remoteLogs.problems()].map(({ activity }) => activity)).to.deep.equal(['deletion']);
  });
});
