import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { ClientFixture } from './client-fixture.ts';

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
