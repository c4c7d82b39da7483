// The topic setting `access.mode` with producers, workers, and the records that brokers write.
import { expect } from 'chai';
import { connect, Producer, UnrecoverableError, type Tidemark } from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const scenario =
  (body: (fixture: ClientFixture, tidemark: Tidemark, errors: string[]) => Promise<void>) =>
  (): Promise<void> =>
    ClientFixture.run(async (fixture) => {
      const { brokers, clock, random, transport } = fixture.process('application').options;
      const errors: string[] = [];
      const onError = (error: unknown): void => void errors.push(String(error));
      await fixture.admin.topics.create({ name: 'orders', partitions: 1 });
      return body(fixture, connect(brokers, { clock, random, transport, onError }), errors);
    });

const setMode = (fixture: ClientFixture, topic: string, mode: string | null): Promise<void> =>
  fixture.configureTopic(topic, { 'access.mode': mode });

describe('a read-only topic @extended', () => {
  it(
    'rejects records, but lets an open transaction commit',
    scenario(async (fixture) => {
      const producer = new Producer(fixture.main.options);
      const transactional = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'open' } });
      await transactional.transaction(async (transaction) => {
        await transaction.send({ topic: 'orders', value: 'a' });
        await setMode(fixture, 'orders', ' read-only ');
      });
      expect(await failureOf(producer.send({ topic: 'orders', value: 'b' }))).to.match(
        /POLICY_VIOLATION.*access.mode=read-only/,
      );
      await fixture.until(async () => (await fixture.values('orders')).length > 0);
      await setMode(fixture, 'orders', null);
      await producer.send({ topic: 'orders', value: 'c' });
      expect(await fixture.values('orders')).to.deep.equal(['a', 'c']);
    }),
  );

  it(
    'gets its scheduled records and dead letters afterwards, also after a restart @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<number>('jobs');
      await queue.add(1);
      await tidemark.topic('orders').send(2, { delay: '1s' });
      for (const topic of ['orders', 'jobs-dead']) await setMode(fixture, topic, 'read-only');
      queue.process(() => Promise.reject(new UnrecoverableError('no address')));
      await fixture.pause(3_000);
      await fixture.restartBrokers();
      await fixture.pause(5_000);
      const stored = async () => [
        ...(await fixture.values('jobs-dead')),
        ...(await fixture.values('orders')),
      ];
      expect(await stored()).to.deep.equal([]);
      for (const topic of ['orders', 'jobs-dead']) await setMode(fixture, topic, null);
      await fixture.until(async () => (await stored()).length >= 2);
      expect(await stored()).to.deep.equal(['1', '2']);
    }),
  );

  it(
    'delays a processor that writes to it, without dead letters @extended',
    scenario(async (fixture, tidemark, errors) => {
      const [carts, orders] = [tidemark.topic('carts'), tidemark.topic('orders')];
      await setMode(fixture, 'orders', 'read-only');
      await carts.send(1);
      carts.process('checkout', ({ data, transaction }) => orders.send(data, { transaction }), {
        attempts: 1,
      });
      await fixture.until(() => errors.length > 2);
      await setMode(fixture, 'orders', null);
      await fixture.until(async () => (await fixture.values('orders')).length > 0);
    }),
  );
});

describe('a write-only topic @extended', () => {
  it(
    'stops running workers, which continue afterwards without a lost attempt @extended',
    scenario(async (fixture, tidemark, errors) => {
      const queue = tidemark.queue<number>('jobs');
      const seen: string[] = [];
      await queue.add(1);
      queue.process(({ data, attempt }) => seen.push(`job ${data}/${attempt}`));
      tidemark.topic<number>('jobs').process('audit', ({ data }) => seen.push(`event ${data}`));
      await fixture.until(() => seen.length === 2);
      await setMode(fixture, 'jobs', 'Write-Only');
      await queue.add(2, { id: 'second' });
      await queue.add(3, { delay: '1h' });
      await fixture.pause(3_000);
      expect(seen).to.have.length(2);
      expect(errors[0]).to.include('access.mode=write-only');
      for (const state of ['waiting', 'delayed'] as const)
        expect(await failureOf(queue.list(state))).to.include('access.mode=write-only');
      expect(await queue.counts()).to.include({ waiting: 1, delayed: 1 });
      await setMode(fixture, 'jobs', 'read-write');
      await fixture.until(() => seen.length === 4);
      expect(seen.slice(2)).to.have.members(['job 2/1', 'event 2']);
      expect(await failureOf(setMode(fixture, '__schedules', 'read-only'))).to.include('internal topic');
    }),
  );
});
