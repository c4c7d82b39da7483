// All nodes lose their power while acknowledged records are durable only in their journals, and other
// features meet that. Each power failure first checks that the segments lack such records.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { JOURNAL_PATH } from '../../src/cluster/nodes/sim-host.ts';
import { ClientFixture, failureOf, type FixtureOptions } from '../fixtures/client-fixture.ts';
import { CommitScenario } from '../fixtures/commit-scenario.ts';
import { BackedUpCluster, TIERED } from '../fixtures/lost-cluster.ts';

const MIB = 1024 * 1024;
const journal = { capacityBytes: 2 * MIB, maxEntryBytes: 64 * 1024, fewLogs: 0, writesBeforeCreation: 0 };
const JOURNALED: FixtureOptions = {
  hasDefaultTimeouts: true,
  constants: { folder: { journal } },
  segmentBytes: MIB,
  // A file is synced when it loses its descriptor.
  maxOpenFiles: 512,
  maxEvents: 1_000_000,
};

const numbers = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, at) => `${from + at}`);

/** Each record is a write of its own. The first writes of a log and of a node do not use the journal. */
async function send(fixture: ClientFixture, topic: string, values: readonly string[]): Promise<void> {
  const producer = new Producer(fixture.main.options);
  for (const value of values) await producer.send({ topic, value });
  await producer.close();
}

/** Each of the topics must have a partition whose last records are in no replica's segment yet. */
function expectOnlyInJournals({ hosts }: ClientFixture, topics: readonly string[]): void {
  for (const topic of topics) {
    const isOnlyInJournals = (name: string): boolean => {
      const sizes = hosts.map((host) => host.fileSizes(name, '.log')).filter((each) => each.writtenBytes > 0);
      return sizes.length > 0 && sizes.every(({ writtenBytes, syncedBytes }) => syncedBytes < writtenBytes);
    };
    expect([`${topic}-0`, `${topic}-1`].some(isOnlyInJournals), `${topic} relies on the journals`).to.equal(
      true,
    );
  }
}

async function cutPower(
  fixture: ClientFixture,
  topics: readonly string[],
  meanwhile?: () => void,
): Promise<void> {
  expectOnlyInJournals(fixture, topics);
  for (const host of fixture.hosts) host.end('nothing');
  meanwhile?.();
  for (const host of fixture.hosts) host.start();
  await fixture.until(() => fixture.hosts.every(({ node }) => node?.serving !== undefined));
}

describe('records that are durable only in the journals', () => {
  it('are in a backup, and follow the records of a restore @extended', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      const { fixture } = cluster;
      await cluster.createTopics(['orders'], {});
      // A change of the settings syncs the segments, so it comes first.
      await cluster.setInterval(1);
      for (const from of [0, 10]) {
        await send(fixture, 'orders', numbers(from, from + 10));
        const known = new Set(cluster.backups);
        await fixture.until(() => cluster.backups.filter((key) => !known.has(key)).length > 1);
        await cutPower(fixture, ['orders']);
      }
    }, JOURNALED);
    await lost.successor(async (cluster) => {
      const { fixture } = cluster;
      expect((await cluster.restore()).result).to.equal('restored');
      await send(fixture, 'orders', numbers(20, 30));
      await cutPower(fixture, ['orders']);
      expect(await fixture.values('orders')).to.deep.equal(numbers(0, 30));
    }, JOURNALED);
  });

  it('follow the offloaded records @extended', () =>
    BackedUpCluster.run(
      async (cluster) => {
        const { fixture } = cluster;
        const local = {
          'segment.bytes': `${MIB}`,
          'local.retention.bytes': '1',
          'file.delete.delay.ms': '0',
        };
        await cluster.createTopics(['events'], { ...TIERED, ...local });
        await send(
          fixture,
          'events',
          numbers(0, 40).map((value) => value.padEnd(30_000)),
        );
        const firstSegment = `events-0/${'0'.repeat(20)}.log`;
        await fixture.until(() => fixture.hosts.every((host) => !host.filePaths().includes(firstSegment)));
        await send(fixture, 'events', numbers(40, 50));
        await cutPower(fixture, ['events']);
        await send(fixture, 'events', numbers(50, 60));
        await cluster.upload();
        expect((await fixture.values('events')).map((value) => value!.trim())).to.deep.equal(numbers(0, 60));
        expect(await cluster.health()).not.to.match(/upload|object|remote/);
      },
      { ...JOURNALED, brokerSettings: ['log.retention.check.interval.ms=1000'] },
    ));

  it('keep committed, aborted and open transactions as they were @extended', () =>
    ClientFixture.run(async (fixture) => {
      const topics = ['debits', 'credits'];
      for (const name of topics) await fixture.admin.topics.create({ name, partitions: 1 });
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'bank' } });
      const book = (value: string, beforeCommit?: () => Promise<void>) =>
        producer.transaction(async (transaction) => {
          await Promise.all(topics.map((topic) => transaction.send({ topic, value })));
          await beforeCommit?.();
        });
      for (const value of numbers(0, 5)) await book(value);
      await failureOf(book('aborted', () => Promise.reject(new Error('no funds'))));
      await book('5', () => cutPower(fixture, [...topics, '__transaction_state']));
      for (const value of numbers(6, 10)) await book(value);
      // The markers of the last transaction may still be on their way.
      await cutPower(fixture, [...topics, '__transaction_state']);
      await book('10');
      for (const topic of topics) expect(await fixture.values(topic)).to.deep.equal(numbers(0, 11));
    }, JOURNALED));

  it('keep finished jobs finished, and waiting ones with their IDs @extended', () =>
    ClientFixture.run(async (fixture) => {
      for (const name of ['orders', 'mails'])
        await fixture.admin.queues.create(name, { partitions: 1, attempts: 1 });
      const scenario = new CommitScenario(fixture);
      const [finished, waiting] = [numbers(0, 5).map((id) => `a${id}`), numbers(0, 5).map((id) => `b${id}`)];
      const worker = scenario.work();
      for (const id of finished) {
        await scenario.add(id);
        await scenario.expectCompleted(id);
      }
      await worker.tidemark.close();
      await scenario.add(...waiting);
      await cutPower(fixture, ['orders', 'orders-job-events', 'mails']);
      await scenario.add(finished[0]!, waiting[0]!);
      scenario.work(undefined, { name: 'gateway-next' });
      await scenario.expectCompletedOnce(...finished, ...waiting);
      expect(await fixture.values('mails')).to.have.length(10);
    }, JOURNALED));

  it('include those of a throttled producer once, and none that an ACL has denied @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { security, topics } = fixture.admin;
      await topics.create({ name: 'orders', partitions: 1 });
      await security.alterQuotas({ user: 'gateway-slow' }, { producer_byte_rate: 10_000 });
      const acl = {
        resourceType: 'topic',
        resourceName: 'orders',
        patternType: 'literal',
        host: '*',
      } as const;
      await security.createAcls([
        { ...acl, principal: 'User:*', operation: 'all', permission: 'allow' },
        { ...acl, principal: 'User:gateway-denied', operation: 'write', permission: 'deny' },
      ]);
      const slow = new Producer(fixture.process('gateway-slow').options);
      const denied = new Producer(fixture.process('gateway-denied').options);
      const expectDenial = async (): Promise<void> =>
        void expect(await failureOf(denied.send({ topic: 'orders', value: 'denied' }))).to.contain(
          'TOPIC_AUTHORIZATION_FAILED',
        );
      const sentMs: number[] = [];
      const sending = (async () => {
        for (const value of numbers(0, 60)) {
          await slow.send({ topic: 'orders', value: value.padEnd(10_000) });
          sentMs.push(fixture.nowMs);
        }
      })();
      await fixture.until(() => sentMs.length >= 20);
      expect(sentMs[19]! - sentMs[0]!, 'throttled before').to.be.above(5_000);
      await expectDenial();
      await cutPower(fixture, ['orders']);
      await expectDenial();
      await sending;
      expect(sentMs[59]! - sentMs[50]!, 'throttled afterwards').to.be.above(5_000);
      expect((await fixture.values('orders')).map((value) => value!.trim())).to.deep.equal(numbers(0, 60));
    }, JOURNALED));

  it('are reported as lost with a journal only if no other replica has them', () =>
    ClientFixture.run(async (fixture) => {
      const { admin, hosts } = fixture;
      await admin.topics.create({ name: 'replicated', assignments: [[1, 2, 3]] });
      await admin.topics.create({ name: 'lonely', assignments: [[1]] });
      for (const topic of ['replicated', 'lonely']) await send(fixture, topic, numbers(0, 10));
      await cutPower(fixture, ['replicated', 'lonely'], () => hosts[0]!.damage(JOURNAL_PATH, 'missing'));
      expect(await fixture.values('replicated')).to.deep.equal(numbers(0, 10));
      expect(await fixture.values('lonely')).to.have.length.below(10);

      await fixture.restartBrokers();
      await fixture.until(() => hosts.every(({ node }) => node?.serving !== undefined));
      const reported = hosts.map(({ node }) => node!.serving!.node.broker!.lostJournal.partitions());
      expect(await Promise.all(reported), 'also after a restart').to.deep.equal([['lonely-0'], [], []]);
    }, JOURNALED));
});
