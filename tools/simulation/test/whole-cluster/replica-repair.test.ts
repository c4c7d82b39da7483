import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { ClientFixture, type FixtureOptions } from '../fixtures/client-fixture.ts';
import { application } from '../fixtures/distant-cluster.ts';
import { BackedUpCluster, TIERED } from '../fixtures/lost-cluster.ts';

/** Brokers 4 and 5 are no controllers, so the quorum survives the loss of both. */
const withSettings = (...settings: readonly string[]): FixtureOptions => ({
  observers: 2,
  hasDefaultTimeouts: true,
  maxEvents: 1_000_000,
  brokerSettings: ['auto.replica.repair.delay.ms=2000', ...settings],
});

const stateOf = async ({ admin }: ClientFixture) => (await admin.topics.describe('orders')).partitions[0]!;

async function createOrders(
  fixture: ClientFixture,
  replicas: number[],
  count: number,
  value: string,
): Promise<void> {
  await fixture.until(() => fixture.hosts.every(({ node }) => node?.serving !== undefined));
  await fixture.admin.topics.create({ name: 'orders', assignments: [replicas] });
  const producer = new Producer(fixture.main.options);
  for (let sent = 0; sent < count; sent++) await producer.send({ topic: 'orders', value });
  await producer.close();
}

/** Kills broker 5, and returns how long the copy that replaces it has taken, in ms. */
async function timeReplacement(fixture: ClientFixture, meanwhile?: () => Promise<unknown>): Promise<number> {
  const isMoving = async () => (await fixture.admin.cluster.listPartitionReassignments()).length > 0;
  fixture.hosts[4]!.end('kill');
  await fixture.until(isMoving);
  const startMs = fixture.nowMs;
  await fixture.until(async () => {
    await meanwhile?.();
    return !(await isMoving());
  });
  expect((await stateOf(fixture)).inSyncReplicas).to.have.length(2);
  return fixture.nowMs - startMs;
}

describe('the throttle of a repair @extended', () => {
  it('applies without any setting', () =>
    ClientFixture.run(async (fixture) => {
      // These 40 MB take 760 ms at 50 MiB/s.
      await createOrders(fixture, [1, 5], 80, 'x'.repeat(500_000));
      expect(await timeReplacement(fixture)).to.be.above(600);
    }, withSettings()));

  for (const sides of [['leader'], ['follower'], ['leader', 'follower']]) {
    it(`on the ${sides.join(' and ')} lets the copy gain on a partition that is written faster`, () =>
      ClientFixture.run(
        async (fixture) => {
          const value = 'x'.repeat(100_000);
          // The leader does not throttle the last 3 s of lag, because writes then wait for the copy.
          await createOrders(fixture, [1, 5], 140, value);
          const producer = new Producer(fixture.main.options);
          const write = () => Promise.all([producer.send({ topic: 'orders', value }), fixture.pause(30)]);
          expect(await timeReplacement(fixture, write)).to.be.within(3_000, 20_000);
          await producer.close();
        },
        withSettings(...sides.map((side) => `${side}.replication.throttled.rate=1000000`)),
      ));
  }
});

describe('a broker that returns after its replica was replaced @extended', () => {
  /** Replaces broker 5, and then leaves broker 4 with the only replica and kills it. */
  async function loseSuccessors(
    fixture: ClientFixture,
    absence: 'killed' | 'cut off',
    isFenced = true,
  ): Promise<void> {
    const [last, old] = [fixture.hosts[3]!, fixture.hosts[4]!];
    await createOrders(fixture, [4, 5], 2, 'kept');
    if (absence === 'killed') old.end('kill');
    else fixture.isolateBroker(old);
    await fixture.until(async () => !(await stateOf(fixture)).replicas.includes(5));
    await fixture.admin.configs.alter({
      resource: { type: 'broker', name: '' },
      changes: { 'auto.replica.repair.enable': 'false' },
    });
    await fixture.admin.cluster.reassignPartitions([{ topic: 'orders', partition: 0, brokerIds: [4] }]);
    last.end('kill');
    if (isFenced) await fixture.until(async () => (await stateOf(fixture)).inSyncReplicas.length === 0);
    fixture.healLinks();
    old.start();
    await fixture.pause(15_000);
  }
  const hasCopy = ({ hosts }: ClientFixture) => hosts[4]!.fileSizes('orders-0', '.log').writtenBytes > 0;
  const hasSetAside = ({ hosts }: ClientFixture) =>
    hosts[4]!.filePaths().some((path) => /orders-0\..*-stray\/.*\.log$/.test(path));

  for (const absence of ['killed', 'cut off'] as const) {
    it(`can provide the last copy after it was ${absence}`, () =>
      ClientFixture.run(async (fixture) => {
        const { cluster } = fixture.admin;
        await loseSuccessors(fixture, absence);
        await cluster.reassignPartitions([{ topic: 'orders', partition: 0, brokerIds: [5] }]);
        await cluster.electLeaders('unclean', [{ topic: 'orders', partition: 0 }]);
        await fixture.pause(2_000);
        expect(await fixture.values('orders')).to.deep.equal(['kept', 'kept']);
        await fixture.until(async () => (await cluster.listPartitionReassignments()).length === 0);
      }, withSettings()));
  }

  it('keeps its copy if the last leader is dead, but not fenced yet', () =>
    ClientFixture.run(async (fixture) => {
      await loseSuccessors(fixture, 'killed', false);
      expect(hasCopy(fixture)).to.equal(true);
    }, withSettings('broker.unreachable.timeout.ms=0')));

  it('deletes its copy when the partition has a leader again', () =>
    ClientFixture.run(async (fixture) => {
      await loseSuccessors(fixture, 'killed');
      expect(hasCopy(fixture)).to.equal(true);
      fixture.hosts[3]!.start();
      await fixture.until(() => !hasCopy(fixture));
      expect(hasSetAside(fixture)).to.equal(false);
    }, withSettings()));

  it('keeps its copy while another replica is dead, even before that is fenced', () =>
    ClientFixture.run(async (fixture) => {
      const { configs, cluster } = fixture.admin;
      await createOrders(fixture, [1, 5], 2, 'kept');
      fixture.hosts[4]!.end('kill');
      await configs.alter({
        resource: { type: 'broker', name: '' },
        changes: { 'auto.replica.repair.enable': 'false' },
      });
      await cluster.reassignPartitions([{ topic: 'orders', partition: 0, brokerIds: [1, 4] }]);
      await fixture.until(async () => (await stateOf(fixture)).replicas.join() === '1,4');
      fixture.hosts[3]!.end('kill');
      fixture.hosts[4]!.start();
      await fixture.pause(25_000);
      expect(hasCopy(fixture)).to.equal(true);
      fixture.hosts[3]!.start();
      await fixture.until(() => !hasCopy(fixture));
    }, withSettings('broker.unreachable.timeout.ms=0')));

  it('sets its copy aside if an empty replica was elected while it was away', () =>
    ClientFixture.run(async (fixture) => {
      const [last, old] = [fixture.hosts[3]!, fixture.hosts[4]!];
      await loseSuccessors(fixture, 'killed');
      old.end('kill');
      last.wipe();
      last.start();
      await fixture.until(async () => (await stateOf(fixture)).offlineReplicas.length === 0);
      await fixture.admin.cluster.electLeaders('unclean', [{ topic: 'orders', partition: 0 }]);
      const producer = new Producer(fixture.main.options);
      for (let sent = 0; sent < 3; sent++) await producer.send({ topic: 'orders', value: 'same offsets' });
      await producer.close();
      old.start();
      await fixture.until(() => !hasCopy(fixture));
      expect(hasSetAside(fixture)).to.equal(true);
    }, withSettings()));
});

describe('the replacement of all replicas, one after the other @extended', () => {
  it('keeps compacted and tiered topics, an open transaction and the jobs of a queue', () =>
    ClientFixture.run(
      async (fixture) => {
        const { topics, cluster } = fixture.admin;
        await createOrders(fixture, [4, 5], 0, '');
        await topics.create({
          name: 'compacted',
          assignments: [[4, 5]],
          configs: { 'cleanup.policy': 'compact' },
        });
        await topics.create({ name: 'tiered', assignments: [[4, 5]], configs: TIERED });
        const queue = application(fixture, 'worker').queue('jobs');
        const job = await queue.add(1);
        await cluster.reassignPartitions(
          (await topics.describe('jobs')).partitions.map(({ partition }) => ({
            topic: 'jobs',
            partition,
            brokerIds: [4, 5],
          })),
        );
        await fixture.until(async () => (await cluster.listPartitionReassignments()).length === 0);
        const names = ['orders', 'compacted', 'tiered'];
        const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'open' } });
        await producer.transaction(async (transaction) => {
          for (const id of [4, 5]) {
            for (const topic of names) await transaction.send({ topic, key: `${id}`, value: `${id}` });
            fixture.hosts[id - 1]!.end('kill');
            await fixture.until(async () =>
              (await topics.describeMany([...names, 'jobs'])).every(({ partitions }) =>
                partitions.every(({ replicas }) => !replicas.includes(id)),
              ),
            );
          }
        });
        queue.process(() => 'done');
        expect(await queue.wait(job.id)).to.equal('done');
        for (const topic of names) expect(await fixture.values(topic), topic).to.deep.equal(['4', '5']);
      },
      { ...withSettings(), hasStore: true },
    ));

  it('leaves a backup from which another cluster restores the topic without the move', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      const { fixture } = cluster;
      await createOrders(fixture, [1, 5], 10, 'x'.repeat(500_000));
      fixture.hosts[4]!.end('kill');
      await fixture.until(async () => (await stateOf(fixture)).addingReplicas.length > 0);
      await cluster.backUp();
      expect((await stateOf(fixture)).replicas).to.have.length(3);
    }, withSettings('leader.replication.throttled.rate=100000'));
    await lost.restored(async ({ fixture }) => {
      expect((await stateOf(fixture)).replicas).to.have.length(2);
      expect(await fixture.values('orders')).to.have.length(10);
    });
  });

  it('ends when the topic is created again during a copy', () =>
    ClientFixture.run(async (fixture) => {
      const { topics, cluster } = fixture.admin;
      await createOrders(fixture, [1, 5], 10, 'x'.repeat(500_000));
      fixture.hosts[4]!.end('kill');
      await fixture.until(async () => (await stateOf(fixture)).addingReplicas.length > 0);
      await fixture.pause(500);
      const { addingReplicas } = await stateOf(fixture);
      await topics.deleteMany(['orders']);
      await topics.create({ name: 'orders', assignments: [[...addingReplicas, 5]] });
      fixture.hosts[4]!.start();
      await fixture.until(async () => (await stateOf(fixture)).inSyncReplicas.length === 2);
      expect(await cluster.listPartitionReassignments()).to.deep.equal([]);
      expect(await fixture.values('orders')).to.deep.equal([]);
    }, withSettings('leader.replication.throttled.rate=100000')));
});
