// Queues, topics and transactions of `connect()`, without any setup by the test.
import { connect, HandlerError, Producer, UnrecoverableError, type Tidemark } from '@tidemark/client';
import { expect } from 'chai';
import type { ClientProcess } from '../../src/clients/client-process.ts';
import { ClientScene, failureOf } from './client-scene.ts';

function connected(
  { options: { brokers, clock, random, transport } }: ClientProcess,
  errors: string[] = [],
): Tidemark {
  return connect(brokers, { clock, random, transport, onError: (error) => errors.push(String(error)) });
}

const story =
  (body: (scene: ClientScene, tidemark: Tidemark, errors: string[]) => Promise<void>) => (): Promise<void> =>
    ClientScene.run(async (scene) => {
      const errors: string[] = [];
      const tidemark = connected(scene.process('application'), errors);
      await body(scene, tidemark, errors);
      await tidemark.close();
    });

/** The value and a header of each dead letter. */
async function deadLetters(scene: ClientScene, topic: string, header: string): Promise<readonly string[]> {
  return (await scene.records(topic)).map(
    (record) => `${record.value} ${Buffer.from(record.header(`__dlq.errors.${header}`)!).toString()}`,
  );
}

describe('a queue', () => {
  it(
    'runs jobs that were added before the first worker, by priority, and delayed ones later',
    story(async (scene, tidemark, errors) => {
      const queue = tidemark.queue<{ name: string }>('jobs');
      await queue.add({ name: 'later' }, { delay: '5s' });
      await Promise.all([queue.add({ name: 'usual' }), queue.add({ name: 'urgent' }, { priority: 9 })]);
      const done: string[] = [];
      queue.process(({ data }) => done.push(data.name));
      await scene.pause(3_000);
      expect(done).to.deep.equal(['urgent', 'usual']);
      await scene.until(() => done.includes('later'));
      expect(errors).to.deep.equal([]);
    }),
  );

  it(
    'backs off, keeps the order of a key, and keeps failed jobs as dead letters',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { attempts: 3, backoff: '1s' });
      await queue.add('bad', { key: 'ann' });
      await queue.add('behind', { key: 'ann' });
      await queue.add('hopeless');
      await new Producer(scene.main.options).send({ topic: 'jobs', value: '{' });
      const starts: number[] = [];
      const done: string[] = [];
      queue.process(
        ({ data, attempt }) => {
          if (data === 'hopeless') throw new UnrecoverableError('no address');
          if (data !== 'bad') return done.push(`${data} after ${starts.length}`);
          starts.push(scene.nowMs);
          throw new Error(`attempt ${attempt}`);
        },
        { concurrency: 4 },
      );
      await scene.until(() => done.length > 0);
      expect(done).to.deep.equal(['behind after 3']);
      expect(starts.map((ms) => Math.round((ms - starts[0]!) / 1_000))).to.deep.equal([0, 1, 3]);
      expect(await deadLetters(scene, 'jobs-dead', 'delivery.count')).to.have.members([
        '"hopeless" 1',
        '{ 1',
        '"bad" 3',
      ]);
    }),
  );

  it(
    'does not replace the options of another process or an operator with its defaults',
    story(async (scene, tidemark) => {
      await scene.configureGroup('jobs', { 'share.order': 'none', 'share.retry.backoff.ms': '5' });
      await tidemark.queue('jobs', { attempts: 7, backoff: ['1s', '1m'], deadLetterTopic: 'failed' }).add(1);
      let isDone = false;
      tidemark.queue('jobs').process(() => (isDone = true));
      await scene.until(() => isDone);
      const [described] = await scene.admin.describeConfigs([{ type: 'group', name: 'jobs' }]);
      expect(Object.fromEntries(described!.entries.map(({ name, value }) => [name, value]))).to.include({
        'share.order': 'none',
        'share.delivery.count.limit': '7',
        'share.retry.delays': '1000ms,60000ms',
        'errors.deadletterqueue.topic.name': 'failed',
      });
    }),
  );

  it(
    'spreads a batch of jobs evenly over its workers',
    story(async (scene, tidemark) => {
      const counts = [0, 0, 0];
      for (const at of counts.keys()) {
        connected(scene.process(`worker-${at}`))
          .queue('jobs')
          .process(async () => {
            await scene.pause(500);
            counts[at]!++;
          });
      }
      await scene.pause(2_000);
      const queue = tidemark.queue('jobs');
      await Promise.all(Array.from({ length: 12 }, (_, at) => queue.add(at)));
      await scene.until(() => counts.reduce((sum, count) => sum + count) === 12);
      expect(counts).to.deep.equal([4, 4, 4]);
    }),
  );

  it(
    'gets the jobs of committed transactions only',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue('jobs');
      const done: unknown[] = [];
      queue.process(({ data }) => done.push(data));
      const thrown = tidemark.transaction(async (transaction) => {
        await queue.add('thrown', { transaction });
        throw new Error('no stock');
      });
      expect(await failureOf(thrown)).to.contain('no stock');
      const invalid = tidemark.transaction((transaction) => {
        void queue.add('next to an invalid job', { transaction });
        void queue.add(1n, { transaction });
      });
      expect(await failureOf(invalid)).to.contain('cannot be serialized');
      const producer = new Producer({ ...scene.main.options, config: { 'transactional.id': 'other' } });
      await queue.add('plain');
      await producer.beginTransaction();
      await producer.send({ topic: 'jobs', value: '"aborted"' });
      await producer.abortTransaction();
      const ended = await tidemark.transaction((transaction) => {
        void queue.add('committed', { transaction });
        return transaction;
      });
      expect(await failureOf(queue.add('late', { transaction: ended }))).to.contain(
        'the transaction has ended',
      );
      await scene.until(() => done.includes('committed'));
      expect(done).to.deep.equal(['plain', 'committed']);
    }),
  );

  it(
    'adds jobs at regular times until the schedule is removed',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      const done: string[] = [];
      queue.process(({ data }) => done.push(data));
      await queue.cron('often', '*/2 * * * * *', 'tick');
      await scene.until(() => done.length === 2);
      expect([await queue.removeCron('often'), await queue.removeCron('often')]).to.deep.equal([true, false]);
      await scene.pause(3_000);
      expect(done).to.deep.equal(['tick', 'tick']);
    }),
  );

  it(
    'returns the result or the error of a request, and does not start one that has timed out',
    story(async (_scene, tidemark) => {
      const queue = tidemark.queue<number, { half: number } | undefined>('jobs', { backoff: 0 });
      expect(await failureOf(queue.request(8, { timeout: '1s' }))).to.contain('REQUEST_TIMED_OUT');
      const seen: number[] = [];
      queue.process(({ data }) => {
        seen.push(data);
        if (data % 2 === 1) throw new RangeError(`${data} is odd`);
        return data === 0 ? undefined : { half: data / 2 };
      });
      const error = await queue.request(3).catch((thrown: unknown) => thrown);
      expect(error)
        .to.be.instanceOf(HandlerError)
        .and.include({ message: '3 is odd', errorName: 'RangeError' });
      expect([await queue.request(4), await queue.request(0)]).to.deep.equal([{ half: 2 }, undefined]);
      expect(seen).to.deep.equal([3, 4, 0]);
    }),
  );

  it(
    'lets a running handler finish and add a job when it is closed',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await queue.add('first');
      let hasStarted = false;
      queue.process(async () => {
        hasStarted = true;
        await scene.pause(2_000);
        await queue.add('second');
      });
      await scene.until(() => hasStarted);
      await tidemark.close();
      expect(await failureOf(queue.add('third'))).to.contain('the client is closed');
      const done: string[] = [];
      connected(scene.process('next'))
        .queue<string>('jobs')
        .process(({ data, attempt }) => done.push(`${data} ${attempt}`));
      await scene.pause(2_000);
      expect(done).to.deep.equal(['second 1']);
    }),
  );

  it(
    'has a worker that waits for a broker',
    story(async (scene, tidemark, errors) => {
      await connected(scene.main).queue('jobs').add(1);
      scene.isolate('application');
      let isDone = false;
      tidemark.queue('jobs').process(() => (isDone = true));
      await scene.until(() => errors.length > 0);
      scene.network.heal();
      await scene.until(() => isDone);
    }),
  );

  it(
    'is not created by calls that only look for jobs',
    story(async (scene, tidemark) => {
      const queue = tidemark.queue('jobs');
      expect(await queue.counts()).to.include({ waiting: 0, dead: 0 });
      const results = [
        queue.list('dead'),
        queue.find('a'),
        queue.cancel('a'),
        queue.resendAll(),
        queue.removeCron('a'),
      ];
      expect(await Promise.all(results)).to.deep.equal([[], undefined, 'not-found', 0, false]);
      expect(await failureOf(queue.list('failed' as never))).to.contain('use one of');
      await connected(scene.main).queue('jobs', { partitions: 3 }).add(1, { id: 'a' });
      expect(await queue.find('a')).to.include({ data: 1 });
      expect((await scene.admin.describeTopic('jobs')).partitions).to.have.length(3);
      const job = await new Promise((resolve) => queue.process(resolve));
      expect(Object.keys(job as object)).to.include('id');
    }),
  );

  it(
    "names the next step for calls in BullMQ's style",
    story(async (_scene, tidemark) => {
      const queue = tidemark.queue('jobs');
      const add = queue.add.bind(queue) as (...args: unknown[]) => Promise<unknown>;
      expect(await failureOf(add('send', { id: 'user-1' }, { delay: 5 }))).to.contain('jobs have no names');
      expect(await failureOf(add('send', { to: 'ann' }))).to.contain('jobs have no names');
      expect(await failureOf(queue.cron('a', { pattern: '* * * * *' } as never, 1))).to.contain('call cron(');
      expect(() => queue.process('send' as never, (() => 1) as never)).to.throw('call process(handler');
      expect(() => connect({ host: 'localhost' } as never)).to.throw("connect('localhost:9290')");
    }),
  );

  it(
    'rejects options that would have no effect',
    story(async (_scene, tidemark) => {
      const queue = tidemark.queue('jobs');
      expect(() => tidemark.queue('jobs', { limiter: 5 } as never)).to.throw('use rateLimit');
      expect(() => tidemark.queue('jobs', { rateLimit: 5 } as never)).to.throw("{ max: 100, per: '1s' }");
      expect(() => tidemark.queue('jobs', { rateLimit: { max: 1, per: 0 } })).to.throw('from 1ms to 7d');
      expect(() => tidemark.queue('jobs', { backoff: '10 seconds' })).to.throw("such as '10s'");
      expect(() => tidemark.queue('jobs', { attempts: 0 })).to.throw('from 1 to 100');
      expect(() => tidemark.queue('a:b')).to.throw('the name of the queue');
      expect(() => queue.process(() => 1, { concurency: 2 } as never)).to.throw('did you mean concurrency?');
      expect(await failureOf(queue.add(1, { jobId: 'a' } as never))).to.contain('use id');
      expect(await failureOf(queue.add(1, { priority: 10 }))).to.contain('from 0 to 9');
      expect(() => connect('host:1', { config: { linger: 5 } as never })).to.throw('INVALID_CONFIG');
    }),
  );
});

describe('the processor of a topic', () => {
  it(
    'drops the writes of failed attempts, and continues behind dead letters',
    story(async (scene, tidemark) => {
      const [orders, invoices] = [tidemark.topic<string>('orders'), tidemark.topic<string>('invoices')];
      await scene.admin.createTopic({ name: 'invoices', configs: { 'max.message.bytes': '400' } });
      for (const order of ['a', 'flaky', 'bad', 'b', 'large', 'c']) await orders.send(order);
      await new Producer(scene.main.options).send({ topic: 'orders', value: '{' });
      await orders.send('last');
      const starts: number[] = [];
      orders.process(
        'billing',
        async ({ data, attempt, transaction }) => {
          await invoices.send(data === 'large' ? 'x'.repeat(500) : data, { transaction });
          if (data === 'bad') starts.push(scene.nowMs);
          if (data === 'bad' || (data === 'flaky' && attempt === 1)) throw new Error('no luck');
        },
        { attempts: 3, backoff: '1s' },
      );
      await scene.until(async () => (await scene.values('invoices')).includes('"last"'));
      expect((await scene.values('invoices')).join()).to.equal('"a","flaky","b","c","last"');
      expect(await deadLetters(scene, 'billing-dead', 'reason')).to.deep.equal([
        '"bad" deliveries exhausted',
        '"large" rejected',
        '{ rejected',
      ]);
      expect(starts.slice(0, 3).map((ms) => Math.round((ms - starts[0]!) / 1_000))).to.deep.equal([0, 1, 3]);
    }),
  );

  it(
    'continues with other partitions while a record waits',
    story(async (scene, tidemark) => {
      await scene.admin.createTopic({ name: 'orders', partitions: 2 });
      const producer = new Producer(scene.main.options);
      for (const value of ['0', '1']) await producer.send({ topic: 'orders', partition: 0, value });
      const seen: number[] = [];
      tidemark.topic<number>('orders').process(
        'billing',
        ({ data }) => {
          seen.push(data);
          if (data === 0) throw new Error('no luck');
        },
        { backoff: '1h' },
      );
      await scene.until(() => seen.length > 0);
      await producer.send({ topic: 'orders', partition: 1, value: '2' });
      await scene.pause(2_000);
      expect(seen).to.deep.equal([0, 2]);
    }),
  );

  it(
    'writes each result once while workers are killed, cut off and closed',
    story(async (scene, tidemark) => {
      const orders = tidemark.topic<number>('orders', { partitions: 3 });
      const all = Array.from({ length: 120 }, (_, at) => at);
      for (const at of all) await orders.send(at, { key: `${at}` });
      await scene.admin.createTopic({ name: 'invoices' });
      let handled = 0;
      for (const [at, how] of ['kill', 'cut', 'close', 'kill', 'cut', 'stay'].entries()) {
        const process = scene.process(`worker-${at}`);
        const client = connected(process);
        const invoices = client.topic<number>('invoices');
        const goal = handled + 15;
        client.topic<number>('orders').process('billing', async ({ data, transaction }) => {
          await process.pause(100);
          await invoices.send(data, { transaction });
          handled++;
        });
        if (how === 'stay') break;
        await scene.until(() => handled >= goal);
        if (how === 'kill') process.kill();
        else if (how === 'close') await client.close();
        else {
          scene.isolate(process.name);
          void scene.pause(5_000).then(() => scene.network.heal());
        }
      }
      await scene.until(async () => (await scene.values('invoices')).length >= all.length);
      await scene.pause(6_000);
      expect((await scene.values('invoices')).map(Number).sort((one, other) => one - other)).to.deep.equal(
        all,
      );
      expect(handled).to.be.above(all.length);
    }),
  );
});
