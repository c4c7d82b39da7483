// Flows, results and events together with retries, limits, retention and other clients.
import { expect } from 'chai';
import { connect, Producer, UnrecoverableError, type Flow, type JobEvent } from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

async function setUp(fixture: ClientFixture) {
  const app = (name: string) => {
    const process = fixture.process(name);
    const { brokers, clock, random, transport } = process.options;
    return { process, tidemark: connect(brokers, { clock, random, transport, onError: () => undefined }) };
  };
  const { tidemark } = app('application');
  for (const name of ['uploads', 'resize'])
    await fixture.admin.queues.create(name, { partitions: 1, deduplicationWindow: 0, backoff: 500 });
  const [uploads, resize] = [tidemark.queue<string>('uploads'), tidemark.queue<string>('resize')];
  const startParents = () =>
    uploads.process(async (job) =>
      (await job.children<string | undefined>()).map(({ result, state }) => result ?? state).join(),
    );
  const add = (...children: Partial<Flow>[]) =>
    tidemark.addFlow({
      queue: 'uploads',
      id: 'root',
      children: children.map((child) => ({ queue: 'resize', data: 'a', ...child })),
    });
  const result = () => uploads.wait('root', { timeout: '1m' });
  return { fixture, app, tidemark, uploads, resize, startParents, add, result };
}

const scenario = (test: (app: Awaited<ReturnType<typeof setUp>>) => Promise<void>) => () =>
  ClientFixture.run(async (fixture) => test(await setUp(fixture)));

async function typesOf(events: AsyncIterable<JobEvent>): Promise<string[]> {
  const types: string[] = [];
  for await (const { type } of events) types.push(type);
  return types;
}

describe('a parent @extended', () => {
  it(
    'waits for a child that is retried, and for one whose worker has crashed',
    scenario(async ({ fixture, app, resize, add, startParents, result }) => {
      startParents();
      await add({ data: 'a' }, { data: 'b' });
      const crashing = app('crashing');
      let isKilled = false;
      crashing.tidemark.queue('resize').process(() => {
        crashing.process.kill();
        isKilled = true;
        return new Promise(() => undefined);
      });
      await fixture.until(() => isKilled);
      resize.process(({ data, attempt }) => {
        if (attempt === 1) throw new Error('not yet');
        return `${data}${attempt}`;
      });
      expect(await result()).to.equal('a2,b2');
    }),
  );

  it(
    'counts a child once that runs twice',
    scenario(async ({ fixture, uploads, resize, add, startParents, result }) => {
      startParents();
      await add({ id: 'twice' }, { id: 'late', data: 'late', delay: '1h' });
      let runs = 0;
      resize.process(({ data }) => (data === 'late' ? data : `run ${++runs}`));
      await resize.wait('twice');
      await fixture.admin.groups.seek('resize', [{ topic: 'resize', partition: 0, to: 'start' }]);
      await fixture.until(() => runs === 2);
      await fixture.pause(1_000);
      expect((await uploads.find('root'))!.state).to.equal('waiting-children');
      await resize.runNow('late');
      expect(await result()).to.equal('run 1,late');
    }),
  );

  it(
    'shares a queue, a key and the only slot with its children',
    scenario(async ({ fixture, tidemark }) => {
      const queue = tidemark.queue<string>('steps', { maxActive: 1 });
      const order: string[] = [];
      queue.process(
        async ({ data, transaction }) => {
          order.push(data);
          await tidemark.topic('effects').send(data, { transaction });
        },
        { concurrency: 5 },
      );
      const step = (data: string, ...children: Flow[]): Flow => ({ queue, data, key: 'k', children });
      await queue.wait((await tidemark.addFlow(step('d', step('c', step('a'), step('b'))))).id, {
        timeout: '1m',
      });
      expect(order.join()).to.equal('a,b,c,d');
      expect(await fixture.values('effects')).to.have.length(4);
    }),
  );

  it(
    'is dead if a debounced job replaces its child',
    scenario(async ({ resize, add, startParents, result }) => {
      startParents();
      await add({ id: 'child' });
      await resize.add('b', { id: 'child', debounce: '1s' });
      expect(await failureOf(result())).to.contain('was replaced');
    }),
  );

  it(
    'is dead if its running child is cancelled',
    scenario(async ({ fixture, resize, add, startParents, result }) => {
      startParents();
      await add({ id: 'child' });
      resize.process(async ({ id }) => {
        await resize.cancel(id);
        await fixture.pause(100);
        return 'done';
      });
      expect(await failureOf(result())).to.contain('was cancelled');
    }),
  );

  it(
    'is not released by a job that claims the derived ID of its child',
    scenario(async ({ fixture, resize, add, startParents, uploads }) => {
      startParents();
      await add({ delay: '1h' });
      const [child] = await resize.list('delayed');
      resize.process(({ data }) => data);
      const headers = [
        ...child!.record.headers.filter(({ key }) => key === 'tidemark.job.parent'),
        { key: 'tidemark.job.derived.id', value: Buffer.from(child!.id.slice(1, 9) + child!.id) },
      ];
      await new Producer(fixture.main.options).send({ topic: 'resize', value: '"forged"', headers });
      await fixture.pause(3_000);
      expect((await uploads.find('root'))!.state).to.equal('waiting-children');
      expect(await failureOf(resize.wait(child!.id, { timeout: '1s' }))).to.contain('did not end');
    }),
  );

  it(
    'has no children in a bound queue, also after it was resent there',
    scenario(async ({ fixture, tidemark, resize }) => {
      const audit = tidemark.queue('audit', { attempts: 1 });
      await audit.bind('uploads', '#');
      const counts: number[] = [];
      audit.process(async (job) => {
        if (counts.push((await job.children()).length) === 1) throw new Error('not yet');
      });
      resize.process(({ data }) => data);
      await tidemark.addFlow({
        queue: 'uploads',
        routingKey: 'cat',
        children: [{ queue: resize, data: 'a' }],
      });
      await fixture.until(async () => (await audit.resendAll()) === 1);
      await fixture.pause(1_000);
      expect(counts).to.deep.equal([0, 0]);
      const [{ id } = { id: '' }] = await audit.list('completed');
      expect(await fixture.admin.queues.listChildren('audit', id)).to.deep.equal([]);
    }),
  );

  it('is added although a quota holds back its flow for longer than the timeout of a transaction', () =>
    ClientFixture.run(
      async (fixture) => {
        const { resize, add } = await setUp(fixture);
        await fixture.admin.security.alterQuotas({ user: 'ANONYMOUS' }, { producer_byte_rate: 120_000 });
        await fixture.pause(1_000);
        const startedMs = fixture.nowMs;
        // A quota delays the request after a large one, so the flow must need several.
        await add(...Array.from({ length: 10 }, () => ({ data: 'x'.repeat(300_000) })));
        expect(fixture.nowMs - startedMs).to.be.above(10_000);
        await fixture.until(async () => (await resize.counts()).waiting === 10);
      },
      { segmentBytes: 1024 * 1024 },
    ));

  it(
    'survives a request to delete its events',
    scenario(async ({ fixture, resize, add, startParents, result }) => {
      startParents();
      await add({});
      await fixture.pause(500);
      const deleting = fixture.admin.topics.deleteRecords([
        { topic: 'uploads-job-events', partition: 0, beforeOffset: 'end' },
      ]);
      expect(await failureOf(deleting)).to.contain('has unfinished flows');
      await fixture.restartBrokers();
      resize.process(({ data }) => data);
      expect(await result()).to.equal('a');
    }),
  );

  it(
    'gets results of the largest size',
    scenario(async ({ resize, uploads, add, result }) => {
      await add({}, {}, {});
      resize.process(() => 'x'.repeat(1024 * 1024 - 2), { concurrency: 3 });
      uploads.process(async (job) =>
        (await job.children<string>()).map((child) => child.result.length).join(),
      );
      expect(await result()).to.equal('1048574,1048574,1048574');
    }),
  );
});

describe('the events of one job @extended', () => {
  it(
    'follow a delayed job and a parent to their end',
    scenario(async ({ fixture, uploads, resize, add, startParents }) => {
      await add({ id: 'child', delay: '2s' });
      const stop = new AbortController();
      void fixture.pause(30_000).then(() => stop.abort());
      const { signal } = stop;
      const followed = [resize.events({ id: 'child', signal }), uploads.events({ id: 'root', signal })].map(
        typesOf,
      );
      startParents();
      resize.process((job) => job.progress(1));
      expect(await Promise.all(followed)).to.deep.equal([['progress', 'completed'], ['completed']]);
    }),
  );

  it(
    'are not those of an earlier job with the ID of a delayed one',
    scenario(async ({ fixture, resize }) => {
      resize.process(({ data }) => {
        if (data === 'bad') throw new UnrecoverableError('no image');
        return data;
      });
      await resize.add('bad', { id: 'x' });
      await failureOf(resize.wait('x'));
      await resize.add('good', { id: 'x', delay: '2s' });
      const stop = new AbortController();
      void fixture.pause(30_000).then(() => stop.abort());
      expect(
        await Promise.all([typesOf(resize.events({ id: 'x', signal: stop.signal })), resize.wait('x')]),
      ).to.deep.equal([['completed'], 'good']);
    }),
  );

  it(
    'end if the job is deleted without an event',
    scenario(async ({ fixture, resize }) => {
      await resize.add('a', { id: 'x' });
      const stop = new AbortController();
      void fixture.pause(90_000).then(() => stop.abort());
      const events = resize.events({ id: 'x', signal: stop.signal });
      await events.ready;
      const followed = failureOf(typesOf(events));
      await fixture.admin.topics.deleteRecords([{ topic: 'resize', partition: 0, beforeOffset: 'end' }]);
      expect(await followed).to.contain('RESOURCE_NOT_FOUND');
    }),
  );
});

describe('results @extended', () => {
  it(
    'of many partitions are stored if they end at the same time',
    scenario(async ({ fixture, tidemark }) => {
      const queue = tidemark.queue<number, string>('wide');
      await fixture.admin.queues.create('wide', { partitions: 18 });
      const producer = new Producer(fixture.main.options);
      await Promise.all(
        Array.from({ length: 18 }, (_, partition) => producer.send({ topic: 'wide', partition, value: '0' })),
      );
      const running: (() => void)[] = [];
      queue.process(
        async () => {
          await new Promise<void>((resolve) => running.push(resolve));
          return 'x'.repeat(800_000);
        },
        { concurrency: 18 },
      );
      await fixture.until(() => running.length === 18);
      for (const end of running) end();
      await fixture.until(async () => (await queue.counts()).active === 0);
      expect([running.length, await queue.counts()]).to.deep.equal([
        18,
        { waiting: 0, delayed: 0, active: 0, retrying: 0, dead: 0 },
      ]);
    }),
  );

  it(
    'count against consumer_byte_rate',
    scenario(async ({ fixture, resize }) => {
      resize.process(() => 'x'.repeat(20_000));
      const { id } = await resize.add('a');
      const durationMs = async (): Promise<number> => {
        const startedMs = fixture.nowMs;
        for (let at = 0; at < 10; at++) await resize.wait(id);
        return fixture.nowMs - startedMs;
      };
      await resize.wait(id);
      expect(await durationMs()).to.be.below(2_000);
      await fixture.admin.security.alterQuotas({ user: 'ANONYMOUS' }, { consumer_byte_rate: 10_000 });
      await fixture.pause(1_000);
      expect(await durationMs()).to.be.above(5_000);
    }),
  );
});
