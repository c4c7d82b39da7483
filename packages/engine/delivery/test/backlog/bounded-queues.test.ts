// Backlog limits on three brokers: how exact they are, and how they meet the other features of queues.
import { expect } from 'chai';
import {
  connect,
  Producer,
  UnrecoverableError,
  type MaxBacklog,
  type Queue,
  type Tidemark,
} from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const config = { 'delivery.timeout.ms': 1_500, 'request.timeout.ms': 1_000 };
const FULL = /THROTTLING_QUOTA_EXCEEDED.*queue jobs is full/;
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, at) => from + at);

/** The queue `jobs` with a limit. No worker has started. */
class Bounded {
  readonly fixture: ClientFixture;
  readonly tidemark: Tidemark;
  readonly queue: Queue<number>;
  readonly producer: Producer;
  readonly #partitions: number;

  constructor(fixture: ClientFixture, partitions: number) {
    const { brokers, clock, random, transport } = fixture.process('application').options;
    this.fixture = fixture;
    this.#partitions = partitions;
    this.tidemark = connect(brokers, {
      clock,
      random,
      transport,
      sendTimeout: 1_500,
      onError: () => undefined,
    });
    this.queue = this.tidemark.queue<number>('jobs', { partitions, backoff: ['1h'] });
    this.producer = new Producer({ ...fixture.main.options, config });
  }

  /** Sends one job after the other, to the partitions in turn. Returns the accepted ones. */
  async send(jobs: readonly number[]): Promise<number[]> {
    const accepted: number[] = [];
    for (const job of jobs) {
      const outcome = await failureOf(this.producer.send(this.record(job)));
      if (outcome === 'no error') accepted.push(job);
      else expect(outcome).to.match(FULL);
    }
    return accepted;
  }

  record(job: number) {
    return { topic: 'jobs', partition: job % this.#partitions, value: `${job}` };
  }

  async jobs(state: 'dead' | 'waiting'): Promise<number[]> {
    await this.fixture.pause(1_000);
    return (await this.queue.list(state, { limit: 10_000 }))
      .map(({ data }) => data as number)
      .sort((a, b) => a - b);
  }

  /** Starts a worker, and returns the jobs that it gets. */
  work(outcome: () => unknown = () => undefined, concurrency = 1): number[] {
    const seen: number[] = [];
    this.queue.process(
      ({ data }) => {
        seen.push(data);
        return outcome();
      },
      { concurrency },
    );
    return seen;
  }

  transactional(id = 'tx'): Producer {
    return new Producer({ ...this.fixture.main.options, config: { ...config, 'transactional.id': id } });
  }
}

const scenario =
  (
    limit: MaxBacklog,
    partitions: number,
    body: (bounded: Bounded, fixture: ClientFixture) => Promise<void>,
  ) =>
  (): Promise<void> =>
    ClientFixture.run(async (fixture) => {
      const bounded = new Bounded(fixture, partitions);
      await bounded.queue.setMaxBacklog(limit);
      await fixture.pause(1_000);
      await body(bounded, fixture);
    });

const never = (): Promise<void> => new Promise(() => undefined);

describe('a backlog limit', () => {
  it(
    'names its option, and advises a client with a worker to use job.transaction',
    scenario({ jobs: 1 }, 1, async (q) => {
      await q.queue.pause();
      await q.queue.add(1);
      expect(await failureOf(q.queue.add(2)))
        .to.include('maxBacklog')
        .and.not.include('job.transaction');
      q.work();
      expect(await failureOf(q.queue.add(2)))
        .to.match(FULL)
        .and.include('job.transaction');
    }),
  );

  for (const [limit, sent, kept, dead] of [
    [{ jobs: 2 }, [1, 2, 3, 4, 5], [1, 2], []],
    [{ jobs: 2, overflow: 'dead-letter' }, [1, 2, 3, 4, 5], [4, 5], [1, 2, 3]],
    [{ bytes: 10 }, [1000, 2000, 3e10, 4], [1000, 2000, 3e10], []],
    [{ bytes: 10, overflow: 'dead-letter' }, [1000, 2000, 3e10], [3e10], [1000, 2000]],
  ] as const) {
    it(
      `of ${JSON.stringify(limit)} keeps ${kept.join()} of ${sent.join()} in six partitions${'jobs' in limit ? '' : ' @extended'}`,
      scenario(limit, 6, async (q, fixture) => {
        await q.send(sent);
        expect([await q.jobs('waiting'), await q.jobs('dead')]).to.deep.equal([kept, dead]);
        const seen = q.work();
        await fixture.until(() => seen.length === kept.length);
        expect(seen).to.have.members(kept);
      }),
    );
  }

  for (const [overflow, dead] of [
    ['reject', []],
    ['dead-letter', [1, 2]],
  ] as const) {
    it(
      `with ${overflow} counts retrying jobs, but not active ones @extended`,
      scenario({ jobs: 2, overflow }, 1, async (q, fixture) => {
        const failures: ((error: Error) => void)[] = [];
        q.work(() => new Promise((_, reject) => failures.push(reject)), 2);
        await q.send([1, 2]);
        await fixture.until(() => failures.length === 2);
        await q.queue.pause();
        expect([await q.send([3, 4]), await q.jobs('dead')]).to.deep.equal([[3, 4], []]);
        for (const fail of failures) fail(new Error('later'));
        expect(await q.jobs('dead')).to.deep.equal(dead);
        if (overflow === 'reject')
          expect(await failureOf(q.queue.add(5))).to.contain('4 records are waiting');
      }),
    );
  }

  it(
    'is rejected if it would have no effect or lose records @extended',
    scenario({ jobs: 2 }, 1, async (q, fixture) => {
      const alter = (group: string, name: string, value: string) =>
        failureOf(fixture.configureGroup(group, { [name]: value }));
      expect(await alter('other', 'share.backlog.max.records', '1')).to.contain(
        '--set share.retention.groups=other',
      );
      expect(await alter('other', 'share.backlog.overflow', 'dead-letter')).to.contain('would lose records');
      await q.queue.setMaxBacklog({ jobs: 2, overflow: 'dead-letter' });
      expect(await alter('jobs', 'errors.deadletterqueue.topic.name', '')).to.contain('is always jobs-dead');
      expect(await failureOf(q.queue.setMaxBacklog({}))).to.contain('use for example');
      expect(await alter('jobs', 'share.backlog.max.records', '-1')).to.equal('no error');
    }),
  );

  it('of an operator skips no job of a queue that has no settings yet @extended', () =>
    ClientFixture.run(async (fixture) => {
      const q = new Bounded(fixture, 1);
      await q.tidemark.queue('jobs', { partitions: 1 }).add(1);
      await fixture.configureGroup('jobs', { 'share.backlog.max.records': '2' });
      expect([await q.send([2, 3]), await q.jobs('waiting')]).to.deep.equal([[2], [1, 2]]);
    }));
});

describe('a queue that rejects jobs', () => {
  it(
    'gives all its space to one partition @extended',
    scenario({ jobs: 20 }, 3, async (q) => {
      expect(await q.send(range(0, 21).map((job) => 3 * job))).to.have.length(20);
    }),
  );

  it(
    'exceeds its limit by at most one request per broker @extended',
    scenario({ jobs: 12 }, 3, async (q, fixture) => {
      const producers = range(0, 45).map(
        () => new Producer({ ...fixture.main.options, config: { ...config, 'enable.idempotence': false } }),
      );
      await Promise.allSettled(producers.map((producer, job) => producer.send(q.record(job))));
      expect((await q.jobs('waiting')).length).to.be.within(12, 14);
    }),
  );

  for (const [limit, partitions, max] of [
    [{ jobs: 10 }, 1, 10],
    [{ jobs: 50, bytes: 60 }, 1, 10],
    [{ jobs: 10 }, 3, 12],
  ] as const) {
    it(
      `stops concurrent calls at ${JSON.stringify(limit)} with ${partitions} leaders, and stores only the confirmed jobs @extended`,
      scenario(limit, partitions, async (q) => {
        const jobs = range(240, 300);
        const outcomes = await Promise.all(
          jobs.map((job) => failureOf(q.queue.add(job, { id: `${job}`, key: `${job}` }))),
        );
        const accepted = jobs.filter((_, at) => !FULL.test(outcomes[at]!));
        expect(accepted.length).to.be.within(10, max);
        expect(await q.jobs('waiting')).to.deep.equal(accepted);
        await q.queue.setMaxBacklog(null);
        expect(await q.queue.add(299, { id: '299' })).to.include({ isDuplicate: false });
      }),
    );
  }

  it(
    'stores the parts of a split batch once and in order while brokers fail @extended',
    scenario({ jobs: 1 }, 1, async (q, fixture) => {
      const producer = new Producer(fixture.main.options);
      const sent = Promise.all(range(0, 80).map((job) => producer.send(q.record(job))));
      const seen = q.work();
      await fixture.until(() => seen.length > 65);
      await fixture.restartBrokers();
      expect((await sent).map(({ offset }) => offset)).to.deep.equal(range(0, 80));
      expect(await fixture.values('jobs')).to.have.length(80);
    }),
  );

  it(
    'counts the jobs that a seek brings back, also in a write-only topic @extended',
    scenario({ jobs: 2 }, 1, async (q, fixture) => {
      await q.send([1]);
      await q.queue.drain();
      await fixture.admin.groups.seek('jobs', [{ topic: 'jobs', partition: 0, to: 'start' }]);
      await fixture.configureTopic('jobs', { 'access.mode': 'write-only' });
      await fixture.restartBrokers();
      await fixture.pause(5_000);
      expect(await q.send([2, 3])).to.deep.equal([2]);
    }),
  );

  it(
    'gets pipelined batches above its limit once and in order @extended',
    scenario({ jobs: 2 }, 1, async (q, fixture) => {
      const producer = new Producer({
        ...fixture.main.options,
        config: { 'batch.size': 120, 'max.request.size': 300 },
      });
      const sent = Promise.all(range(0, 100).map((job) => producer.send(q.record(job))));
      expect((await q.jobs('waiting')).length).to.equal(2);
      const seen = q.work();
      await sent;
      await fixture.until(() => seen.length >= 100);
      expect(seen).to.deep.equal(range(0, 100));
    }),
  );

  it(
    'confirms the retry of the batch that has filled it @extended',
    scenario({ jobs: 1 }, 1, async (q, fixture) => {
      const producer = new Producer({
        ...fixture.process('sender').options,
        config: { 'request.timeout.ms': 500 },
      });
      fixture.onCommitted((topic) => {
        if (topic === 'jobs') fixture.isolate('sender');
      });
      const sent = producer.send(q.record(1));
      await fixture.pause(3_000);
      fixture.network.heal();
      expect(await sent).to.include({ offset: 0, duplicate: true });
    }),
  );

  it(
    'reports duplicates while it is full, and reuses the space of cancelled, deleted and drained jobs @extended',
    scenario({ jobs: 2 }, 1, async (q, fixture) => {
      for (const id of ['a', 'a', 'b']) await q.queue.add(1, { id });
      expect(await q.queue.add(2, { id: 'b' })).to.include({ isDuplicate: true });
      expect(await failureOf(q.queue.add(3, { id: 'c' }))).to.match(FULL);
      await q.queue.cancel('b');
      expect(await q.queue.add(3, { id: 'c' })).to.include({ isDuplicate: false });
      await fixture.admin.topics.deleteRecords([{ topic: 'jobs', partition: 0, beforeOffset: 1 }]);
      expect(await q.send([4, 5])).to.deep.equal([4]);
      await q.queue.drain();
      expect(await q.send([6, 7, 8])).to.deep.equal([6, 7]);
    }),
  );

  it(
    'takes due jobs and dead letters, which were accepted before @extended',
    scenario({ jobs: 1 }, 1, async (q, fixture) => {
      await q.queue.add(1, { delay: '1s' });
      await q.queue.add(2);
      expect(await failureOf(q.queue.add(3, { delay: '1s' }))).to.match(FULL);
      const source = q.tidemark.queue('source');
      await fixture.admin.queues.create('source');
      await q.queue.bind('source-dead', { type: 'fanout' });
      source.process(() => Promise.reject(new UnrecoverableError('no')));
      await source.add(4);
      await fixture.until(async () => (await q.jobs('waiting')).length === 3);
      expect(await failureOf(q.queue.add(5))).to.contain('3 records are waiting');
    }),
  );

  it(
    'takes all of a transaction that it has begun, and frees the space of an aborted one @extended',
    scenario({ jobs: 2 }, 3, async (q) => {
      const producer = q.transactional();
      const run = (end: () => Promise<void>) =>
        failureOf(
          producer.transaction(async (transaction) => {
            for (const job of range(0, 6)) await transaction.send(q.record(job));
            await end();
          }),
        );
      expect(
        await run(async () => {
          throw new Error(`accepted ${(await q.send([9])).length}`);
        }),
      ).to.contain('accepted 0');
      expect(await run(() => Promise.resolve())).to.equal('no error');
      expect(await q.jobs('waiting')).to.deep.equal(range(0, 6));
      expect(await run(() => Promise.resolve())).to.match(FULL);
    }),
  );

  it(
    'delays a processor that adds to it, without dead letters @extended',
    scenario({ jobs: 1 }, 1, async (q, fixture) => {
      await q.send([1]);
      const orders = q.tidemark.topic<number>('orders');
      await orders.send(2);
      orders.process('mailer', ({ data, transaction }) => q.queue.add(data, { transaction }), {
        attempts: 1,
      });
      await fixture.pause(8_000);
      const seen = q.work();
      await fixture.until(() => seen.includes(2));
    }),
  );

  it(
    'stays full through a failover and a restart, without counting finished jobs @extended',
    scenario({ jobs: 6 }, 3, async (q, fixture) => {
      for (const job of range(0, 6)) await q.queue.add(job, { priority: job % 2 === 0 ? 1 : 9 });
      const seen: number[] = q.work(() => (seen.length > 3 ? never() : undefined));
      await fixture.until(() => seen.length === 4);
      await q.queue.pause();
      expect(await q.send(range(10, 15))).to.have.length(4);
      const patient = new Producer(fixture.main.options);
      let accepted = 0;
      for (const job of range(20, 23)) void patient.send(q.record(job)).then(() => (accepted += 1));
      fixture.hosts[0]!.end('kill');
      await fixture.pause(4_000);
      fixture.hosts[0]!.start();
      await fixture.pause(1_000);
      await fixture.restartBrokers();
      await fixture.pause(6_000);
      expect(accepted).to.equal(0);
      const { waiting, retrying } = await q.queue.counts();
      expect(await failureOf(q.queue.add(9))).to.contain(`${waiting + retrying} records are waiting`);
      await q.queue.setMaxBacklog(null);
      await fixture.until(() => accepted === 3);
    }),
  );

  it(
    'is empty after it was recreated, and leaves no group after it was deleted @extended',
    scenario({ jobs: 1 }, 1, async (q, fixture) => {
      await q.send([1]);
      await fixture.admin.queues.delete('jobs');
      await fixture.admin.queues.create('jobs', { maxBacklog: { jobs: 1 } });
      await fixture.pause(500);
      expect(await q.send([2, 3])).to.deep.equal([2]);
      await fixture.admin.queues.delete('jobs');
      await fixture.admin.topics.create({ name: 'jobs' });
      expect(await q.send([4, 5])).to.deep.equal([4, 5]);
      await fixture.pause(6_000);
      expect((await fixture.admin.groups.list()).groups).to.deep.equal([]);
    }),
  );

  it(
    'counts and rejects only records that match its filter @extended',
    scenario({ jobs: 1 }, 1, async (q, fixture) => {
      await q.send([1]);
      await fixture.configureGroup('jobs', { 'share.filter.tags': 'paid' });
      await q.queue.add(2, { headers: { TAGS: 'paid' } });
      expect(await failureOf(q.queue.add(3, { headers: { TAGS: 'paid' } }))).to.match(FULL);
      expect(await q.send([4])).to.deep.equal([4]);
    }),
  );

  it(
    'rejects only records that are routed to it, and only if their topic names it @extended',
    scenario({ jobs: 2 }, 1, async (q, fixture) => {
      const send = (routingKey: string) => failureOf(q.tidemark.topic('events').send(0, { routingKey }));
      await send('paid.before');
      await fixture.admin.groups.bind('jobs', 'events', 'paid.*');
      for (const key of ['paid.a', 'other', 'paid.b']) expect(await send(key)).to.equal('no error');
      expect(await send('paid.c')).to.match(FULL);
      await fixture.configureTopic('events', { 'share.retention.groups': '' });
      expect(await send('paid.c')).to.equal('no error');
      expect(await failureOf(q.queue.setMaxBacklog({ jobs: 1 }))).to.contain('events would not reject');
      expect(await failureOf(q.queue.bind('events', 'more'))).to.contain('forbids that');
      expect([await send('other'), await q.send([1])]).to.deep.equal(['no error', []]);
      await q.queue.setMaxBacklog({ jobs: 1, overflow: 'dead-letter' });
      await fixture.pause(1_000);
      expect(await fixture.records('jobs-dead')).to.have.length(2);
      expect(await failureOf(q.queue.setMaxBacklog({ jobs: 1 }))).to.contain('events would not reject');
    }),
  );
});

describe('a queue that dead-letters its oldest jobs', () => {
  const overflow = 'dead-letter';

  it(
    'shrinks to exactly a lower limit, also across a restart @extended',
    scenario({ jobs: 5_000, overflow }, 3, async (q, fixture) => {
      for (let at = 0; at < 1_500; at += 100)
        await Promise.all(range(at, at + 100).map((job) => q.producer.send(q.record(job))));
      await q.queue.setMaxBacklog({ jobs: 700, overflow });
      expect(await q.jobs('waiting')).to.deep.equal(range(800, 1_500));
      await q.queue.setMaxBacklog({ jobs: 100, overflow });
      await fixture.restartBrokers();
      await fixture.pause(5_000);
      expect(await q.jobs('waiting')).to.deep.equal(range(1_400, 1_500));
      expect(await q.jobs('dead')).to.deep.equal(range(0, 1_400));
      expect((await q.queue.list('dead'))[0]!.lastError).to.contain('oldest in a full queue');
    }),
  );

  it(
    'does not pass them around a cycle of full queues @extended',
    scenario({ jobs: 1, overflow }, 1, async (q, fixture) => {
      await fixture.admin.topics.create({ name: 'other-dead', partitions: 1 });
      await q.queue.bind('other-dead', { type: 'fanout' });
      // Only a group that is no queue can close such a cycle.
      await fixture.admin.groups.bind('other', 'jobs-dead', { type: 'fanout' });
      await fixture.configureGroup('other', {
        'errors.deadletterqueue.topic.name': 'other-dead',
        'share.backlog.max.records': '1',
        'share.backlog.overflow': overflow,
      });
      await q.send([1, 2, 3]);
      expect(await q.jobs('waiting')).to.deep.equal([3]);
      await fixture.pause(3_000);
      expect(await fixture.values('jobs-dead')).to.deep.equal(['1', '2']);
      expect(await fixture.values('other-dead')).to.deep.equal([]);
    }),
  );

  it(
    'keeps them until the transaction of newer ones is committed @extended',
    scenario({ jobs: 2, overflow }, 1, async (q, fixture) => {
      await q.send([1, 2]);
      const producer = q.transactional();
      await failureOf(
        producer.transaction(async (transaction) => {
          for (const job of [3, 4]) await transaction.send(q.record(job));
          await fixture.pause(500);
          throw new Error('abort');
        }),
      );
      expect(await q.jobs('dead')).to.deep.equal([]);
      await producer.transaction((transaction) =>
        Promise.all([5, 6, 7].map((job) => transaction.send(q.record(job)))),
      );
      expect([await q.jobs('dead'), await q.jobs('waiting')]).to.deep.equal([
        [1, 2, 5],
        [6, 7],
      ]);
    }),
  );

  it(
    'runs or dead-letters each job of a key, never both @extended',
    scenario({ jobs: 5, overflow }, 3, async (q, fixture) => {
      const seen = q.work(() => fixture.pause(100), 2);
      for (const job of range(0, 150)) await q.queue.add(job, { key: `${job % 4}` });
      await fixture.pause(2_000);
      const dead = await q.jobs('dead');
      expect([...seen, ...dead]).to.have.members(range(0, 150));
      expect(Math.min(seen.length, dead.length)).to.be.above(5);
    }),
  );
});
