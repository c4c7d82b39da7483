// One job overrides the retries of its queue, and a handler or an operator chooses when it runs again.
import { expect } from 'chai';
import { connect, Postpone, RetryAfter, ShareConsumer, type Queue, type QueueJob } from '@tidemark/client';
import { UnrecoverableError, type QueueOptions } from '@tidemark/client';
import { ClientFixture, type ClientProcess } from '@tidemark/simulation/fixtures';

const ignore = (): void => undefined;

function queueIn(
  { options: { brokers, clock, random, transport } }: ClientProcess,
  options: QueueOptions<string>,
) {
  return connect(brokers, { clock, random, transport, onError: ignore }).queue<string>('jobs', {
    partitions: 1,
    ...options,
  });
}

const untilAborted = ({ signal }: QueueJob<string>): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('stopped'))));

const untilCount = (
  fixture: ClientFixture,
  queue: Queue<string>,
  state: 'dead' | 'delayed' | 'retrying',
  count: number,
) => fixture.until(async () => (await queue.counts())[state] === count);

/** A worker that knows nothing about the options of jobs. */
const plainConsumer = (fixture: ClientFixture) =>
  new ShareConsumer({
    ...fixture.process('plain').options,
    groupId: 'jobs',
    topics: ['jobs'],
    onError: ignore,
  });

async function restart(fixture: ClientFixture): Promise<void> {
  for (const host of fixture.hosts) host.end('kill');
  await fixture.pause(100);
  for (const host of fixture.hosts) host.start();
}

describe('the options of one job', () => {
  it('give it more or fewer attempts than its neighbors, and tell the handler which one is the last', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, { attempts: 2, backoff: 0 });
      await Promise.all([
        queue.add('', { name: 'fewer', attempts: 1 }),
        queue.add(''),
        queue.add('', { name: 'more', attempts: 4 }),
      ]);
      const runs: Record<string, boolean[]> = {};
      queue.process(
        ({ name = 'usual', isLastAttempt }) => {
          (runs[name] ??= []).push(isLastAttempt);
          throw new Error('failed');
        },
        { concurrency: 3 },
      );
      await untilCount(fixture, queue, 'dead', 3);
      expect(runs).to.deep.equal({ fewer: [true], usual: [false, true], more: [false, false, false, true] });
      const dead = await queue.list('dead');
      expect(dead.map(({ name, attempts }) => [name, attempts])).to.deep.equal([
        ['fewer', 1],
        [undefined, 2],
        ['more', 4],
      ]);
    }));

  it('apply to failures that a new leader gets before it has read the jobs @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, { attempts: 2, backoff: 0 });
      await queue.add('', { id: 'fewer', attempts: 1 });
      await queue.add('', { id: 'more', attempts: 3, backoff: [0, '1h'] });
      await queue.add('', { id: 'available', attempts: 3 });
      const failures: (() => void)[] = [];
      const worker = queue.process(
        ({ id, attempt }) =>
          new Promise((_, reject) => {
            const fail = (): void => reject(new Error('failed'));
            if (id === 'fewer' || (id === 'more' && attempt === 2)) failures.push(fail);
            else if (attempt === 2) void queue.pause().then(fail);
            else fail();
          }),
        { concurrency: 3 },
      );
      await fixture.until(async () => failures.length === 2 && (await queue.isPaused()));
      // A worker that is closing fetches nothing, which would make the leader read the jobs.
      void worker.close();
      await fixture.pause(1_000);
      await restart(fixture);
      for (const fail of failures) fail();
      await fixture.pause(20_000);
      const [fewer, more, available] = await Promise.all(
        ['fewer', 'more', 'available'].map((id) => queue.find(id)),
      );
      expect(fewer).to.include({ state: 'dead', attempts: 1 });
      expect(more).to.include({ state: 'retrying', attempts: 2 });
      expect(more!.dueAt!.getTime() - fixture.main.options.clock!.wallMs()).to.be.above(3_000_000);
      expect(available).to.include({ state: 'retrying', attempts: 2 });
    }));

  it('end an attempt after its timeout, also if that is longer than the limit of the worker @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, { attempts: 1 });
      await Promise.all([queue.add('short', { timeout: '1s' }), queue.add('long', { timeout: '70s' })]);
      const tookMs: Record<string, number> = {};
      queue.process(
        (job) => {
          const startedMs = fixture.nowMs;
          return untilAborted(job).finally(() => (tookMs[job.data] = fixture.nowMs - startedMs));
        },
        { concurrency: 2, maxProcessingTime: '10s' },
      );
      await fixture.pause(72_000);
      expect(tookMs['short']).to.be.closeTo(1_000, 50);
      expect(tookMs['long']).to.be.closeTo(70_000, 500);
      expect((await queue.list('dead'))[0]!.lastError).to.contain('longer than 1000 ms (timeout)');
    }));

  for (const hasFailover of [false, true]) {
    it(`make the broker end an attempt whose worker keeps renewing the lock${hasFailover ? ', after a failover @extended' : ''}`, () =>
      ClientFixture.run(async (fixture) => {
        const queue = queueIn(fixture.main, { backoff: '1h' });
        await queue.add('', { id: 'stuck', timeout: '40s' });
        let hasStarted = false;
        void plainConsumer(fixture).run(() => ((hasStarted = true), new Promise(ignore)));
        await fixture.until(() => hasStarted);
        await fixture.pause(1_000);
        if (hasFailover) await restart(fixture);
        await fixture.pause(38_000);
        expect(await queue.find('stuck')).to.include({ state: 'active' });
        await fixture.pause(hasFailover ? 25_000 : 4_000);
        const lastError = 'the attempt took longer than the timeout of the job';
        expect(await queue.find('stuck')).to.include({ state: 'retrying', attempts: 1, lastError });
      }));
  }

  it('spread retries with the jitter of the queue or their own', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, { backoff: '1000s', jitter: 0.5 });
      await Promise.all(Array.from({ length: 60 }, (_, at) => queue.add('', at < 10 ? { jitter: 0 } : {})));
      queue.process(() => Promise.reject(new Error('failed')), { concurrency: 60 });
      await untilCount(fixture, queue, 'retrying', 60);
      const nowMs = fixture.main.options.clock!.wallMs();
      const seconds = (await queue.list('retrying')).map(({ dueAt }) => (dueAt!.getTime() - nowMs) / 1_000);
      expect(Math.min(...seconds.slice(0, 10))).to.be.above(990);
      expect(Math.min(...seconds.slice(10))).to.be.within(490, 600);
      expect(Math.max(...seconds.slice(10))).to.be.within(900, 1_001);
    }));

  it('are validated by the client and by the broker', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, {});
      const errorOf = (options: object) => queue.add('', options).then(() => '', String);
      expect(await errorOf({ attempts: 0 })).to.contain('attempts is 0');
      expect(await errorOf({ jitter: 2 })).to.contain('jitter is 2');
      expect(await errorOf({ timeout: '8d' })).to.contain('timeout is 8d, above the maximum of 7d');
      expect(await errorOf({ name: '' })).to.contain("name is ''");
      for (const [option, value] of Object.entries({
        attempts: '101',
        backoff: '1s,x',
        jitter: '-1',
        timeout: '0',
        name: '',
      })) {
        const key = `tidemark.job.${option}`;
        expect(await errorOf({ headers: { [key]: value } })).to.contain(`${key} is "${value}", but must be`);
      }
      const cron = queue.cron('nightly', '0 3 * * *', '', { headers: { 'tidemark.job.attempts': 'x' } });
      expect(await cron.then(() => '', String)).to.contain('tidemark.job.attempts is "x"');
      expect(
        await errorOf({ headers: { 'tidemark.job.backoff': '1s, 1m', 'tidemark.job.timeout': '30s' } }),
      ).to.equal('');
    }));
});

describe('the next run of a job', () => {
  it('is chosen by the handler, with or without using an attempt @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, { attempts: 2, backoff: '1h', jitter: 1 });
      await queue.add('', { id: 'hook' });
      const errors = [
        new Postpone('20s'),
        new RetryAfter('5s'),
        new Postpone(0),
        new RetryAfter(0, { cause: 'busy' }),
      ];
      const runs: { attempt: number; atMs: number }[] = [];
      queue.process(({ attempt }) => {
        throw errors[runs.push({ attempt, atMs: fixture.nowMs }) - 1]!;
      });
      await untilCount(fixture, queue, 'delayed', 1);
      await restart(fixture);
      expect((await queue.list('delayed'))[0]).to.include({ id: 'hook', attempts: 0, lastError: undefined });
      await fixture.pause(30_000);
      expect(runs.map(({ attempt }) => attempt)).to.deep.equal([1, 1, 2, 2]);
      expect(runs[1]!.atMs - runs[0]!.atMs).to.be.closeTo(20_000, 500);
      expect(runs[2]!.atMs - runs[1]!.atMs).to.be.closeTo(5_000, 200);
      expect((await queue.find('hook'))!.lastError).to.contain('busy');
    }));

  it('is also chosen by a handler that returns its decision instead of throwing it', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, { backoff: '1h' });
      await queue.add('', { id: 'hook' });
      const decisions = [new Postpone(0), new RetryAfter(0), new UnrecoverableError('gone')];
      queue.process(() => decisions.shift());
      await untilCount(fixture, queue, 'dead', 1);
      expect(await queue.find('hook')).to.include({ attempts: 2, lastError: 'gone' });
    }));

  it('follows when a dead job is resent by its ID @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, { attempts: 1 });
      const [{ id }] = await Promise.all([queue.add(''), queue.add('', { id: 'junk' })]);
      const worker = queue.process(() => Promise.reject(new Error('failed')));
      await untilCount(fixture, queue, 'dead', 2);
      await worker.close();
      expect([await queue.resend(id), await queue.discard('junk')]).to.deep.equal([true, true]);
      for (const each of [id, 'junk', 'unknown']) expect(await queue.resend(each), each).to.equal(false);
      expect(await queue.counts()).to.include({ waiting: 1, dead: 0 });
    }));

  it('does not change when the job was added @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, { backoff: '1h' });
      const { id } = await queue.add('');
      queue.process((job) => {
        if (job.attempt === 1) throw new Error('failed');
      });
      await fixture.until(async () => (await queue.find(id))!.failures.length === 1);
      const retrying = (await queue.find(id))!;
      await queue.runNow(id);
      await queue.wait(id);
      const { addedAt } = (await queue.find(id))!;
      expect(retrying.addedAt).to.deep.equal(addedAt);
    }));

  it('is now if an operator says so, and that is stored @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = queueIn(fixture.main, { backoff: '1h' });
      await Promise.all([queue.add('', { id: 'later', delay: '1h' }), queue.add('', { id: 'failed' })]);
      const done: string[] = [];
      queue.process(({ id, attempt }) => {
        if (id === 'failed' && attempt === 1) throw new Error('failed');
        done.push(`${id} ${attempt}`);
      });
      await untilCount(fixture, queue, 'retrying', 1);
      await queue.pause();
      await queue.add('', { id: 'waiting' });
      const outcomes = await Promise.all(
        ['later', 'failed', 'waiting', 'unknown'].map((id) => queue.runNow(id)),
      );
      expect(outcomes).to.deep.equal([true, true, false, false]);
      await restart(fixture);
      await queue.resume();
      await fixture.until(() => done.length === 3);
      expect(done).to.have.members(['later 1', 'failed 2', 'waiting 1']);
    }));
});
