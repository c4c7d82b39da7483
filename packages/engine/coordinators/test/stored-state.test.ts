// What applications and operators see when the memory for stored state is full.
import { expect } from 'chai';
import { connect, Consumer, Producer, type TidemarkError } from '@tidemark/client';
import { BackedUpCluster, ClientFixture, failureOf, ResumingConsumer } from '@tidemark/simulation/fixtures';

const MIB = 1024 * 1024;
const memory = (bytes: number): string[] => [`state.max.bytes=${bytes}`];
const SMALL = { brokerSettings: memory(MIB), segmentBytes: 64 * 1024, maxEvents: 2_000_000 };
const REMEDY = /POLICY_VIOLATION.*delete unused topics, queues or groups.*state\.max\.bytes/s;

/** A long name fills the memory with few requests. */
const nameOf = (index: number): string => `${index}`.padEnd(5_000, '-');

async function commit({ admin }: ClientFixture, groupId: string, offset = 0, partition = 0): Promise<void> {
  const [outcome] = await admin.groups.alterOffsets(groupId, [{ topic: 'orders', partition, offset }]);
  if (outcome!.error !== undefined) throw outcome!.error;
}

/** Calls `create` until it fails, and returns the number of successes. */
async function fill(create: (index: number) => Promise<unknown>, error = REMEDY): Promise<number> {
  for (let index = 0; index < 1_000; index++) {
    const failed = await create(index).then(
      () => undefined,
      (cause: unknown) => `${(cause as { error: string }).error}: ${String(cause)}`,
    );
    if (failed === undefined) continue;
    expect(failed).to.match(error);
    expect(index, 'accepted').to.be.above(0);
    return index;
  }
  throw new Error('nothing was rejected');
}

async function fillWithGroups(fixture: ClientFixture): Promise<number> {
  await fixture.admin.topics.create({ name: 'orders', partitions: 2 });
  const count = await fill((index) => commit(fixture, nameOf(index)));
  // The controller learns the size with the next heartbeat.
  await fixture.pause(2_000);
  return count;
}

async function expectGroups({ admin }: ClientFixture, count: number): Promise<void> {
  for (let index = 0; index < count; index++)
    expect(await admin.groups.listOffsets(nameOf(index)), `group ${index}`).to.have.length(1);
}

const problems = async ({ admin }: ClientFixture): Promise<readonly string[]> =>
  (await admin.cluster.health()).reasons.map(({ what }) => what);

const scenario = (name: string, run: (fixture: ClientFixture) => Promise<void>): void =>
  void it(name, () => ClientFixture.run(run, SMALL));

describe('a cluster whose memory for stored state is full @extended', () => {
  scenario('serves its groups, and accepts new ones after a deletion', async (fixture) => {
    const count = await fillWithGroups(fixture);
    expect(await problems(fixture)).to.deep.equal(['stored-state']);
    expect((await fixture.admin.cluster.health()).reasons[0]!.detail).to.include('(mostly groups)');
    await commit(fixture, nameOf(0), 7);
    await commit(fixture, nameOf(0), 7, 1);
    const consumer = new Consumer({ ...fixture.main.options, groupId: nameOf(1) });
    consumer.subscribe(['orders']);
    while (consumer.assignment.length < 2) await consumer.poll({ timeoutMs: 100 });
    await consumer.close();
    expect(await failureOf(fixture.admin.topics.create({ name: 'more', partitions: 2 }))).to.include(
      'state.max.bytes',
    );
    for (const index of [0, 1, 2]) await fixture.admin.groups.delete(nameOf(index));
    await fixture.pause(2_000);
    await commit(fixture, nameOf(count));
  });

  it('names the remedy to the first group, if not even its internal topic fits', () =>
    ClientFixture.run(
      async (fixture) => {
        await fill((index) => fixture.admin.topics.create({ name: `orders-${index}`, partitions: 1 }));
        const join = { group: 'billing', topics: ['orders-0'] };
        const consumer = new ResumingConsumer(fixture.process('plain'), join).open(
          fixture.network.addresses[0]!,
        );
        await fixture.until(() => consumer.end);
        const { error, message } = consumer.end as TidemarkError;
        expect(error).to.equal('POLICY_VIOLATION');
        expect(message).to.match(REMEDY);
      },
      { ...SMALL, brokerSettings: memory(MIB / 8) },
    ));

  scenario('loads all groups after the loss of any broker, and after a restart of all', async (fixture) => {
    const count = await fillWithGroups(fixture);
    for (const host of fixture.hosts) {
      host.end('kill');
      await expectGroups(fixture, count);
      expect(await failureOf(commit(fixture, nameOf(count)))).to.include('state.max.bytes');
      host.start();
      await fixture.pause(3_000);
    }
    await fixture.restartBrokers();
    expect(await failureOf(commit(fixture, nameOf(count)))).to.include('state.max.bytes');
    await expectGroups(fixture, count);
  });

  scenario('leaves partitions unloaded with less memory, and loses nothing', async (fixture) => {
    const count = await fillWithGroups(fixture);
    fixture.useBrokerSettings(memory(MIB / 4));
    await fixture.restartBrokers();
    await fixture.pause(5_000);
    expect(await problems(fixture)).to.include('unloaded-partitions');
    expect((await fixture.admin.groups.listByTopic(['orders'])).incomplete).to.not.deep.equal([]);
    fixture.useBrokerSettings(memory(MIB));
    await fixture.restartBrokers();
    await expectGroups(fixture, count);
  });

  scenario('keeps its applications running if one broker has lost memory', async (fixture) => {
    await fixture.admin.topics.create({ name: 'orders', partitions: 2 });
    for (let index = 0; index < 15; index++) await commit(fixture, nameOf(index));
    const host = fixture.hosts.find(({ node }) => node!.groups!.groupIds().length === 0)!;
    host.end('kill');
    fixture.useBrokerSettings(memory(MIB / 4));
    host.start();
    await fixture.pause(3_000);
    await commit(fixture, nameOf(0), 7, 1);
    expect(await failureOf(commit(fixture, 'another'))).to.include(`node ${host.id}`);
  });

  scenario('leaves replicas closed with less memory, until topics are deleted', async (fixture) => {
    const { admin } = fixture;
    const count = await fill((index) => admin.topics.create({ name: `t${index}`, partitions: 4 }));
    const producer = new Producer(fixture.main.options);
    await producer.send({ topic: 't0', value: 'kept' });
    await producer.close();
    expect(
      await failureOf(admin.topics.create({ name: 'more', partitions: 4 }, { validateOnly: true })),
    ).to.include('state.max.bytes');
    fixture.useBrokerSettings(memory(MIB / 4));
    await fixture.restartBrokers();
    await fixture.pause(10_000);
    expect(await problems(fixture)).to.include.members(['unopened-replicas', 'stored-state']);
    for (let index = 1; index < count; index++) await admin.topics.delete(`t${index}`);
    await fixture.pause(30_000);
    expect(await fixture.values('t0')).to.deep.equal(['kept']);
    expect(await problems(fixture)).to.deep.equal([]);
  });

  scenario('rejects new transactional IDs, and commits the transactions of the others', async (fixture) => {
    await fixture.admin.topics.create({ name: 'orders', partitions: 1 });
    const transact = async (index: number): Promise<void> => {
      const producer = new Producer({
        ...fixture.main.options,
        config: { 'transactional.id': nameOf(index) },
      });
      try {
        await producer.transaction((transaction) => transaction.send({ topic: 'orders', value: 'a' }));
      } finally {
        await producer.close();
      }
    };
    await fill(transact);
    await transact(0);
  });

  scenario('rejects the members of new groups', async (fixture) => {
    await fillWithGroups(fixture);
    for (const protocol of ['classic', 'consumer'] as const) {
      const config = { 'group.protocol': protocol };
      const consumer = new Consumer({ ...fixture.main.options, groupId: nameOf(1_000).repeat(3), config });
      consumer.subscribe(['orders']);
      expect(await failureOf(consumer.poll({ timeoutMs: 5_000 })), protocol).to.include('state.max.bytes');
      await consumer.close();
    }
  });

  scenario('rejects new queues, and the settings of new groups', async ({ admin }) => {
    await fill((index) => admin.queues.create(`q${index}`, { partitions: 1 }));
    const changes = { 'share.auto.offset.reset': 'earliest' };
    await fill(async (index) => {
      if (index > 0) await admin.configs.alter({ resource: { type: 'group', name: nameOf(index) }, changes });
    });
    await admin.queues.delete('q0');
  });

  it('runs the jobs of a queue whose first worker starts only now', () =>
    ClientFixture.run(
      async (fixture) => {
        const { brokers, clock, random, transport } = fixture.main.options;
        const tidemark = connect(brokers, { clock, random, transport });
        await fixture.admin.queues.create('mails', { partitions: 1 });
        await fillWithGroups(fixture);
        await fill(async (index) => index === 0 || commit(fixture, `small-${index}`));
        const mails = tidemark.queue('mails');
        await mails.add(1);
        let hasRun = false;
        mails.process(() => void (hasRun = true));
        await fixture.pause(10_000);
        expect(hasRun).to.equal(true);
        await tidemark.close();
      },
      { ...SMALL, brokerSettings: memory(3 * MIB) },
    ));

  scenario('says that a list lacks the groups of replicas that it cannot open', async (fixture) => {
    await fillWithGroups(fixture);
    fixture.useBrokerSettings(memory(48 * 1024));
    await fixture.restartBrokers();
    await fixture.pause(10_000);
    const { groups } = fixture.admin;
    for (const { incomplete } of [await groups.list(), await groups.listByTopic(['orders'])])
      expect(incomplete[0]?.error.message).to.match(/__consumer_offsets-\d+ has no working leader/);
  });

  scenario('rejects delayed jobs, and lets jobs with IDs wait', async (fixture) => {
    const { brokers, clock, random, transport } = fixture.main.options;
    const tidemark = connect(brokers, { clock, random, transport });
    const mails = tidemark.queue('mails');
    await mails.add(0, { delay: 3_600_000, id: 'first' });
    await fillWithGroups(fixture);
    const addDelayed = () =>
      Promise.all(Array.from({ length: 20 }, () => mails.add(0, { delay: 3_600_000 })));
    await fill(async (index) => index === 0 || addDelayed());
    await mails.add(1);
    let isAdded = false;
    const added = Promise.all(
      Array.from({ length: 20 }, (_, index) => mails.add(2, { id: `${index}`.padEnd(200, '-') })),
    ).then(() => (isAdded = true));
    await fixture.pause(2_000);
    expect(isAdded, 'jobs with IDs wait').to.equal(false);
    for (let index = 0; index < 6; index++) await fixture.admin.groups.delete(nameOf(index));
    await added;
    await tidemark.close();
  });

  it('is restored on brokers with the same memory', async () => {
    let count = 0;
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders']);
      count = await fill((index) => commit(cluster.fixture, nameOf(index)));
      await cluster.backUp();
    }, SMALL);
    await lost.successor(async (cluster) => {
      expect((await cluster.restore()).result).to.equal('restored');
      await expectGroups(cluster.fixture, count);
      expect(await failureOf(commit(cluster.fixture, nameOf(count)))).to.include('state.max.bytes');
    }, SMALL);
  });

  const LESS = { ...SMALL, brokerSettings: memory(MIB / 4) };

  it('leaves restored groups unloaded until the brokers have enough memory', async () => {
    let count = 0;
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders']);
      count = await fill((index) => commit(cluster.fixture, nameOf(index)));
      await cluster.backUp();
    }, SMALL);
    await lost.successor(async (cluster) => {
      const { fixture } = cluster;
      expect((await cluster.restore()).result).to.equal('restored');
      await fixture.until(async () => (await problems(fixture)).includes('unloaded-partitions'));
      fixture.useBrokerSettings(memory(MIB));
      await fixture.restartBrokers();
      await expectGroups(fixture, count);
    }, LESS);
  });

  it('restores no topic until the brokers have enough memory for all', async () => {
    let count = 0;
    const lost = await BackedUpCluster.run(async (cluster) => {
      count = await fill((index) => cluster.admin.topics.create({ name: `t${index}`, partitions: 4 }));
      await cluster.backUp();
    }, SMALL);
    await lost.successor(async (cluster) => {
      const { admin, fixture } = cluster;
      expect(await failureOf(cluster.restore())).to.match(REMEDY);
      expect(await admin.topics.listNames()).to.deep.equal([]);
      fixture.useBrokerSettings(memory(MIB));
      await fixture.restartBrokers();
      await fixture.pause(5_000);
      expect((await cluster.restore()).result).to.equal('restored');
      expect(await admin.topics.listNames()).to.have.length(count);
    }, LESS);
  });
});
