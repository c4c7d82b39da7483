// Records that no binding matches, together with failovers, transactions, schedules, dead letters and changes
// of the target.
import { expect } from 'chai';
import { connect, Producer, ShareConsumer } from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const TARGET = 'unroutable.topic.name';
const FORWARD = { [TARGET]: 'other' };
const REJECT = { 'unroutable.policy': 'reject' };

/** The value of a record is its routing key. */
const record = (routingKey: string) => ({ topic: 'orders', routingKey, value: routingKey });

/** The topic `orders` has the binding `eu.*`. */
const scenario =
  (configs: Record<string, string>, body: (fixture: ClientFixture, producer: Producer) => Promise<void>) =>
  (): Promise<void> =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.createMany([
        { name: 'other', partitions: 1 },
        { name: 'orders', partitions: 1, configs },
      ]);
      await fixture.admin.groups.bind('billing', 'orders', 'eu.*');
      return body(fixture, new Producer({ ...fixture.main.options, config: { 'batch.size': 200 } }));
    });

async function expectValues(
  fixture: ClientFixture,
  topic: string,
  values: readonly (string | null)[],
): Promise<void> {
  await fixture.until(async () => (await fixture.values(topic)).length >= values.length);
  expect(await fixture.values(topic)).to.deep.equal(values);
}

function connectTo({ main }: ClientFixture) {
  const { brokers, clock, random, transport } = main.options;
  return connect(brokers, { clock, random, transport, onError: () => undefined });
}

describe('a topic that rejects unroutable records', () => {
  it(
    'fails only these, and takes tombstones if it is compacted',
    scenario(REJECT, async (fixture, producer) => {
      const errors = await Promise.all(
        ['eu.1', 'us.2', 'eu.3'].map((key) => failureOf(producer.send(record(key)))),
      );
      expect(errors[1]).to.match(
        /INVALID_RECORD: no binding of topic orders .*"us.2".*unroutable.policy=reject/,
      );
      expect(await failureOf(producer.send({ topic: 'orders', key: 'k' }))).to.include('no binding');
      await fixture.configureTopic('orders', { 'cleanup.policy': 'compact' });
      await fixture.pause(200);
      await producer.send({ topic: 'orders', key: 'k' });
      await expectValues(fixture, 'orders', ['eu.1', 'eu.3', null]);
    }),
  );

  it(
    'fails the whole transaction',
    scenario(REJECT, async (fixture) => {
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'shop' } });
      const commit = (keys: string[]) =>
        producer.transaction((transaction) => Promise.all(keys.map((key) => transaction.send(record(key)))));
      expect(await failureOf(commit(['eu.1', 'us.2']))).to.include('no binding');
      await commit(['eu.3']);
      await expectValues(fixture, 'orders', ['eu.3']);
    }),
  );

  it(
    'keeps a scheduled record that has lost its binding, and lets a dead letter wait for one @extended',
    scenario(REJECT, async (fixture, producer) => {
      expect(await failureOf(producer.send({ ...record('us.1'), delayMs: 1_000 }))).to.include('no binding');
      await producer.send({ ...record('eu.2'), delayMs: 1_000 });
      await fixture.admin.groups.unbind('billing', 'orders', 'eu.*');
      await producer.send({ topic: 'other', routingKey: 'us.3', value: '3' });
      await fixture.configureGroup('workers', {
        'errors.deadletterqueue.topic.name': 'orders',
        'share.auto.offset.reset': 'earliest',
      });
      const worker = new ShareConsumer({
        ...fixture.process('worker').options,
        groupId: 'workers',
        topics: ['other'],
      });
      void worker.run((job) => job.reject());
      await fixture.pause(3_000);
      await expectValues(fixture, 'orders', ['eu.2']);
      await fixture.admin.groups.bind('billing', 'orders', 'us.*');
      await expectValues(fixture, 'orders', ['eu.2', '3']);
    }),
  );
});

describe('a topic that forwards unroutable records', () => {
  it(
    'moves each once and in order, although all brokers crash at every step @extended',
    scenario(FORWARD, async (fixture, producer) => {
      // Scheduled records of the target have a sequence of their own.
      await producer.send({ topic: 'other', value: 'scheduled', delayMs: 1 });
      await expectValues(fixture, 'other', ['scheduled']);
      let crash: { topic: string; commits: number } | undefined;
      fixture.onCommitted((topic) => {
        if (topic === crash?.topic && --crash.commits === 0) void fixture.restartBrokers();
      });
      const sent: string[] = [];
      const steps = [
        ['orders', 1],
        ['__schedules', 1],
        ['__schedules', 2],
        ['other', 1],
      ] as const;
      for (const [topic, commits] of steps) {
        const step = { topic, commits: commits as number };
        crash = step;
        // Some batches have only unroutable records.
        const keys = Array.from(
          { length: 30 },
          (_, at) => `${at % 11 === 10 ? 'eu' : 'us'}.${sent.length + at}`,
        );
        sent.push(...keys);
        await Promise.all(keys.map((key) => producer.send(record(key))));
        await fixture.until(() => step.commits <= 0);
        await fixture.pause(5_000);
        await expectValues(fixture, 'other', ['scheduled', ...sent.filter((key) => key.startsWith('us'))]);
      }
      await expectValues(
        fixture,
        'orders',
        sent.filter((key) => key.startsWith('eu')),
      );
    }),
  );

  it(
    'gives each record to the bound group or to the target while the binding changes @extended',
    scenario(FORWARD, async (fixture, producer) => {
      const { admin, main } = fixture;
      const transactional = new Producer({ ...main.options, config: { 'transactional.id': 'shop' } });
      const sent: string[] = [];
      const next = () => record(sent[sent.push(`eu.${sent.length}`) - 1]!);
      await transactional.transaction((transaction) => transaction.send(next()));
      let changes = 0;
      const repeat = async (step: () => Promise<unknown>): Promise<void> => {
        while (changes < 30) await step();
      };
      await Promise.all([
        repeat(() => producer.send(next())),
        repeat(() => transactional.transaction((transaction) => transaction.send(next()))),
        repeat(() => admin.groups[changes++ % 2 === 0 ? 'unbind' : 'bind']('billing', 'orders', 'eu.*')),
      ]);
      const received: unknown[] = [];
      const consumer = new ShareConsumer({ ...main.options, groupId: 'billing', topics: ['orders'] });
      void consumer.run((job) => void received.push(job.record.routingKey));
      await fixture.pause(8_000);
      const forwarded = await fixture.values('other');
      expect(Math.min(received.length, forwarded.length)).to.be.above(5);
      expect([...received, ...forwarded]).to.have.members(sent);
    }),
  );

  it(
    'moves only committed records, and decides on a scheduled one when it is due @extended',
    scenario(FORWARD, async (fixture, producer) => {
      const transactional = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'shop' } });
      await failureOf(
        transactional.transaction(async (transaction) => {
          await transaction.send(record('us.aborted'));
          await fixture.pause(500);
          throw new Error('out of stock');
        }),
      );
      await transactional.transaction((transaction) => transaction.send(record('us.committed')));
      await Promise.all(
        ['eu.later', 'us.later'].map((key) => producer.send({ ...record(key), delayMs: 2_000 })),
      );
      await fixture.admin.groups.unbind('billing', 'orders', 'eu.*');
      await fixture.admin.groups.bind('billing', 'orders', 'us.*');
      await expectValues(fixture, 'other', ['us.committed', 'eu.later']);
      await expectValues(fixture, 'orders', ['us.later']);
    }),
  );

  it(
    'does not count a moved job or keep its ID @extended',
    scenario(FORWARD, async (fixture) => {
      await fixture.admin.queues.create('orders', {}, { adopt: true });
      const queue = connectTo(fixture).queue('orders');
      await queue.add(1, { id: 'x', routingKey: 'us.1' });
      await expectValues(fixture, 'other', ['1']);
      expect(await queue.counts()).to.include({ waiting: 0, delayed: 0 });
      expect(await queue.add(2, { id: 'x', routingKey: 'eu.2' })).to.include({ isDuplicate: false });
    }),
  );

  it(
    'follows a chain, and allows no cycle @extended',
    scenario(FORWARD, async (fixture, producer) => {
      const { admin } = fixture;
      await admin.topics.create({ name: 'last', configs: REJECT });
      await admin.groups.bind('audit', 'last', 'us.*');
      await fixture.configureTopic('other', { [TARGET]: 'last' });
      await producer.send(record('us.1'));
      expect(await failureOf(producer.send(record('asia.2')))).to.include(
        'last has unroutable.policy=reject',
      );
      await expectValues(fixture, 'last', ['us.1']);
      const { headers } = (await fixture.records('last'))[0]!;
      expect(headers.map(({ value }) => Buffer.from(value!).toString())).to.deep.equal([
        'us.1',
        'orders',
        'other',
      ]);
      const faults = {
        orders: 'would return',
        last: 'would return',
        missing: 'does not exist',
        __schedules: 'internal',
      };
      for (const [target, fault] of Object.entries(faults))
        expect(await failureOf(fixture.configureTopic('last', { [TARGET]: target }))).to.include(fault);
    }),
  );

  it(
    'rejects what the target cannot take @extended',
    scenario(FORWARD, async (fixture, producer) => {
      const send = (fields = {}) => failureOf(producer.send({ ...record('us.1'), ...fields }));
      await fixture.configureTopic('other', { 'access.mode': 'read-only' });
      expect(await send()).to.include('access.mode=read-only');
      await fixture.configureTopic('other', {
        'access.mode': null,
        'cleanup.policy': 'compact',
        'max.message.bytes': '100',
      });
      expect(await send()).to.include('set a key');
      expect(await send({ key: 'x'.repeat(100) })).to.include('max.message.bytes');
      await fixture.admin.topics.delete('other');
      await fixture.pause(200);
      expect(await send()).to.include('does not exist');
      await fixture.admin.topics.create({ name: 'other' });
      await fixture.pause(200);
      await send();
      await expectValues(fixture, 'other', ['us.1']);
    }),
  );
});
