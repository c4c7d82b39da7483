// `maxActive`, the cancellation of running jobs, debouncing, and the retention of dead letters.
// `JobLimitLoad` adds random faults.
import { expect } from 'chai';
import { connect, Postpone, Producer, type Queue, type QueueJob, type QueueOptions } from '@tidemark/client';
import { ClientFixture, failureOf, type ClientProcess } from '@tidemark/simulation/fixtures';

function queueOf(
  { options }: ClientProcess,
  settings: QueueOptions<string> = {},
  errors: unknown[] = [],
): Queue<string> {
  const { brokers, clock, random, transport } = options;
  const onError = (error: unknown): void => void errors.push(error);
  return connect(brokers, { clock, random, transport, onError }).queue<string>('jobs', settings);
}

/** Handlers that run until the test ends them. */
class Handlers {
  readonly started: string[] = [];
  readonly running = new Map<string, { readonly signal: AbortSignal; end(error?: Error): void }>();
  mostRunning = 0;

  readonly handle = ({ data, signal }: QueueJob<string>): Promise<void> =>
    new Promise((resolve, reject) => {
      const end = (error?: Error): void => {
        this.running.delete(data);
        if (error === undefined) resolve();
        else reject(error);
      };
      this.started.push(data);
      this.running.set(data, { signal, end });
      this.mostRunning = Math.max(this.mostRunning, this.running.size);
    });

  endAll(): void {
    for (const job of [...this.running.values()]) job.end();
  }
}

async function addToEach(fixture: ClientFixture, partitions: number, count: number): Promise<void> {
  const producer = new Producer(fixture.main.options);
  const sent = Array.from({ length: partitions * count }, (_, at) =>
    producer.send({ topic: 'jobs', partition: at % partitions, value: `"${at % partitions}/${at}"` }),
  );
  await Promise.all(sent);
  await producer.close();
}

async function killLeader(fixture: ClientFixture): Promise<void> {
  const topic = await fixture.admin.topics.describe('jobs');
  fixture.hosts.find(({ id }) => id === topic.partitions[0]!.leaderId)!.end('kill');
}

describe('maxActive @extended', () => {
  for (const partitions of [1, 3]) {
    it(`limits all workers of ${partitions} partitions, also after all brokers have restarted`, () =>
      ClientFixture.run(async (fixture) => {
        await fixture.admin.queues.create('jobs', { partitions, maxActive: 2 });
        const handlers = new Handlers();
        await addToEach(fixture, partitions, 12 / partitions);
        for (const name of ['one', 'two'])
          queueOf(fixture.process(name)).process(handlers.handle, { concurrency: 3 });
        await fixture.until(() => handlers.running.size === 2);
        await fixture.restartBrokers();
        await fixture.pause(5_000);
        expect(handlers.started).to.have.length(2);
        while (handlers.started.length < 12) {
          handlers.endAll();
          await fixture.until(() => handlers.running.size === 2);
          await fixture.pause(200);
        }
        expect([handlers.mostRunning, new Set(handlers.started).size]).to.deep.equal([2, 12]);
        // The partitions take turns.
        expect(new Set(handlers.started.slice(0, 8).map((data) => data[0])).size).to.equal(partitions);
      }));
  }

  it('holds while one broker after the other fails, among them the coordinator', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.queues.create('jobs', { partitions: 3, maxActive: 2 });
      const [handlers, producer] = [new Handlers(), new Producer(fixture.main.options)];
      queueOf(fixture.process('worker')).process(handlers.handle, { concurrency: 9 });
      for (const partition of [0, 1, 2]) {
        await producer.send({ topic: 'jobs', partition, value: `"${partition}"` });
        await fixture.until(() => handlers.running.size === Math.min(2, partition + 1));
      }
      for (const host of fixture.hosts) {
        host.end('kill');
        await fixture.pause(5_000);
        host.start();
        await fixture.pause(2_000);
      }
      expect(handlers.started).to.deep.equal(['0', '1']);
      handlers.running.get('0')!.end();
      await fixture.until(() => handlers.running.has('2'));
    }));

  it('keeps the slot of a crashed worker until its lock expires, and follows changes', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.queues.create('jobs', { partitions: 3, maxActive: 1 });
      await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': '5000' });
      await addToEach(fixture, 3, 2);
      const [crashed, handlers, process] = [new Handlers(), new Handlers(), fixture.process('crashes')];
      queueOf(process).process(crashed.handle, { concurrency: 3 });
      await fixture.until(() => crashed.started.length === 1);
      process.kill();
      const queue = queueOf(fixture.process('other'));
      queue.process(handlers.handle, { concurrency: 9 });
      await fixture.pause(4_000);
      expect(handlers.started).to.deep.equal([]);
      await fixture.until(() => handlers.running.size === 1);
      await queue.setMaxActive(3);
      await fixture.until(() => handlers.running.size === 3);
      await fixture.pause(2_000);
      expect(handlers.mostRunning).to.equal(3);
      await queue.setMaxActive(null);
      await fixture.until(() => handlers.running.size === 6);
    }));

  it('counts the jobs that were running when it was set, and those of a bound topic', () =>
    ClientFixture.run(async (fixture) => {
      const [queue, handlers] = [queueOf(fixture.process('worker'), { partitions: 1 }), new Handlers()];
      await Promise.all([queue.add('a'), queue.add('b')]);
      queue.process(handlers.handle, { concurrency: 5 });
      await fixture.until(() => handlers.running.size === 2);
      await queue.setMaxActive(2);
      await queue.bind('events', '#');
      await new Producer(fixture.main.options).send({ topic: 'events', value: '"c"', routingKey: 'any' });
      await fixture.pause(15_000);
      expect(handlers.started).to.deep.equal(['a', 'b']);
      handlers.running.get('a')!.end();
      await fixture.until(() => handlers.running.has('c'));
    }));

  it('keeps short jobs moving, together with a rate limit', () =>
    ClientFixture.run(async (fixture) => {
      const rateLimit = { max: 1_000, per: '1s' } as const;
      await fixture.admin.queues.create('jobs', { partitions: 3, maxActive: 4, rateLimit });
      await addToEach(fixture, 3, 100);
      const startsMs: number[] = [];
      queueOf(fixture.process('worker')).process(() => void startsMs.push(fixture.nowMs), { concurrency: 8 });
      await fixture.until(() => startsMs.length === 300);
      expect(startsMs.at(-1)! - startsMs[0]!).to.be.below(3_000);
    }));
});

describe('a job that is cancelled while it runs @extended', () => {
  it('has its signal aborted, keeps its slot and its key until the handler ends, and is not retried', () =>
    ClientFixture.run(async (fixture) => {
      const [errors, handlers] = [[] as unknown[], new Handlers()];
      const queue = queueOf(fixture.process('worker'), { backoff: 1, partitions: 1 }, errors);
      await queue.add('first', { id: 'x', key: 'k' });
      await queue.add('second', { key: 'k' });
      await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': '1000' });
      queue.process(handlers.handle, { concurrency: 2 });
      await fixture.until(() => handlers.running.has('first'));
      const first = handlers.running.get('first')!;
      expect(await queue.cancel('x')).to.equal('cancelled');
      await fixture.pause(20);
      expect(String(first.signal.reason)).to.contain('the job was cancelled');
      await fixture.pause(3_000);
      expect([handlers.started, await queue.cancel('x')]).to.deep.equal([['first'], 'not-found']);
      first.end(new Error('aborted'));
      await fixture.until(() => handlers.running.has('second'));
      handlers.endAll();
      await fixture.pause(1_000);
      expect([handlers.started, errors]).to.deep.equal([['first', 'second'], []]);
      expect(await queue.counts()).to.include({ active: 0, retrying: 0, dead: 0 });
      expect(await queue.find('x')).to.deep.include({ state: 'cancelled', failures: [] });
    }));

  it('is neither repeated nor dead after its worker and its leader have crashed', () =>
    ClientFixture.run(async (fixture) => {
      const [handlers, process] = [new Handlers(), fixture.process('crashes')];
      const queue = queueOf(fixture.process('other'), { attempts: 1, partitions: 1 });
      await queue.add('first', { id: 'x', key: 'k' });
      await queue.add('second', { key: 'k' });
      queueOf(process).process(handlers.handle);
      await fixture.until(() => handlers.running.has('first'));
      await fixture.pause(200);
      process.kill();
      expect(await queue.cancel('x')).to.equal('cancelled');
      await fixture.restartBrokers();
      await fixture.pause(40_000);
      queue.process(handlers.handle);
      await fixture.until(() => handlers.running.has('second'));
      expect([handlers.started, (await queue.counts()).dead]).to.deep.equal([['first', 'second'], 0]);
    }));

  it('is aborted at once by a new leader, from which its busy worker has not fetched', () =>
    ClientFixture.run(async (fixture) => {
      const [queue, handlers] = [queueOf(fixture.process('worker'), { partitions: 1 }), new Handlers()];
      await queue.add('first', { id: 'x' });
      await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': '60000' });
      queue.process(handlers.handle);
      await fixture.until(() => handlers.running.has('first'));
      await fixture.pause(500);
      await killLeader(fixture);
      await fixture.pause(10_000);
      expect(await queue.cancel('x')).to.equal('cancelled');
      await fixture.pause(20);
      expect(handlers.running.get('first')!.signal.aborted).to.equal(true);
    }));
});

describe('a debounced job @extended', () => {
  it('runs once with the last data, and again after data that has arrived during the run', () =>
    ClientFixture.run(async (fixture) => {
      const [queue, handlers] = [queueOf(fixture.process('worker'), { partitions: 3 }), new Handlers()];
      const add = async (data: string): Promise<boolean | undefined> => {
        const { hasReplaced } = await queue.add(data, { id: 'x', debounce: '2s' });
        await fixture.pause(1_500);
        return hasReplaced;
      };
      queue.process(handlers.handle, { concurrency: 3 });
      expect([await add('a'), await add('b'), await add('c')]).to.deep.equal([false, true, true]);
      expect(handlers.started).to.deep.equal([]);
      await fixture.until(() => handlers.running.has('c'));
      expect(await add('d')).to.equal(false);
      await fixture.pause(2_000);
      // The job is due, and waits for the active one.
      expect([await add('e'), handlers.running.get('c')!.signal.aborted]).to.deep.equal([true, false]);
      handlers.endAll();
      await fixture.until(() => handlers.running.has('e'));
      handlers.endAll();
      expect(await add('f')).to.equal(false);
      await fixture.until(() => handlers.running.has('f'));
      expect(handlers.started).to.deep.equal(['c', 'e', 'f']);
    }));

  for (const backoff of [0, '1h'] as const) {
    for (const end of ['failure', 'postponement', 'crash', 'failover', 'cancellation'] as const) {
      it(`leaves no retry of older data after a ${end}, with a backoff of ${backoff}`, () =>
        ClientFixture.run(async (fixture) => {
          const [queue, handlers] = [queueOf(fixture.main, { backoff, partitions: 1 }), new Handlers()];
          await queue.add('old', { id: 'x', debounce: 100 });
          await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': '20000' });
          queueOf(fixture.process('worker')).process(handlers.handle);
          await fixture.until(() => handlers.running.has('old'));
          queue.process(handlers.handle);
          await queue.add('between', { id: 'x', debounce: 0 });
          await queue.add('new', { id: 'x', debounce: end === 'failover' ? '10s' : 100 });
          if (end === 'cancellation') expect(await queue.cancel('x')).to.equal('cancelled');
          if (end === 'failover' || end === 'cancellation') {
            await killLeader(fixture);
            await fixture.pause(7_000);
          }
          if (end === 'crash') fixture.isolate('worker');
          else
            handlers.running.get('old')!.end(end === 'postponement' ? new Postpone(60_000) : new Error('no'));
          await fixture.pause({ crash: 22_000, failover: 4_000 }[end as string] ?? 1_000);
          expect(handlers.started).to.deep.equal(end === 'cancellation' ? ['old'] : ['old', 'new']);
          expect(await queue.counts()).to.include({ waiting: 0, retrying: 0, delayed: 0, dead: 0 });
        }));
    }
  }

  it('does not wait for the retry of an ordinary job, if a new leader finds it while it is delayed', () =>
    ClientFixture.run(async (fixture) => {
      const [queue, handlers] = [queueOf(fixture.main, { backoff: '1h', partitions: 1 }), new Handlers()];
      await queue.add('old', { id: 'x', key: 'x' });
      await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': '20000' });
      queue.process(handlers.handle);
      await fixture.until(() => handlers.running.has('old'));
      await queue.add('new', { id: 'x', debounce: '12s' });
      await fixture.pause(500);
      await killLeader(fixture);
      await fixture.pause(7_000);
      await queue.find('x');
      handlers.running.get('old')!.end(new Error('no'));
      await fixture.pause(6_000);
      expect(handlers.started).to.deep.equal(['old', 'new']);
    }));

  it('passes its callers on to the job that replaces it', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueOf(fixture.process('worker'));
      queue.process(({ data }) => data);
      await queue.add('first', { id: 'x', debounce: '2s' });
      const events = queue.events();
      await events.ready;
      const result = queue.wait('x');
      await fixture.pause(1_000);
      await queue.add('last', { id: 'x', debounce: '2s' });
      expect(await result).to.equal('last');
      const seen: string[] = [];
      for await (const event of events) {
        seen.push(event.type === 'cancelled' ? event.reason : event.type);
        if (event.type === 'completed') break;
      }
      expect(seen).to.deep.equal(['replaced', 'completed']);
    }));

  it('can still be replaced if the previous one has become due during its own add', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueOf(fixture.process('producer'), { partitions: 1 });
      for (let earlyMs = 0; earlyMs < 12; earlyMs++) {
        const id = `job-${earlyMs}`;
        await queue.add('first', { id, debounce: 300 });
        await fixture.pause(285 + earlyMs);
        await queue.add('second', { id, debounce: '1h' });
        await fixture.pause(100);
        await queue.add('third', { id, debounce: '1h' });
      }
      expect(new Set((await queue.list('delayed')).map(({ data }) => data))).to.deep.equal(
        new Set(['third']),
      );
    }));

  it('replaces jobs that are added with it, by another process or before a restart', () =>
    ClientFixture.run(async (fixture) => {
      const [one, other] = ['one', 'other'].map((name) => queueOf(fixture.process(name))) as [
        Queue<string>,
        Queue<string>,
      ];
      const options = { id: 'x', debounce: '30s' } as const;
      await Promise.all(
        ['a', 'b', 'c', 'd'].map((data, at) => (at % 2 === 0 ? one : other).add(data, options)),
      );
      await fixture.restartBrokers();
      const results = await Promise.all(['e', 'f'].map((data) => one.add(data, options)));
      expect(results.at(-1)).to.include({ isDuplicate: false, hasReplaced: true });
      expect((await one.list('delayed')).map(({ data }) => data)).to.deep.equal(['f']);
      expect(await failureOf(one.add('g', { debounce: '1s' }))).to.contain('debounce needs an id');
      expect(await failureOf(one.add('g', { ...options, delay: 1 }))).to.contain('both debounce and delay');
    }));
});

describe('the dead-letter topic of a queue @extended', () => {
  it('loses closed dead letters to retention, and no open one, also on followers', () =>
    ClientFixture.run(
      async (fixture) => {
        const queue = queueOf(fixture.process('worker'), { attempts: 1, partitions: 1 });
        queue.process(() => Promise.reject(new Error('no')));
        await queue.add('a');
        await fixture.configureTopic('jobs-dead', { 'retention.bytes': '0', 'segment.ms': '100' });
        for (const data of ['b', 'c']) {
          await fixture.pause(1_000);
          await queue.add(data);
        }
        await fixture.pause(5_000);
        await fixture.restartBrokers();
        await fixture.pause(5_000);
        const [a, b, c] = await queue.list('dead');
        await Promise.all([queue.discard(a!), queue.discard(c!)]);
        await fixture.pause(10_000);
        expect(await fixture.values('jobs-dead')).to.deep.equal(['"b"']);
        expect((await queue.list('dead')).map(({ data }) => data)).to.deep.equal(['b']);
        await queue.discard(b!);
        await fixture.pause(10_000);
        expect(await fixture.values('jobs-dead')).to.deep.equal([]);
      },
      { hasCleanup: true },
    ));
});
