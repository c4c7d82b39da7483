// The clocks of all hosts jump ahead, and the nodes cannot tell whether that time has really passed.
import { expect } from 'chai';
import { connect, Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { RECORD_ID_HEADER } from '@tidemark/record';
import { ClientFixture } from '@tidemark/simulation/fixtures';
import type { TransactionalId } from '@tidemark/transaction';

const DAY_MS = 86_400_000;
const WINDOW_MS = 5_000;
const INTERNAL = ['default', 'offsets.topic', 'share.coordinator.state.topic'];
const brokerSettings = ['host.id=only', ...INTERNAL.map((prefix) => `${prefix}.replication.factor=1`)];

const scenario = (body: (fixture: ClientFixture, jump: () => void) => Promise<void>) => () =>
  ClientFixture.run(
    (fixture) =>
      body(fixture, () => {
        for (const host of fixture.hosts) host.setClock(1, DAY_MS);
      }),
    { brokerSettings },
  );

describe('a jump of the only clock', () => {
  it(
    'does not shorten the window of a record ID',
    scenario(async (fixture, jump) => {
      await fixture.admin.topics.create({
        name: 'orders',
        configs: { 'record.id.window.ms': `${WINDOW_MS}` },
      });
      await using producer = new Producer(fixture.main.options);
      const record = { topic: 'orders', partition: 0, value: '', headers: { [RECORD_ID_HEADER]: 'a' } };
      const isDuplicate = async () => (await producer.send(record)).isDuplicateJob === true;
      await isDuplicate();
      jump();
      expect(await isDuplicate()).to.equal(true);
      await fixture.pause(WINDOW_MS + 1_000);
      expect(await isDuplicate()).to.equal(false);
    }),
  );

  it(
    'neither expires a job nor frees its ID',
    scenario(async (fixture, jump) => {
      const { brokers, clock, random, transport } = fixture.main.options;
      await fixture.admin.queues.create('mails', { partitions: 1 });
      await fixture.configureGroup('mails', { 'share.record.ttl.ms': '60000' });
      const queue = connect(brokers, { clock, random, transport }).queue<string>('mails');
      await queue.add('first', { id: 'a' });
      jump();
      const handled: string[] = [];
      queue.process(({ data }) => void handled.push(data));
      await fixture.pause(WINDOW_MS);
      await queue.add('again', { id: 'a' });
      await fixture.pause(1_000);
      expect(handled).to.deep.equal(['first']);
    }),
  );
});

describe('a jump of all clocks @extended', () => {
  async function jumpAll(fixture: ClientFixture): Promise<void> {
    for (const host of fixture.hosts) host.setClock(1, DAY_MS);
    await fixture.pause(3_000);
  }

  it('is reported by health until any broker is told to accept the time', () =>
    ClientFixture.run(async (fixture) => {
      const commands = async () =>
        (await fixture.admin.cluster.health()).reasons.map(({ command }) => command);
      for (const broker of fixture.main.options.brokers) {
        await jumpAll(fixture);
        expect(await commands()).to.deep.equal(['tidemark cluster accept-time']);
        await using admin = new Admin({ ...fixture.main.options, brokers: [broker] });
        expect((await admin.cluster.acceptTime()).skippedMs).to.be.closeTo(DAY_MS, 100);
        expect(await commands()).to.deep.equal([]);
      }
      expect(await fixture.admin.cluster.acceptTime()).to.include({ skippedMs: 0 });
    }));

  it('does not end the session of a transactional ID in a full namespace', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.namespaces.create('shop', {
        allowAnonymous: true,
        limits: { maxTransactionalIds: 1 },
      });
      const brokers = fixture.hosts.map(({ node }) => node!.serving!.node.broker!);
      await brokers[0]!.transactionsTopic.ensure(WINDOW_MS);
      await fixture.pause(1_000);
      const transactionalId = 'shop.worker' as TransactionalId;
      const session = { timeoutMs: 60_000, sessionTimeoutMs: 60_000, expected: undefined };
      // Only the coordinator accepts this request.
      for (const { transactions } of brokers)
        transactions.send<'initProducerId'>({ type: 'initProducerId', transactionalId, ...session });
      const count = async () => (await fixture.admin.transactions.list()).transactions.length;
      await fixture.pause(2_000);
      await jumpAll(fixture);
      expect(await count()).to.equal(1);
      await fixture.admin.cluster.acceptTime();
      await fixture.pause(2_000);
      expect(await count()).to.equal(0);
    }));
});
