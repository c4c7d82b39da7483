// Counts and lists of jobs, and working off dead letters.
import { expect } from 'chai';
import {
  connect,
  Producer,
  UnrecoverableError,
  type JobCounts,
  type Queue,
  type Tidemark,
} from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

function connected(fixture: ClientFixture, name: string): Tidemark {
  const { brokers, clock, random, transport } = fixture.process(name).options;
  return connect(brokers, {
    clock,
    random,
    transport,
    config: { 'client.id': name },
    onError: () => undefined,
  });
}

const scenario = (body: (fixture: ClientFixture, tidemark: Tidemark) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run((fixture) => body(fixture, connected(fixture, 'application')));

const counts = (some: Partial<JobCounts>): JobCounts => ({
  waiting: 0,
  delayed: 0,
  active: 0,
  retrying: 0,
  dead: 0,
  ...some,
});
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at);
const dataOf = (jobs: readonly { readonly data: unknown }[]): unknown[] => jobs.map(({ data }) => data);

/** Adds these jobs, and lets them die. */
async function kill<T>(fixture: ClientFixture, queue: Queue<T>, jobs: readonly T[]): Promise<void> {
  await Promise.all(jobs.map((job) => queue.add(job)));
  const worker = queue.process(() => Promise.reject(new UnrecoverableError('no address')), {
    concurrency: 100,
  });
  await fixture.until(async () => (await queue.counts()).dead === jobs.length);
  await worker.close();
}

describe('the jobs of a queue', () => {
  it(
    'are counted and listed before the first worker, without markers, aborted records and cron schedules',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { partitions: 2 });
      expect(await queue.counts()).to.deep.equal(counts({}));
      await queue.add('plain');
      await queue.add('later', { delay: '1h' });
      await queue.cron('nightly', '0 3 * * *', 'cron');
      await tidemark.transaction((transaction) => queue.add('committed', { transaction }));
      const producer = new Producer({ ...fixture.main.options, config: { 'transactional.id': 'other' } });
      await producer.beginTransaction();
      await producer.send({ topic: 'jobs', partition: 0, value: '"aborted"' });
      await producer.abortTransaction();
      await producer.beginTransaction();
      await producer.send({ topic: 'jobs', partition: 0, value: '"open"' });
      await new Producer(fixture.main.options).send({ topic: 'jobs', partition: 0, value: '{' });
      await fixture.pause(1_000);
      expect(await queue.counts()).to.deep.equal(counts({ waiting: 3, delayed: 1 }));
      const waiting = await queue.list('waiting');
      expect(dataOf(waiting)).to.have.members(['plain', 'committed', undefined]);
      expect(waiting.find(({ data }) => data === undefined)!.dataError).to.contain('cannot be deserialized');
      expect(await queue.list('waiting', { after: waiting[0]!, limit: 1 }).then(dataOf)).to.deep.equal([
        waiting[1]!.data,
      ]);
      expect(await queue.list('waiting', { after: waiting[2]! })).to.deep.equal([]);
      expect(dataOf(await queue.list('delayed'))).to.deep.equal(['later']);
      expect((await fixture.admin.queues.status('jobs')).oldestWaitingAgeMs).to.be.above(1_000);
      await producer.commitTransaction();
      await fixture.until(async () => (await queue.counts()).waiting === 4);
      await fixture.admin.queues.delete('jobs');
      await fixture.admin.queues.create('jobs');
      await fixture.pause(500);
      expect(await queue.counts()).to.deep.equal(counts({}));
    }),
  );

  it(
    'are counted exactly once while they become due @extended',
    scenario(async (_fixture, tidemark) => {
      const queue = tidemark.queue<number>('jobs');
      await Promise.all(numbers(40).map((at) => queue.add(at, { delay: 300 + 13 * at })));
      for (let found = await queue.counts(); found.waiting < 40; found = await queue.counts()) {
        expect(found.waiting + found.delayed).to.equal(40);
      }
    }),
  );

  it(
    'have their worker and last error, and keep their states after a restart @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { backoff: '1h' });
      await queue.add('failing', { key: 'ann', priority: 9 });
      await queue.add('behind', { key: 'ann' });
      await queue.add('endless', { priority: 5 });
      for (const at of numbers(6))
        await queue.add(at % 2 === 0 ? 'urgent' : 'usual', { priority: at % 2 === 0 ? 8 : 1 });
      connected(fixture, 'mailer')
        .queue<string>('jobs')
        .process(async ({ data }) => {
          if (data === 'failing') throw new Error('no route');
          if (data === 'endless') await new Promise(() => undefined);
        });
      await fixture.pause(3_000);
      const expected = counts({ waiting: 4, active: 1, retrying: 1 });
      expect(await queue.counts()).to.deep.equal(expected);
      const [[active], [retrying]] = await Promise.all([queue.list('active'), queue.list('retrying')]);
      expect(active)
        .to.include({ data: 'endless', attempts: 1 })
        .and.nested.include({ 'worker.clientId': 'mailer' });
      expect(retrying).to.deep.include({ data: 'failing', key: 'ann', attempts: 1, worker: active!.worker });
      expect(retrying!.lastError).to.contain('no route');
      expect(await failureOf(queue.resend(retrying!))).to.contain('is not dead');
      await fixture.restartBrokers();
      expect(await queue.counts()).to.deep.equal(expected);
      expect(dataOf(await queue.list('waiting'))).to.deep.equal(['behind', 'usual', 'usual', 'usual']);
    }),
  );
});

describe('a dead job @extended', () => {
  it(
    'is resent once by two processes, also after its record was deleted, and is open again if it fails again',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await kill(fixture, queue, ['mail']);
      await fixture.admin.topics.deleteRecords([{ topic: 'jobs', partition: 0, beforeOffset: 'end' }]);
      const [job] = await queue.list('dead');
      expect(job).to.include({ data: 'mail', attempts: 1 });
      expect(job!.lastError).to.match(/^(\w+: )?no address$/);
      const results = await Promise.all([
        queue.resend(job!),
        connected(fixture, 'other').queue('jobs').resend(job!),
      ]);
      expect(results).to.have.members([true, false]);
      expect(await queue.counts()).to.deep.equal(counts({ waiting: 1 }));
      queue.process(() => Promise.reject(new UnrecoverableError('again')));
      await fixture.until(async () => (await queue.counts()).dead === 1);
      expect([await queue.resend(job!), await queue.discard(job!)]).to.deep.equal([false, false]);
      expect(await queue.resendAll()).to.equal(1);
      await fixture.pause(1_000);
      expect(await queue.counts()).to.deep.equal(counts({ dead: 1 }));
      expect(await fixture.values('jobs-dead')).to.deep.equal(['"mail"', '"mail"', '"mail"']);
    }),
  );

  it(
    'stays discarded after a restart, and cannot be closed by another queue',
    scenario(async (fixture, tidemark) => {
      const [one, other] = ['one', 'other'].map((name) => tidemark.queue<number>(name));
      await kill(fixture, one!, [1, 2]);
      await kill(fixture, other!, [3]);
      const [first] = await one!.list('dead');
      expect(await failureOf(other!.discard(first!))).to.contain('INVALID_REQUEST');
      expect(await one!.discard(first!)).to.equal(true);
      await fixture.restartBrokers();
      expect(dataOf(await one!.list('dead'))).to.deep.equal([3 - first!.data!]);
      expect(await one!.discardAll()).to.equal(1);
      expect([await one!.counts(), await other!.counts()]).to.deep.equal([counts({}), counts({ dead: 1 })]);
    }),
  );

  it(
    'is resent exactly once if the brokers crash after the decision, or after the copy',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<number>('jobs');
      await kill(fixture, queue, [0, 1]);
      let crashAt: string | undefined;
      fixture.onCommitted((topic) => {
        if (topic !== crashAt) return;
        crashAt = undefined;
        void fixture.pause(0).then(() => fixture.restartBrokers());
      });
      for (const [at, job] of (await queue.list('dead')).entries()) {
        crashAt = ['jobs-dead', 'jobs'][at];
        expect([await queue.resend(job), crashAt]).to.deep.equal([true, undefined]);
        await fixture.pause(200);
        expect(await queue.counts()).to.deep.equal(counts({ waiting: at + 1, dead: 1 - at }));
      }
      expect(await fixture.values('jobs')).to.have.members(['0', '1', '0', '1']);
    }),
  );

  it(
    'stays open if the queue does not accept it, and does not keep others from being resent',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await kill(fixture, queue, ['a', 'x'.repeat(600), 'b']);
      const changes = { 'max.message.bytes': '400' };
      await fixture.admin.configs.alterMany([{ resource: { type: 'topic', name: 'jobs' }, changes }]);
      await fixture.pause(500);
      expect(await failureOf(queue.resendAll())).to.contain('2 dead jobs of jobs were resent, but not all');
      expect(await queue.counts()).to.deep.equal(counts({ waiting: 2, dead: 1 }));
    }),
  );
});
