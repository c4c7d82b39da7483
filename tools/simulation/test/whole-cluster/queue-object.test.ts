// A queue as an object of the broker: its guarantees do not depend on which client or call is first.
import { expect } from 'chai';
import {
  connect,
  Consumer,
  Producer,
  ShareConsumer,
  stringDeserializer,
  type Tidemark,
} from '@tidemark/client';
import { ClientFixture, failureOf } from '../fixtures/client-fixture.ts';

/** `app` starts another process. */
const scenario =
  (body: (fixture: ClientFixture, app: () => Tidemark) => Promise<void>) => (): Promise<void> =>
    ClientFixture.run((fixture) => {
      let count = 0;
      return body(fixture, () => {
        const { brokers, clock, random, transport } = fixture.process(`app-${count++}`).options;
        return connect(brokers, { clock, random, transport, onError: () => undefined });
      });
    });

const plainWorker = (fixture: ClientFixture) =>
  new ShareConsumer({
    ...fixture.process('plain').options,
    groupId: 'jobs',
    topics: ['jobs'],
    valueDeserializer: stringDeserializer,
  });

const rateOf = async ({ admin }: ClientFixture) =>
  (await admin.queues.describe('jobs')).options.rateLimit?.max;
const limited = (max: number) => ({ rateLimit: { max, per: '1s' } });

describe('a queue whose only worker is a plain share consumer', () => {
  it(
    'delivers waiting jobs and no aborted ones, and keeps a job that has failed for good',
    scenario(async (fixture, app) => {
      const queue = app().queue<number>('jobs', { attempts: 2, backoff: 0 });
      await queue.add(1);
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'shop' } });
      await failureOf(
        producer.transaction(async (transaction) => {
          await transaction.send({ topic: 'jobs', value: '2' });
          throw new Error('roll back');
        }),
      );
      await queue.add(3);
      const seen: (string | null)[] = [];
      void plainWorker(fixture).run((job) => {
        seen.push(job.record.value);
        return job.record.value === '3' ? job.fail() : undefined;
      });
      await fixture.until(async () => (await queue.counts()).dead === 1);
      expect(seen).to.deep.equal(['1', '3', '3']);
    }),
  );
});

describe('calls that look for jobs', () => {
  it(
    'change neither a stream nor the options of a queue',
    scenario(async (fixture, app) => {
      await fixture.admin.topics.create({ name: 'clicks' });
      await app().queue('jobs', limited(5)).add(1);
      for (const name of ['clicks', 'jobs', 'misspelled']) {
        const queue = app().queue(name, limited(100));
        await Promise.all([
          queue.counts(),
          queue.list('dead'),
          queue.find('a'),
          queue.isPaused(),
          queue.bindings(),
          failureOf(queue.events().ready),
          failureOf(queue.wait('a')),
        ]);
      }
      const { entries } = await fixture.admin.configs.describe({ type: 'topic', name: 'clicks' });
      expect(entries.filter(({ source }) => source === 'dynamic-topic')).to.deep.equal([]);
      expect((await fixture.admin.queues.list()).map(({ name }) => name)).to.deep.equal(['jobs']);
      expect(await rateOf(fixture)).to.equal(5);
    }),
  );
});

describe('a stream and its share group', () => {
  it(
    'become a queue by no call that does not ask for that @extended',
    scenario(async (fixture, app) => {
      const tidemark = app();
      await tidemark.topic('clicks').send(1);
      void new ShareConsumer({ ...fixture.main.options, groupId: 'counters', topics: ['clicks'] }).run(
        () => undefined,
      );
      await fixture.pause(2_000);
      for (const name of ['clicks', 'counters']) {
        const queue = tidemark.queue(name);
        queue.process(() => undefined);
        const calls: Promise<unknown>[] = [
          queue.add(1),
          queue.request(1),
          queue.cron('nightly', '0 3 * * *', 1),
          queue.bind('other', '#'),
          queue.pause(),
          queue.setMaxActive(1),
          tidemark.addFlow({ queue }),
          fixture.admin.queues.create(name),
        ];
        for (const failure of await Promise.all(calls.map(failureOf))) expect(failure).to.include('--adopt');
      }
      expect(await failureOf(tidemark.queue('clicks').events().ready)).to.include('not a queue');
      expect(await fixture.admin.queues.list()).to.deep.equal([]);
      expect(await fixture.values('clicks')).to.deep.equal(['1']);
    }),
  );
});

describe('a listener that starts before its queue', () => {
  it(
    'gets the first event, can continue in another process, and ends with its client @extended',
    scenario(async (fixture, app) => {
      const first = async (events: AsyncIterable<unknown>): Promise<unknown> =>
        (await events[Symbol.asyncIterator]().next()).value;
      const [events, closing] = [app().queue('jobs').events(), app()];
      const after = await events.ready;
      const resumed = () => first(app().queue('jobs').events({ after }));
      const [early, closed] = [[first(events), resumed()], failureOf(first(closing.queue('jobs').events()))];
      await fixture.pause(3_000);
      await closing.close();
      expect(await closed).to.include('closed');
      const queue = app().queue('jobs');
      queue.process(() => 'done');
      await queue.request(1);
      for (const event of await Promise.all([...early, resumed()]))
        expect(event).to.include({ result: 'done' });
    }),
  );
});

describe('the options of a queue', () => {
  it(
    'are those of the newest deployment, whatever old processes do @extended',
    scenario(async (fixture, app) => {
      const [busy, idle] = [app(), app()];
      await busy.queue('jobs', limited(100)).add(1);
      await fixture.pause(100);
      await app().queue('jobs', limited(5)).add(1);
      for (const old of [busy, idle]) {
        await old.queue('jobs', limited(100)).add(1);
        await old.queue('jobs', limited(100)).cron('nightly', '0 3 * * *', 1);
      }
      expect(await rateOf(fixture)).to.equal(5);
    }),
  );

  it(
    'keep the change of an operator through a restart, until the code changes @extended',
    scenario(async (fixture, app) => {
      await app().queue('jobs', limited(100)).add(1);
      await fixture.admin.queues.alter('jobs', limited(10));
      await fixture.restartBrokers();
      await app().queue('jobs', limited(100)).add(1);
      expect(await rateOf(fixture)).to.equal(10);
      const tidemark = app();
      for (const max of [20, 30]) {
        await tidemark.queue('jobs', limited(max)).add(1);
        expect(await rateOf(fixture)).to.equal(max);
      }
    }),
  );

  it(
    'are not needed from the controller by a process that starts',
    scenario(async (fixture, app) => {
      await app().queue('jobs', limited(100)).add(1);
      await fixture.pause(500);
      for (const host of fixture.hosts) fixture.isolateBroker(host);
      const startMs = fixture.nowMs;
      await fixture.admin.queues.declare('jobs', limited(100));
      expect(fixture.nowMs - startMs).to.be.below(500);
    }),
  );
});

describe('the parts of a queue', () => {
  it(
    'are not created by a reader that is first @extended',
    scenario(async (fixture, app) => {
      expect(await failureOf(app().queue('alerts').bind('jobs-dead', '#'))).to.include('UNKNOWN_TOPIC');
      const seen: unknown[] = [];
      app()
        .topic('jobs-dead')
        .process('audit', ({ data }) => seen.push(data));
      await fixture.pause(1_000);
      const queue = app().queue('jobs', { attempts: 1 });
      await queue.add(1);
      queue.process(() => Promise.reject(new Error('no')));
      await fixture.until(() => seen.length > 0);
    }),
  );

  it(
    'cannot be deleted alone, or be taken by a consumer group @extended',
    scenario(async (fixture, app) => {
      const queue = app().queue('jobs');
      await queue.add(1);
      await fixture.pause(200);
      const consumer = new Consumer({ ...fixture.main.options, groupId: 'jobs' });
      consumer.subscribe(['jobs']);
      expect(await failureOf(consumer.poll({ timeoutMs: 10_000 }))).to.contain('belongs to a queue');
      const offsets = [{ topic: 'jobs', partition: 0, offset: 0 }];
      expect(await failureOf(fixture.admin.groups.alterOffsets('jobs', offsets))).to.contain(
        'belongs to a queue',
      );
      await new Promise((resolve) => queue.process(resolve));
      expect(await failureOf(fixture.admin.groups.delete('jobs'))).to.contain('tidemark queue delete jobs');
    }),
  );
});

describe('the offsets of a queue', () => {
  it(
    'cannot be deleted, so finished jobs do not run again @extended',
    scenario(async (fixture, app) => {
      const tidemark = app();
      const queue = tidemark.queue('jobs');
      await queue.bind('events', { type: 'fanout' });
      await Promise.all([queue.add(1), tidemark.topic('events').send(2)]);
      let runs = 0;
      const worker = queue.process(() => runs++);
      await fixture.until(() => runs === 2);
      await worker.close();
      for (const topic of ['jobs', 'events']) {
        expect(await failureOf(fixture.admin.groups.deleteShareOffsets('jobs', topic))).to.contain(
          'would run again',
        );
      }
      queue.process(() => runs++);
      await fixture.pause(2_000);
      expect(runs).to.equal(2);
    }),
  );
});

describe('a bound queue', () => {
  it(
    'gives a member that subscribes to the topic only records that a binding has matched @extended',
    scenario(async (fixture, app) => {
      const tidemark = app();
      const [queue, events] = [tidemark.queue('jobs'), tidemark.topic('events')];
      await events.send('before the queue', { routingKey: 'paid' });
      await queue.add('added');
      const seen: (string | null)[] = [];
      const worker = new ShareConsumer({
        ...fixture.main.options,
        groupId: 'jobs',
        topics: ['jobs', 'events'],
        valueDeserializer: stringDeserializer,
      });
      void worker.run(({ record }) => void seen.push(record.value));
      for (const round of [1, 2]) {
        await events.send('not bound', { routingKey: 'paid' });
        await fixture.pause(2_000);
        expect(await queue.counts()).to.include({ waiting: 0 });
        await queue.bind('events', 'paid');
        await events.send('bound', { routingKey: 'paid' });
        await fixture.until(() => seen.length > round);
        await fixture.admin.queues.delete('jobs');
        await fixture.admin.queues.create('jobs');
      }
      expect(seen).to.deep.equal(['"added"', '"bound"', '"bound"']);
    }),
  );

  it(
    'does not answer the requests of another queue @extended',
    scenario(async (fixture, app) => {
      const tidemark = app();
      const [prices, audit] = [tidemark.queue('prices'), tidemark.queue('audit')];
      await fixture.admin.queues.create('prices');
      await audit.bind('prices', { type: 'fanout' });
      let audited = 0;
      prices.process(() => fixture.pause(500).then(() => 3));
      audit.process(() => audited++);
      await fixture.pause(2_000);
      expect([await prices.request('tea'), audited]).to.deep.equal([3, 1]);
    }),
  );

  it(
    'can be drained before its worker has subscribed to the topic @extended',
    scenario(async (fixture, app) => {
      const tidemark = app();
      await tidemark.queue('jobs').pause();
      void plainWorker(fixture).run(() => undefined);
      await fixture.pause(1_000);
      await tidemark.queue('jobs').bind('events', { type: 'fanout' });
      await tidemark.topic('events').send(1);
      await tidemark.queue('jobs').drain();
      expect(await tidemark.queue('jobs').counts()).to.include({ waiting: 0 });
    }),
  );
});

describe('a deleted queue', () => {
  it(
    'leaves no group or binding behind',
    scenario(async (fixture, app) => {
      const queue = app().queue('jobs');
      await queue.bind('events', '#');
      const worker = queue.process(() => undefined);
      await fixture.pause(1_000);
      await worker.close();
      await fixture.admin.queues.delete('jobs');
      const { groups, queues } = fixture.admin;
      const left = [(await groups.list()).groups, await groups.listBindings(), await queues.list()];
      expect(left.flat()).to.deep.equal([]);
      expect(await failureOf(queues.delete('jobs'))).to.contain('RESOURCE_NOT_FOUND');
    }),
  );

  it('leaves no group or binding behind after its last worker has stopped @extended', () =>
    ClientFixture.run(
      async (fixture) => {
        const { brokers, clock, random, transport } = fixture.main.options;
        const tidemark = connect(brokers, { clock, random, transport });
        await tidemark.queue('jobs').bind('events', '#');
        await tidemark.close();
        const worker = new ShareConsumer({
          ...fixture.main.options,
          groupId: 'jobs',
          topics: ['jobs', 'events'],
        });
        const running = worker.run(() => undefined);
        await fixture.pause(2_000);
        const { groups, queues } = fixture.admin;
        await queues.delete('jobs');
        const left = async () => [(await groups.list()).groups.length, (await groups.listBindings()).length];
        await fixture.pause(250_000);
        expect(await left()).to.deep.equal([1, 1]);
        await Promise.all([worker.close(), running]);
        await fixture.pause(750_000);
        expect(await left()).to.deep.equal([0, 0]);
      },
      { maxEvents: 3_000_000 },
    ));

  it(
    'gives members that keep running no records of a topic that was bound @extended',
    scenario(async (fixture, app) => {
      const tidemark = app();
      await tidemark.queue('jobs').bind('events', 'paid');
      const seen: unknown[] = [];
      const worker = new ShareConsumer({ ...fixture.main.options, groupId: 'jobs', topics: ['events'] });
      void worker.run(({ record }) => void seen.push(record.routingKey));
      await tidemark.topic('events').send(1, { routingKey: 'paid' });
      await fixture.until(() => seen.length > 0);
      await fixture.admin.queues.delete('jobs');
      for (const routingKey of ['paid', 'other']) await tidemark.topic('events').send(1, { routingKey });
      await fixture.pause(2_000);
      expect(seen).to.deep.equal(['paid']);
    }),
  );

  it(
    'does not take over a plain topic that has replaced it @extended',
    scenario(async (fixture, app) => {
      const queue = app().queue('jobs');
      queue.process(() => undefined);
      const adder = app().queue('jobs');
      await adder.add(0);
      await fixture.pause(1_000);
      await fixture.admin.queues.delete('jobs');
      await fixture.admin.topics.create({ name: 'jobs' });
      await fixture.pause(2_000);
      for (const data of [1, 2]) expect(await failureOf(adder.add(data))).to.include('--adopt');
      expect(await fixture.admin.queues.list()).to.deep.equal([]);
      await fixture.admin.queues.create('jobs', {}, { adopt: true });
      await adder.add(3);
    }),
  );
});

describe('a cron job with a key', () => {
  it(
    'does not overlap itself or other jobs of the key, and is replaced and removed by its name @extended',
    scenario(async (fixture, app) => {
      const queue = app().queue<string>('jobs', { partitions: 4 });
      const everySecond = '* * * * * *';
      for (const key of [undefined, 'a', 'b', 'sync'])
        await queue.cron('sync', everySecond, key ?? '', { key });
      const partitions = [0, 1, 2, 3].map((partition) => ({ topic: 'jobs', partition }));
      expect(await fixture.admin.schedules.listRecurring(partitions)).to.have.length(1);
      await queue.drain();
      await queue.add('added', { key: 'sync' });
      let [running, most, runs] = [0, 0, 0];
      const run = async (): Promise<void> => {
        most = Math.max(most, ++running);
        await fixture.pause(1_500);
        [running, runs] = [running - 1, runs + 1];
      };
      queue.process(run, { concurrency: 4 });
      await fixture.until(() => runs >= 3);
      expect([most, await queue.removeCron('sync'), await queue.removeCron('sync')]).to.deep.equal([
        1,
        true,
        false,
      ]);
    }),
  );
});

describe('the declaration of a new queue @extended', () => {
  it('returns when its broker has opened the logs of all three topics', () =>
    ClientFixture.run(async (fixture) => {
      const unopened: string[] = [];
      fixture.network.observers.push({
        arrived:
          ({ node }, path, request) =>
          () => {
            if (!path.endsWith('/EnsureQueue')) return;
            const { queue } = request as { readonly queue: string };
            const open = node.broker!.replicas.partitions.map(({ topic }): string => topic);
            const topics = [queue, `${queue}-dead`, `${queue}-job-events`];
            unopened.push(...topics.filter((topic) => !open.includes(topic)));
          },
      });
      for (let at = 0; at < 10; at++) await fixture.admin.queues.declare(`mails-${at}`, { partitions: 1 });
      expect(unopened).to.deep.equal([]);
    }));
});
