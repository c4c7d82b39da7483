// A list of schedules must not look complete while one of its partitions has no leader.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { SCHEDULES_TOPIC } from '@tidemark/core';
import { DELAY_HEADER } from '@tidemark/record';
import { ClientFixture } from '@tidemark/simulation/fixtures';

describe('a partition of __schedules without a leader', () => {
  it('is reported by the brokers with a replica, and by no others @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { admin, hosts } = fixture;
      await admin.topics.create({ name: 'orders', partitions: 1 });
      await using producer = new Producer(fixture.main.options);
      await producer.send({ topic: 'orders', value: 'later', headers: { [DELAY_HEADER]: '3600000' } });
      await fixture.until(async () => (await admin.schedules.listAll()).waitingCount === 1);
      const [leader, follower, other] = [hosts[0]!, hosts[1]!, hosts[2]!];
      const { partitions } = await admin.topics.describe(SCHEDULES_TOPIC);
      const place = async (brokerIds: number[]): Promise<void> => {
        await admin.cluster.reassignPartitions(
          partitions.map(({ partition }) => ({ topic: SCHEDULES_TOPIC, partition, brokerIds })),
        );
        await fixture.pause(3_000);
      };
      await place([leader.id]);
      // The follower cannot catch up, so it cannot take over.
      fixture.stopReplicationFrom(leader);
      await place([leader.id, follower.id]);
      leader.end('kill');
      await fixture.pause(5_000);

      const { incomplete } = await admin.schedules.listAll();
      const reporters = incomplete.filter(({ error }) =>
        /__schedules-\d+ has no working leader/.test(error.message),
      );
      expect(reporters.map(({ brokerId }) => brokerId)).to.deep.equal([follower.id]);
      expect(incomplete.map(({ brokerId }) => brokerId)).to.not.include(other.id);
    }));
});
