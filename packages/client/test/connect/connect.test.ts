// Queues, topics and transactions of `connect()`, without any setup by the test.
import { expect } from 'chai';
import { connect, HandlerError, Producer, UnrecoverableError, type Tidemark } from '@tidemark/client';
import { ClientFixture, failureOf, type ClientProcess } from '@tidemark/simulation/fixtures';

function connected(
  { options: { brokers, clock, random, transport } }: ClientProcess,
  errors: string[] = [],
): Tidemark {
  return connect(brokers, { clock, random, transport, onError: (error) => errors.push(String(error)) });
}

const scenario =
  (body: (fixture: ClientFixture, tidemark: Tidemark, errors: string[]) => Promise<void>) =>
  (): Promise<void> =>
    ClientFixture.run(async (fixture) => {
      const errors: string[] = [];
      const tidemark = connected(fixture.process('application'), errors);
      await body(fixture, tidemark, errors);
      await tidemark.close();
    });

/** The value and a header of each dead letter. */
async function deadLetters(
  fixture: ClientFixture,
  topic: string,
  header: string,
): Promise<readonly string[]> {
  return (await fixture.records(topic)).map(
    (record) => `${record.value} ${Buffer.from(record.header(`__dlq.errors.${header}`)!).toString()}`,
  );
}

describe('a queue', () => {
  it(
    'runs jobs that were added before the first worker, by priority, and delayed ones later @extended',
    scenario(async (fixture, tidemark, errors) => {
      const queue = tidemark.queue<{ name: string }>('jobs');
      await queue.add({ name: 'later' }, { delay: '5s' });
      await Promise.all([queue.add({ name: 'usual' }), queue.add({ name: 'urgent' }, { priority: 9 })]);
      const done: string[] = [];
      queue.process(({ data }) => done.push(data.name));
      await fixture.pause(3_000);
      expect(done).to.deep.equal(['urgent', 'usual']);
      await fixture.until(() => done.includes('later'));
      expect(errors).to.deep.equal([]);
    }),
  );

  it(
    'backs off, keeps the order of a key, and keeps failed jobs as dead letters @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { attempts: 3, backoff: '1s' });
      await queue.add('bad', { key: 'ann' });
      await queue.add('behind', { key: 'ann' });
      await queue.add('hopeless');
      await new Producer(fixture.main.options).send({ topic: 'jobs', value: '{' });
      const starts: number[] = [];
      const done: string[] = [];
      queue.process(
        ({ data, attempt }) => {
          if (data === 'hopeless') throw new UnrecoverableError('no address');
          if (data !== 'bad') return done.push(`${data} after ${starts.length}`);
          starts.push(fixture.nowMs);
          throw new Error(`attempt ${attempt}`);
        },
        { concurrency: 4 },
      );
      await fixture.until(() => done.length > 0);
      expect(done).to.deep.equal(['behind after 3']);
      expect(starts.map((ms) => Math.round((ms - starts[0]!) / 1_000))).to.deep.equal([0, 1, 3]);
      expect(await deadLetters(fixture, 'jobs-dead', 'delivery.count')).to.have.members([
        '"hopeless" 1',
        '{ 1',
        '"bad" 3',
      ]);
    }),
  );

  it(
    'does not replace the options of another process or an operator with its defaults',
    scenario(async (fixture, tidemark) => {
      await fixture.configureGroup('jobs', { 'share.order': 'none', 'share.retry.backoff.ms': '5' });
      await tidemark.queue('jobs', { attempts: 7, backoff: ['1s', '1m'] }).add(1);
      let isDone = false;
      tidemark.queue('jobs').process(() => (isDone = true));
      await fixture.until(() => isDone);
      const [described] = await fixture.admin.configs.describeMany([{ type: 'group', name: 'jobs' }]);
      expect(Object.fromEntries(described!.entries.map(({ name, value }) => [name, value]))).to.include({
        'share.order': 'none',
        'share.delivery.count.limit': '7',
        'share.retry.delays': '1000ms,60000ms',
      });
    }),
  );

  it(
    'spreads a batch of jobs evenly over its workers @extended',
    scenario(async (fixture, tidemark) => {
      const counts = [0, 0, 0];
      for (const at of counts.keys()) {
        connected(fixture.process(`worker-${at}`))
          .queue('jobs')
          .process(async () => {
            await fixture.pause(500);
            counts[at]!++;
          });
      }
      await fixture.pause(2_000);
      const queue = tidemark.queue('jobs');
      await Promise.all(Array.from({ length: 12 }, (_, at) => queue.add(at)));
      await fixture.until(() => counts.reduce((sum, count) => sum + count) === 12);
      expect(counts).to.deep.equal([4, 4, 4]);
    }),
  );

  it(
    'gets the jobs of committed transactions only',
    scenario(async (fixture, tidemark) => {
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
        void queue.add(NaN, { transaction });
      });
      expect(await failureOf(invalid)).to.contain('cannot be serialized');
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'other' } });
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
      await fixture.until(() => done.includes('committed'));
      expect(done).to.deep.equal(['plain', 'committed']);
    }),
  );

  it(
    'adds jobs at regular times until the schedule is removed @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      const done: string[] = [];
      queue.process(({ data }) => done.push(data));
      await queue.cron('often', '*/2 * * * * *', 'tick');
      await fixture.until(() => done.length === 2);
      expect([await queue.removeCron('often'), await queue.removeCron('often')]).to.deep.equal([true, false]);
      await fixture.pause(3_000);
      expect(done).to.deep.equal(['tick', 'tick']);
    }),
  );

  it(
    'returns the result or the error of a request, and does not start one that has timed out @extended',
    scenario(async (_fixture, tidemark) => {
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
    'lets a running handler finish and add a job when it is closed @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await queue.add('first');
      let hasStarted = false;
      queue.process(async () => {
        hasStarted = true;
        await fixture.pause(2_000);
        await queue.add('second');
      });
      await fixture.until(() => hasStarted);
      await tidemark.close();
      expect(await failureOf(queue.add('third'))).to.contain('the client is closed');
      const done: string[] = [];
      connected(fixture.process('next'))
        .queue<string>('jobs')
        .process(({ data, attempt }) => done.push(`${data} ${attempt}`));
      await fixture.pause(2_000);
      expect(done).to.deep.equal(['second 1']);
    }),
  );

  it(
    'has a worker that waits for a broker @extended',
    scenario(async (fixture, tidemark, errors) => {
      await connected(fixture.main).queue('jobs').add(1);
      fixture.isolate('application');
      let isDone = false;
      tidemark.queue('jobs').process(() => (isDone = true));
      await fixture.until(() => errors.length > 0);
      fixture.network.heal();
      await fixture.until(() => isDone);
    }),
  );

  it(
    'is not created by calls that only look for jobs @extended',
    scenario(async (fixture, tidemark) => {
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
      await connected(fixture.main).queue('jobs', { partitions: 3 }).add(1, { id: 'a' });
      expect(await queue.find('a')).to.include({ data: 1 });
      expect((await fixture.admin.topics.describe('jobs')).partitions).to.have.length(3);
      const job = await new Promise((resolve) => queue.process(resolve));
      expect(Object.keys(job as object)).to.include('id');
    }),
  );

  it(
    "names the next step for calls in BullMQ's style",
    scenario(async (_fixture, tidemark) => {
      const queue = tidemark.queue('jobs');
      const add = queue.add.bind(queue) as (...args: unknown[]) => Promise<unknown>;
      expect(await failureOf(add('send', { id: 'user-1' }, { delay: 5 }))).to.contain(
        'call add(data, { name })',
      );
      expect(await failureOf(add('send', { to: 'ann' }))).to.contain('call add(data, { name })');
      const backoff = { type: 'fixed', delay: 1000 };
      expect(await failureOf(add(1, { backoff }))).to.contain("fixed delays, such as ['10s']");
      expect(await failureOf(queue.cron('a', { pattern: '* * * * *' } as never, 1))).to.contain('call cron(');
      expect(() => queue.process('send' as never, (() => 1) as never)).to.throw('call process(handler');
      expect(() => connect({ host: 'localhost' } as never)).to.throw("connect('localhost:9290')");
    }),
  );

  it(
    'rejects options that would have no effect',
    scenario(async (_fixture, tidemark) => {
      const queue = tidemark.queue('jobs');
      expect(() => tidemark.queue('jobs', { limiter: 5 } as never)).to.throw('use rateLimit');
      expect(() => tidemark.queue('jobs', { rateLimit: 5 } as never)).to.throw("{ max: 100, per: '1s' }");
      expect(() => tidemark.queue('jobs', { rateLimit: { max: 1, per: 0 } })).to.throw('from 1ms to 7d');
      expect(() => tidemark.queue('jobs', { backoff: '10 seconds' })).to.throw("such as '10s'");
      expect(() => tidemark.queue('jobs', { attempts: 0 })).to.throw('from 1 to 100');
      expect(() => tidemark.queue('a:b')).to.throw('the queue name');
      expect(() => queue.process(() => 1, { concurency: 2 } as never)).to.throw('did you mean concurrency?');
      expect(await failureOf(queue.add(1, { jobId: 'a' } as never))).to.contain('use id');
      expect(await failureOf(queue.add(1, { priority: 10 }))).to.contain('from 0 to 9');
      expect(() => connect('host:1', { config: { linger: 5 } as never })).to.throw('INVALID_CONFIG');
      expect(() => connect('host:1', { config: { acks: 1 } as never })).to.throw('topic(name, { acks })');
    }),
  );
});

describe('the processor of a topic', () => {
  it(
    'drops the writes of failed attempts, and continues behind dead letters @extended',
    scenario(async (fixture, tidemark) => {
      const [orders, invoices] = [tidemark.topic<string>('orders'), tidemark.topic<string>('invoices')];
      await fixture.admin.topics.create({ name: 'invoices', configs: { 'max.message.bytes': '400' } });
      for (const order of ['a', 'flaky', 'bad', 'b', 'large', 'c']) await orders.send(order);
      await new Producer(fixture.main.options).send({ topic: 'orders', value: '{' });
      await orders.send('last');
      const starts: number[] = [];
      orders.process(
        'billing',
        async ({ data, attempt, transaction }) => {
          await invoices.send(data === 'large' ? 'x'.repeat(500) : data, { transaction });
          if (data === 'bad') starts.push(fixture.nowMs);
          if (data === 'bad' || (data === 'flaky' && attempt === 1)) throw new Error('no luck');
        },
        { attempts: 3, backoff: '1s' },
      );
      await fixture.until(async () => (await fixture.values('invoices')).includes('"last"'));
      expect((await fixture.values('invoices')).join()).to.equal('"a","flaky","b","c","last"');
      expect(await deadLetters(fixture, 'billing-dead', 'reason')).to.deep.equal([
        '"bad" deliveries exhausted',
        '"large" rejected',
        '{ rejected',
      ]);
      expect(starts.slice(0, 3).map((ms) => Math.round((ms - starts[0]!) / 1_000))).to.deep.equal([0, 1, 3]);
    }),
  );

  it(
    'continues with other partitions while a record waits @extended',
    scenario(async (fixture, tidemark) => {
      await fixture.admin.topics.create({ name: 'orders', partitions: 2 });
      const producer = new Producer(fixture.main.options);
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
      await fixture.until(() => seen.length > 0);
      await producer.send({ topic: 'orders', partition: 1, value: '2' });
      await fixture.pause(2_000);
      expect(seen).to.deep.equal([0, 2]);
    }),
  );

  it(
    'writes each result once while workers are killed, cut off and closed @extended',
    scenario(async (fixture, tidemark) => {
      const orders = tidemark.topic<number>('orders', { partitions: 3 });
      const all = Array.from({ length: 120 }, (_, at) => at);
      for (const at of all) await orders.send(at, { key: `${at}` });
      await fixture.admin.topics.create({ name: 'invoices' });
      let handled = 0;
      for (const [at, how] of ['kill', 'cut', 'close', 'kill', 'cut', 'stay'].entries()) {
        const process = fixture.process(`worker-${at}`);
        const client = connected(process);
        const invoices = client.topic<number>('invoices');
        const goal = handled + 15;
        client.topic<number>('orders').process('billing', async ({ data, transaction }) => {
          await process.pause(100);
          await invoices.send(data, { transaction });
          handled++;
        });
        if (how === 'stay') break;
        await fixture.until(() => handled >= goal);
        if (how === 'kill') process.kill();
        else if (how === 'close') await client.close();
        else {
          fixture.isolate(process.name);
          void fixture.pause(5_000).then(() => fixture.network.heal());
        }
      }
      await fixture.until(async () => (await fixture.values('invoices')).length >= all.length);
      await fixture.pause(6_000);
      expect((await fixture.values('invoices')).map(Number).sort((one, other) => one - other)).to.deep.equal(
        all,
      );
      expect(handled).to.be.above(all.length);
    }),
  );
});
