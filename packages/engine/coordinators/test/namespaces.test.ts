// Namespaces on three brokers: the client's option, defaults, limits, and a deletion that is interrupted.
import { expect } from 'chai';
import { connect, Consumer, Producer, UnrecoverableError } from '@tidemark/client';
import { Admin, type NewNamespace } from '@tidemark/client/admin';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

async function createShop(fixture: ClientFixture, settings: NewNamespace = {}) {
  await fixture.admin.namespaces.create('shop', { allowAnonymous: true, ...settings });
  const application = fixture.process('application');
  const options = { ...application.options, namespace: 'shop' };
  const { brokers, clock, random, transport, namespace } = options;
  const tidemark = connect(brokers, { clock, random, transport, namespace, onError: () => undefined });
  return { application, options, tidemark, admin: new Admin(options) };
}

async function namesIn(admin: Admin): Promise<readonly string[]> {
  return [
    ...(await admin.topics.list()).filter(({ internal }) => !internal).map(({ name }) => name),
    ...(await admin.groups.list()).groups.map(({ groupId }) => groupId),
    ...(await admin.configs.listGroups()),
    ...(await admin.transactions.list()).transactions.map(({ transactionalId }) => transactionalId),
  ];
}

describe('a namespace', () => {
  it('contains everything that its clients create, until a repeated deletion removes it @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { application, tidemark, admin } = await createShop(fixture);
      const [queue, events] = [tidemark.queue<string, string>('jobs'), tidemark.topic<string>('events')];
      const seen: string[] = [];
      queue.process(({ data }) => {
        if (data === 'bad') throw new UnrecoverableError('bad');
        seen.push(data);
        return `re: ${data}`;
      });
      events.process('audit', ({ data, transaction }) => queue.add(data, { transaction }));
      await events.send('event');
      await queue.add('bad');
      await queue.add('delayed', { delay: '1s', id: 'x' });
      await queue.cron('yearly', '0 0 1 1 *', 'tick');
      expect(await queue.request('ping')).to.equal('re: ping');
      await fixture.until(async () => seen.length === 3 && (await queue.counts()).dead === 1);
      expect(await queue.resendAll()).to.equal(1);
      expect(await admin.groups.describe('audit')).to.include({ groupId: 'audit' });
      const full = await namesIn(fixture.admin);
      await fixture.admin.topics.create({ name: 'shopping.list' });
      expect((await namesIn(admin)).map((name) => `shop.${name}`)).to.have.members(full);

      application.kill();
      let restarted: Promise<void> | undefined;
      fixture.onCommitted((topic) => {
        if (topic === '__transaction_state') restarted ??= fixture.restartBrokers();
      });
      const { namespaces } = fixture.admin;
      expect(await failureOf(namespaces.delete('shop'))).not.to.equal('no error');
      await fixture.pause(15_000);
      expect(await namespaces.describe('shop')).to.include({ deleting: true });
      expect(await failureOf(createShop(fixture))).to.include('is being deleted');
      await namespaces.delete('shop');
      await fixture.pause(500);
      expect(await namesIn(fixture.admin)).to.deep.equal(['shopping.list']);
      expect(await namespaces.list()).to.deep.equal([]);
    }));

  it('limits partitions, and the storage on all brokers together, also after a failover @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { admin, options } = await createShop(fixture, {
        limits: { maxPartitions: 4, maxStorageBytes: 1_000 },
      });
      const created = await admin.topics.createMany(
        [3, 2, 1].map((partitions) => ({ name: `t${partitions}`, partitions, replicationFactor: 3 })),
      );
      expect(created.map(({ error }) => error?.error)).to.deep.equal([
        undefined,
        'POLICY_VIOLATION',
        undefined,
      ]);
      const producer = new Producer(options);
      for (const partition of [0, 1, 2]) {
        await producer.send({ topic: 't3', partition, value: 'x'.repeat(300) });
        await fixture.pause(1_500);
      }
      const send = () => failureOf(producer.send({ topic: 't1', value: 'x' }));
      expect(await send()).to.include('has a limit of 1000');
      fixture.hosts[0]!.end('kill');
      await fixture.pause(15_000);
      expect(await send()).to.include('has a limit of 1000');
      await admin.topics.deleteMany(['t3']);
      await fixture.pause(1_500);
      expect(await send()).to.equal('no error');
    }));

  it('has defaults, which the settings of a topic or group override', () =>
    ClientFixture.run(async (fixture) => {
      const { admin } = await createShop(fixture, {
        topicDefaults: { 'retention.ms': '1000', 'retention.bytes': '2000' },
        groupDefaults: { 'share.delivery.count.limit': '2', 'share.retry.delays': '1s' },
      });
      const settings = async (type: 'topic' | 'group') => {
        const [described] = await admin.configs.describeMany([{ type, name: 'a' }]);
        return described!.entries
          .filter(({ source }) => source === `dynamic-${type}`)
          .map(({ name, value }) => `${name}=${value}`);
      };
      await admin.topics.create({ name: 'a', configs: { 'retention.ms': '5' } });
      expect(await settings('topic')).to.have.members(['retention.ms=5', 'retention.bytes=2000']);
      const configs = { 'file.delete.delay.ms': '365d' };
      expect(await failureOf(admin.topics.create({ name: 'b', configs }))).to.include(
        'above the limit of 60000',
      );
      expect(await failureOf(fixture.configureTopic('shop.a', configs))).to.include(
        'above the limit of 60000',
      );
      await fixture.configureGroup('shop.a', { 'share.retry.backoff.ms': '7' });
      await admin.namespaces.alter('shop', { groupDefaults: { 'share.delivery.count.limit': '3' } });
      expect(await settings('group')).to.have.members([
        'share.delivery.count.limit=3',
        'share.retry.backoff.ms=7',
      ]);
      expect(
        await failureOf(admin.namespaces.alter('shop', { topicDefaults: { 'retention.ms': 'long' } })),
      ).to.include('INVALID_CONFIG');
    }));

  it('adopts existing names only on request, and allows no collisions or references across its border @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { admin } = fixture;
      const create = (adopt: boolean) =>
        failureOf(admin.namespaces.create('shop', { allowAnonymous: true, adopt }));
      await admin.topics.create({ name: 'shop.a', configs: { 'share.retention.groups': 'audit' } });
      expect(await create(false)).to.include('(topics: 1)');
      expect(await create(true)).to.include('names audit, which must be in namespace shop');
      await fixture.configureTopic('shop.a', { 'share.retention.groups': null });
      await admin.topics.create({ name: 'shop_b' });
      expect(await create(true)).to.include('shop_b conflicts');
      await admin.topics.deleteMany(['shop_b']);
      expect(await create(true)).to.equal('no error');
      expect(await failureOf(admin.topics.create({ name: 'shop_b' }))).to.include('shop_b conflicts');
      expect(await failureOf(admin.namespaces.create('shop.eu'))).to.include('is not a namespace name');
      expect(
        await failureOf(fixture.configureTopic('shop.a', { 'share.retention.groups': 'shop.g, audit' })),
      ).to.include('must be in namespace shop');
      expect(
        await failureOf(fixture.configureGroup('audit', { 'errors.deadletterqueue.topic.name': 'shop.a' })),
      ).to.include('must not be in a namespace');
    }));

  it('keeps the target for unroutable records inside, and bounds its queues by a default @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { admin, tidemark } = await createShop(fixture, {
        groupDefaults: { 'share.backlog.max.records': '1' },
      });
      await admin.topics.create({ name: 'rest' });
      await admin.topics.create({ name: 'a', configs: { 'unroutable.topic.name': 'rest' } });
      await fixture.admin.topics.create({ name: 'rest' });
      expect(
        await failureOf(fixture.configureTopic('shop.a', { 'unroutable.topic.name': 'rest' })),
      ).to.include('must be in namespace shop');
      const queue = tidemark.queue<number>('jobs', { partitions: 1 });
      await queue.add(1);
      void failureOf(queue.add(2));
      await fixture.pause(2_000);
      expect(await queue.counts()).to.include({ waiting: 1 });
    }));

  it('limits new groups and transactional IDs, while existing ones keep working after a restart @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { admin, options } = await createShop(fixture, {
        limits: { maxGroups: 1, maxTransactionalIds: 1 },
      });
      await admin.topics.create({ name: 'a', partitions: 1 });
      const write = (id: string) =>
        failureOf(
          new Producer({ ...options, config: { 'transactional.id': id } }).transaction((transaction) =>
            transaction.send({ topic: 'a', value: 'x' }),
          ),
        );
      const read = (groupId: string, protocol: 'classic' | 'consumer' = 'consumer') => {
        const config = { 'group.protocol': protocol, 'auto.offset.reset': 'earliest' } as const;
        const consumer = new Consumer({ ...options, groupId, config });
        consumer.subscribe(['a']);
        return failureOf(consumer.poll({ timeoutMs: 20_000 }).finally(() => consumer.close()));
      };
      expect([await write('one'), await read('one')]).to.deep.equal(['no error', 'no error']);
      await fixture.restartBrokers();
      expect([await write('one'), await read('one')]).to.deep.equal(['no error', 'no error']);
      await fixture.pause(3_500);
      expect(await write('two')).to.include('has 1 transactional IDs and a limit of 1');
      for (const protocol of ['classic', 'consumer'] as const)
        expect(await read('two', protocol)).to.include('has 1 groups and a limit of 1');
      await admin.groups.deleteMany(['one']);
      await fixture.pause(1_500);
      expect(await read('two')).to.equal('no error');

      const changes = { 'share.delivery.count.limit': '3' };
      const altered = await admin.configs.alterMany(
        ['x', 'y'].map((name) => ({ resource: { type: 'group', name }, changes })),
      );
      expect(altered.map(({ error }) => error?.error)).to.deep.equal([undefined, 'POLICY_VIOLATION']);
      await fixture.configureGroup('shop.x', { 'share.delivery.count.limit': '4' });
    }));

  it('counts scheduled and recurring records as storage @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { admin, tidemark } = await createShop(fixture);
      const queue = tidemark.queue<string>('jobs', { partitions: 1 });
      const storedBytes = async () => (await admin.namespaces.describe('shop')).storageBytes;
      await queue.cron('yearly', '0 0 1 1 *', 'x'.repeat(500));
      expect(await storedBytes()).to.be.within(500, 600);
      await queue.add('x'.repeat(600), { delay: '3s' });
      // One copy is in the topic until retention deletes it. The other one moves there when it is due.
      for (const pauseMs of [1_000, 4_000]) {
        await fixture.pause(pauseMs);
        expect(await storedBytes()).to.be.within(1_700, 2_100);
      }
    }));

  it('counts results as storage, and when it is full, lets jobs and flows end but not begin @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { admin, tidemark } = await createShop(fixture, { limits: { maxStorageBytes: 20_000 } });
      const queue = tidemark.queue<string, string>('jobs', { partitions: 1 });
      const children = ['large', 'late', 'lost'].map((id) => ({
        queue,
        id,
        data: id,
        ...(id !== 'large' && { delay: '1h', optional: true }),
      }));
      await tidemark.addFlow({ queue, id: 'root', data: 'root', children });
      queue.process(async (job) => {
        job.log('started');
        if (job.data !== 'root') return job.data === 'large' ? 'x'.repeat(50_000) : 'small';
        return (await job.children()).map(({ state }) => state).join();
      });
      await queue.wait('large');
      await fixture.pause(1_500);
      expect((await admin.namespaces.describe('shop')).storageBytes).to.be.above(50_000);
      expect(await failureOf(queue.add('more'))).to.include('a limit of 20000');
      expect(await failureOf(tidemark.addFlow({ queue, children: [{ queue }] }))).to.include(
        'a limit of 20000',
      );
      expect(await queue.cancel('lost')).to.equal('cancelled');
      await queue.runNow('late');
      expect(await queue.wait('root', { timeout: '30s' })).to.equal('completed,completed,cancelled');
    }));

  it('stores dead letters and recurring records only up to twice its limit @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { admin, tidemark } = await createShop(fixture);
      const queue = tidemark.queue<string>('jobs', { partitions: 1 });
      await queue.add('x'.repeat(300));
      await admin.namespaces.alter('shop', { limits: { maxStorageBytes: 100 } });
      await fixture.pause(1_500);
      expect(await failureOf(queue.cron('yearly', '0 0 1 1 *', 'x'))).to.include('a limit of 100');
      // The stack counts as storage, and the length of a real one depends on the path of the checkout.
      const error = Object.assign(new UnrecoverableError('bad'), { stack: 'UnrecoverableError: bad' });
      queue.process(() => Promise.reject(error));
      await fixture.pause(5_000);
      expect(await fixture.values('shop.jobs-dead')).to.have.length(0);
      await admin.namespaces.alter('shop', { limits: { maxStorageBytes: 1_000 } });
      await fixture.until(async () => (await fixture.values('shop.jobs-dead')).length === 1);
    }));
});
