// An overloaded broker refuses calls before it starts them. Our clients must repeat every kind of call.
import { expect } from 'chai';
import { connect, Consumer, Producer } from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

/** Brokers admit only every third call of each RPC. */
function scenario(name: string, run: (fixture: ClientFixture) => Promise<void>): void {
  const counts = new Map<string, number>();
  const isRefused = (call: string): boolean =>
    counts.set(call, (counts.get(call) ?? 0) + 1).get(call)! % 3 > 0;
  const costs = { requestMs: () => 0, isRefused };
  it(name, () => ClientFixture.run(run, { costs, hasDefaultTimeouts: true, maxEvents: 500_000 }));
}

describe('a client whose calls are refused @extended', () => {
  for (const protocol of ['classic', 'consumer'] as const)
    scenario(`writes, reads and commits with the ${protocol} protocol`, async ({ admin, main }) => {
      await admin.topics.create({ name: 'orders', partitions: 1 });
      const producer = new Producer(main.options);
      await producer.send({ topic: 'orders', value: 'a' });
      await admin.topics.createPartitions({ name: 'orders', totalCount: 2 });
      await producer.send({ topic: 'orders', partition: 1, value: 'b' });
      const config = { 'group.protocol': protocol, 'auto.offset.reset': 'earliest' } as const;
      const consumer = new Consumer({ ...main.options, groupId: 'billing', config });
      consumer.subscribe(['orders']);
      for (let count = 0; count < 2;) count += (await consumer.poll({ timeoutMs: 500 })).length;
      await consumer.commit();
      await consumer.close();
      expect(await admin.groups.listOffsets('billing')).to.have.length(2);
      // This fails unless the member has left.
      await admin.groups.delete('billing');
    });

  scenario('runs each job once', async (fixture) => {
    const { brokers, clock, random, transport } = fixture.main.options;
    const errors: string[] = [];
    const tidemark = connect(brokers, {
      clock,
      random,
      transport,
      onError: (error) => errors.push(String(error)),
    });
    const queue = tidemark.queue<string>('jobs');
    await queue.add('plain');
    await queue.add('named', { id: 'named' });
    await queue.add('delayed', { delay: '1s' });
    await queue.add('cancelled', { id: 'cancelled', delay: '1h' });
    await queue.cancel('cancelled');
    await tidemark.transaction((transaction) => queue.add('committed', { transaction }));
    const runs: string[] = [];
    queue.process(async (job) => {
      runs.push(`${job.data} ${job.attempt}`);
      if (job.data === 'plain') await queue.add('next', { transaction: job.transaction });
    });
    await fixture.until(() => runs.length >= 5);
    await queue.counts();
    await tidemark.close();
    expect(runs).to.have.members(['plain 1', 'named 1', 'delayed 1', 'committed 1', 'next 1']);
    expect(errors).to.deep.equal([]);
  });

  scenario('hears from all brokers', async ({ admin }) => {
    expect((await admin.groups.list()).incomplete).to.deep.equal([]);
  });

  scenario('does not report the brokers as unreachable', async ({ admin, network }) => {
    let count = 0;
    network.costs!.isRefused = (path) => path.endsWith('/GetMetadata') && ++count > 1;
    const { reasons } = await admin.cluster.health();
    expect(count).to.be.above(3);
    expect(reasons.map(({ what }) => what)).not.to.include('unreachable-brokers');
  });

  scenario('obeys the pushback until its timeout, or until it is closed', async (fixture) => {
    const { admin, network } = fixture;
    const attemptsMs: number[] = [];
    network.costs!.isRefused = (path) => path.endsWith('/CreateTopics') && attemptsMs.push(fixture.nowMs) > 0;
    const create = () => failureOf(admin.topics.create({ name: 'orders', partitions: 1 }));
    expect(await create()).to.include('this node is overloaded');
    expect(Math.min(...attemptsMs.slice(1).map((ms, at) => ms - attemptsMs[at]!))).to.be.within(250, 300);
    const waiting = create();
    await fixture.pause(100);
    const closedMs = fixture.nowMs;
    await admin.close();
    expect(await waiting).to.include('closed');
    expect(fixture.nowMs).to.equal(closedMs);
  });
});
