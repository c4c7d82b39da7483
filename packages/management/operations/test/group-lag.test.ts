// The lag of groups in logs whose offsets are not all records, from every source that shows it.
import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import { Producer, stringSerializer } from '@tidemark/client';
import type { TopicName } from '@tidemark/core';
import { publicAdminService } from '@tidemark/grpc';
import { ClientFixture, contextsOf } from '@tidemark/simulation/fixtures';
import { fetchGroupStatus, groupOverview } from '../src/groups/group-status.ts';

const topic = 'orders' as TopicName;
const IN_TEN_HOURS = { 'tidemark.delay.ms': '36000000' };

class Orders {
  readonly fixture: ClientFixture;

  constructor(fixture: ClientFixture) {
    this.fixture = fixture;
  }

  producer(config = {}) {
    return new Producer({ ...this.fixture.main.options, config, valueSerializer: stringSerializer });
  }

  /** `isDelayed` says which of the records are scheduled. */
  async write(count: number, isDelayed = (_at: number) => false, value = 'v'): Promise<void> {
    const producer = this.producer();
    const send = (at: number) => producer.send({ topic, value, headers: isDelayed(at) ? IN_TEN_HOURS : {} });
    await Promise.all(Array.from({ length: count }, (_, at) => send(at)));
    await producer.close();
  }

  async begin(transactionalId: string) {
    const producer = this.producer({ 'transactional.id': transactionalId });
    await producer.initTransactions();
    await producer.beginTransaction();
    await producer.send({ topic, value: transactionalId });
    return producer;
  }

  async commit(groupId: string, offset: number): Promise<void> {
    await this.fixture.admin.groups.alterOffsets(groupId, [{ topic, partition: 0, offset }]);
  }

  get brokers(): BrokerContext[] {
    return contextsOf(this.fixture) as unknown as BrokerContext[];
  }

  /** The lags in `group describe`, `group list`, DescribeConsumerGroup, and the metrics of any broker. */
  async lags(groupId: string): Promise<unknown[]> {
    const { admin, main, network } = this.fixture;
    await this.fixture.pause(500);
    const { totalLag, partitions } = await fetchGroupStatus(admin, groupId);
    const listed = (await groupOverview(admin)).rows.find((row) => row.groupId === groupId)!;
    const transport = main.options.transport!(network.addresses[0]!);
    const described = await transport.unary(
      publicAdminService.DescribeConsumerGroup,
      { group: groupId },
      { timeoutMs: 10_000 },
    );
    const position = { topic, partition: 0, offset: partitions[0]!.committedOffset };
    const measured = await Promise.all(this.brokers.map(({ consumerLag }) => consumerLag.each([position])));
    return [...new Set([totalLag, listed.totalLag, described.partitions[0]!.lag, ...measured.flat()])];
  }

  async total(): Promise<number> {
    const totals = await Promise.all(this.brokers.map(({ consumerLag }) => consumerLag.total()));
    return totals.reduce<number>((sum, lag) => sum + lag!, 0);
  }
}

function scenario(title: string, run: (orders: Orders, fixture: ClientFixture) => Promise<void>): void {
  const start = async (fixture: ClientFixture): Promise<void> => {
    await fixture.admin.topics.create({ name: topic, partitions: 1 });
    await run(new Orders(fixture), fixture);
  };
  it(title, () => ClientFixture.run(start, { segmentBytes: 2_000_000, maxEvents: 5_000_000 }));
}

describe('the lag of a group', () => {
  scenario('leaves out scheduled records, markers and aborted records', async (orders) => {
    await orders.write(2);
    await orders.write(100, () => true);
    await (await orders.begin('aborted')).abortTransaction();
    await orders.commit('done', 2);
    await orders.commit('behind', 1);
    await orders.commit('inside', 50);
    expect(await orders.lags('done')).to.deep.equal([0]);
    expect(await orders.lags('inside')).to.deep.equal([0]);
    expect(await orders.lags('behind')).to.deep.equal([1]);

    await (await orders.begin('committed')).commitTransaction();
    await orders.write(10, (at) => at % 2 === 0);
    expect(await orders.lags('done')).to.deep.equal([6]);
    expect(await orders.total()).to.equal(6 + 6 + 7);
  });

  scenario('has the records of a transaction once it commits @extended', async (orders, { admin }) => {
    await orders.write(3, () => true);
    const producer = await orders.begin('open');
    await orders.commit('billing', 0);
    expect(await orders.lags('billing')).to.deep.equal([0]);
    expect((await fetchGroupStatus(admin, 'billing')).blocked).to.have.length(1);
    await producer.commitTransaction();
    expect(await orders.lags('billing')).to.deep.equal([1]);
  });

  scenario(
    'is 0 before a long run without records, which is read only once @extended',
    async (orders, fixture) => {
      await orders.write(1);
      await orders.write(600, () => true, 'x'.repeat(10_000));
      await orders.commit('done', 1);
      await orders.commit('behind', 0);
      expect(await orders.lags('behind')).to.deep.equal([1]);
      const { leaderId } = (await fixture.admin.topics.describe(topic)).partitions[0]!;
      const { recordCounter } = orders.brokers.find(({ self }) => self === leaderId)!;
      const startedMs = fixture.nowMs;
      const { counts } = await recordCounter.count([
        { address: { topic, topicId: undefined, partition: 0 as never }, fromOffset: 1 },
      ]);
      expect(counts[0]).to.include({ count: 0, isUpperBound: false });
      expect(fixture.nowMs, 'a read of the disk takes time').to.equal(startedMs);

      fixture.hosts[leaderId - 1]!.end('kill');
      await fixture.pause(5_000);
      expect((await fetchGroupStatus(fixture.admin, 'done')).totalLag).to.equal(0);
    },
  );

  scenario('is an upper bound beyond the first records @extended', async (orders, { admin }) => {
    await orders.write(200, (at) => at % 2 === 1, 'x'.repeat(10_000));
    const [counted] = await admin.topics.countRecords([{ topic, partition: 0, fromOffset: 0 }]);
    expect(counted).to.include({ isUpperBound: true, firstOffset: 0 });
    expect(counted!.count).to.be.within(101, counted!.highWatermark - 1);
  });

  scenario('is still reported if the disk of the leader hangs @extended', async (orders, fixture) => {
    await orders.write(5);
    await fixture.restartBrokers();
    await fixture.pause(5_000);
    const { leaderId } = (await fixture.admin.topics.describe(topic)).partitions[0]!;
    await fixture.admin.topics.listOffsets([{ topic, partition: 0, spec: 'end' }]);
    const { consumerLag } = orders.brokers.find(({ self }) => self === leaderId)!;
    fixture.hosts[leaderId - 1]!.hangDisk('reads');
    const startedMs = fixture.nowMs;
    expect(await consumerLag.each([{ topic, partition: 0, offset: 1 }])).to.deep.equal([4]);
    expect(fixture.nowMs - startedMs).to.be.closeTo(1_000, 50);
    fixture.hosts[leaderId - 1]!.releaseDisk();
  });

  scenario('is counted again in a recreated topic @extended', async (orders, { admin }) => {
    await orders.write(5, () => true);
    await orders.commit('billing', 0);
    expect(await orders.lags('billing')).to.deep.equal([0]);
    await admin.topics.delete(topic);
    await admin.topics.create({ name: topic, partitions: 1 });
    await orders.write(5);
    await orders.commit('billing', 0);
    expect(await orders.lags('billing')).to.deep.equal([5]);
  });
});
