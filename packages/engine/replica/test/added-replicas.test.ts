import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

describe('a partition that gets more replicas', () => {
  it('accepts writes during the copy, and applies the higher minimum in a new leader epoch', () =>
    ClientFixture.run(async (fixture) => {
      const { topics, cluster } = fixture.admin;
      const state = async () => (await topics.describe('orders')).partitions[0]!;
      await topics.create({ name: 'orders', assignments: [[1]] });
      const producer = new Producer(fixture.main.options);
      await producer.send({ topic: 'orders', value: 'before' });
      fixture.stopReplicationFrom(fixture.hosts[0]!);
      await cluster.reassignPartitions([{ topic: 'orders', partition: 0, brokerIds: [1, 2, 3] }]);
      await fixture.pause(500);
      await producer.send({ topic: 'orders', value: 'during' });
      const { leaderEpoch, inSyncReplicas } = await state();
      expect(inSyncReplicas).to.deep.equal([1]);
      fixture.healLinks();
      await fixture.until(async () => (await state()).inSyncReplicas.length === 3);
      expect((await state()).leaderEpoch).to.be.above(leaderEpoch);
      await producer.close();
    }));
});

describe('a broker that stays away', () => {
  it('is replaced at the throttled rate, and health explains the move and what is stuck', () =>
    ClientFixture.run(
      async (fixture) => {
        const { topics, cluster } = fixture.admin;
        const health = async () => (await cluster.health()).reasons.map(({ detail }) => detail).join('\n');
        await topics.create({ name: 'orders', assignments: [[1, 3]] });
        await topics.create({ name: 'wide', assignments: [[1, 2, 3]] });
        const producer = new Producer(fixture.main.options);
        for (let count = 0; count < 20; count++)
          await producer.send({ topic: 'orders', value: 'x'.repeat(500_000) });
        await producer.close();
        fixture.hosts[2]!.end('kill');
        await fixture.until(async () => (await cluster.listPartitionReassignments()).length > 0);
        await fixture.pause(3_000);
        expect((await cluster.listPartitionReassignments())[0]).to.include({ repairCause: 'absent-broker' });
        expect(await health())
          .to.include(
            'brokers that have stayed away or cannot store them. It is copying orders-0 to broker 2',
          )
          .and.include('because every running host already has a replica: wide-0');
        await fixture.until(
          async () => (await topics.describe('orders')).partitions[0]!.replicas.join() === '1,2',
        );
      },
      {
        hasDefaultTimeouts: true,
        brokerSettings: ['auto.replica.repair.delay.ms=2000', 'leader.replication.throttled.rate=1000000'],
      },
    ));
});

describe('a throttled copy that has almost caught up @extended', () => {
  it('delays no write while other copies use up the quota', () =>
    ClientFixture.run(
      async (fixture) => {
        const { topics, cluster } = fixture.admin;
        const partitions = [0, 1, 2, 3];
        await topics.create({
          name: 'orders',
          assignments: partitions.map(() => [1]),
          configs: { 'follower.replication.throttled.replicas': '*' },
        });
        const producer = new Producer(fixture.main.options);
        for (const partition of [1, 2, 2, 3, 3, 3, 3])
          await producer.send({ topic: 'orders', partition, value: 'x'.repeat(600_000) });
        await cluster.reassignPartitions(
          partitions.map((partition) => ({ topic: 'orders', partition, brokerIds: [1, 2] })),
        );
        const beganMs = fixture.nowMs;
        while ((await cluster.listPartitionReassignments()).length > 0) {
          const sentMs = fixture.nowMs;
          await Promise.all(
            partitions.map((partition) => producer.send({ topic: 'orders', partition, value: 'x' })),
          );
          expect(fixture.nowMs - sentMs).to.be.below(200);
        }
        expect(fixture.nowMs - beganMs, 'the time of the copy').to.be.above(2_000);
        await producer.close();
      },
      { hasDefaultTimeouts: true, brokerSettings: ['follower.replication.throttled.rate=1000000'] },
    ));
});
