// Job IDs of `Queue`. `JobIdLoad` tests them with random faults, and
// `packages/server/broker/test/job-ids.test.ts` with ACLs and limits.
import { expect } from 'chai';
import { connect, Producer, UnrecoverableError, type Queue, type Tidemark } from '@tidemark/client';
import { ClientFixture, failureOf, type ClientProcess } from '@tidemark/simulation/fixtures';

const connected = ({ options: { brokers, clock, random, transport } }: ClientProcess): Tidemark =>
  connect(brokers, { clock, random, transport, onError: () => undefined });

const scenario = (body: (fixture: ClientFixture, tidemark: Tidemark) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run((fixture) => body(fixture, connected(fixture.process('application'))));

/** Starts a worker, and returns the data of the jobs that it has run. */
function work(queue: Queue<string>): string[] {
  const done: string[] = [];
  queue.process(({ data }) => done.push(data), { concurrency: 20 });
  return done;
}

const isDuplicate = async (queue: Queue<string>, id: string): Promise<boolean | undefined> =>
  (await queue.add(`${id} again`, { id, key: 'another' })).isDuplicate;

describe('job IDs', () => {
  it(
    'let one of many concurrent adds through, whatever their partition, and keep the order of a key @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { partitions: 3 });
      await queue.add('first', { key: 'ann' });
      const others = [1, 2, 3, 4, 5].map((at) => connected(fixture.process(`p${at}`)).queue<string>('jobs'));
      const adds = Array.from({ length: 50 }, (_, at) =>
        others[at % 5]!.add('once', {
          id: 'x',
          key: `k${at}`,
          priority: at % 10,
          delay: at % 2 === 0 ? 300 : undefined,
        }),
      );
      expect((await Promise.all(adds)).filter((result) => result.isDuplicate === false)).to.have.length(1);
      const ordered = ['a', undefined, 'x', 'b', 'a', undefined];
      const results = await Promise.all(ordered.map((id, at) => queue.add(`${at}`, { id, key: 'ann' })));
      expect(results.map((result) => result.isDuplicate)).to.deep.equal([
        false,
        false,
        true,
        false,
        true,
        false,
      ]);
      await fixture.configureGroup('jobs', { 'share.order': 'none' });
      await fixture.admin.topics.createPartitions({ name: 'jobs', totalCount: 4 });
      await fixture.configureGroup('jobs', { 'share.order': 'key' });
      const producer = new Producer(fixture.main.options);
      const record = { topic: 'jobs', partition: 3, value: '"raw"', headers: { 'tidemark.job.id': 'x' } };
      expect(await producer.send(record)).to.include({ isDuplicateJob: true });
      expect(await isDuplicate(tidemark.queue('others'), 'x')).to.equal(false);
      const done: string[] = [];
      queue.process(({ data, id }) => done.push(`${data} ${id.startsWith('@') ? '-' : id}`));
      await fixture.pause(2_000);
      expect(done.filter((each) => each !== 'once x')).to.deep.equal(['first -', '0 a', '1 -', '3 b', '5 -']);
      expect(done).to.have.length(6);
      await fixture.admin.queues.delete('jobs');
      expect(await isDuplicate(connected(fixture.process('later')).queue('jobs'), 'x')).to.equal(false);
      expect(await failureOf(queue.add('', { id: 'ä'.repeat(129) }))).to.include(
        '258 bytes, above the maximum of 256',
      );
    }),
  );

  it(
    'stay taken within the window and while the job is unfinished, also after a restart @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { deduplicationWindow: '3s', backoff: '1h' });
      await queue.add('delayed', { id: 'delayed', delay: '1h' });
      await queue.add('done', { id: 'done' });
      await queue.add('failing', { id: 'failing' });
      await fixture.pause(3_500);
      expect(await isDuplicate(queue, 'done')).to.equal(true);
      let started = 0;
      queue.process(({ data }) => {
        started++;
        if (data === 'failing') throw new Error('try later');
      });
      await queue.add('recent', { id: 'recent' });
      await fixture.until(() => started === 3);
      await fixture.pause(200);
      expect([await isDuplicate(queue, 'done'), await isDuplicate(queue, 'recent')]).to.deep.equal([
        false,
        true,
      ]);
      expect(await queue.cancel('recent')).to.equal('finished');
      await fixture.pause(7_000);
      await fixture.restartBrokers();
      const ids = ['delayed', 'failing', 'recent'];
      const found = await Promise.all(ids.map((id) => queue.find(id)));
      expect(found.map((job) => job && `${job.data} ${job.state}`)).to.deep.equal([
        'delayed delayed',
        'failing retrying',
        'recent completed',
      ]);
      expect(await Promise.all(ids.map((id) => isDuplicate(queue, id)))).to.deep.equal([true, true, false]);
      expect([await queue.cancel('delayed'), await queue.cancel('failing')]).to.deep.equal([
        'cancelled',
        'cancelled',
      ]);
      expect([await queue.cancel('failing'), await queue.cancel('unknown')]).to.deep.equal([
        'not-found',
        'not-found',
      ]);
    }),
  );

  it(
    'are free after a cancellation, which holds without a worker and after a restart @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      // So many separate ranges do not fit into one page of the stored state.
      const ids = Array.from({ length: 300 }, (_, at) => `${at}`);
      await Promise.all(ids.map((id) => queue.add(id, { id })));
      await queue.add('delayed', { id: 'delayed', delay: '3s' });
      const cancelled = ['delayed', ...ids.filter((_, at) => at % 2 === 0)];
      expect(new Set(await Promise.all(cancelled.map((id) => queue.cancel(id))))).to.deep.equal(
        new Set(['cancelled']),
      );
      expect(await queue.counts()).to.include({ waiting: 150, delayed: 0 });
      expect((await queue.list('waiting', { limit: 2 })).map(({ id }) => id)).to.deep.equal(['1', '3']);
      expect(await queue.find('0')).to.include({ state: 'cancelled' });
      expect(await isDuplicate(queue, '0')).to.equal(false);
      await fixture.restartBrokers();
      const again = await Promise.all(['0', '1', '2', 'delayed'].map((id) => isDuplicate(queue, id)));
      expect(again).to.deep.equal([true, true, false, false]);
      const done = work(queue);
      await fixture.until(() => done.length >= 153);
      await fixture.pause(2_000);
      expect(done).to.have.members([
        ...ids.filter((_, at) => at % 2 === 1),
        '0 again',
        '2 again',
        'delayed again',
      ]);
    }),
  );

  it(
    'release the key of a cancelled one',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { backoff: '1h' });
      await Promise.all(['slow', 'blocked', 'last'].map((id) => queue.add(id, { id, key: 'ann' })));
      const started: string[] = [];
      queue.process(async ({ data }) => {
        started.push(data);
        await fixture.pause(500);
        throw new Error('try later');
      });
      await fixture.until(() => started.length > 0);
      expect(await queue.cancel('blocked')).to.equal('cancelled');
      await fixture.pause(1_000);
      const outcomes = await Promise.all([queue.cancel('slow'), queue.cancel('slow')]);
      expect(outcomes).to.have.members(['cancelled', 'not-found']);
      await fixture.until(() => started.length > 1);
      expect(started).to.deep.equal(['slow', 'last']);
      await queue.add('delayed', { id: 'delayed', delay: '1h' });
      await fixture.admin.schedules.cancel((await fixture.admin.queues.locateJob('jobs', 'delayed'))!);
      expect(await isDuplicate(queue, 'delayed')).to.equal(false);
    }),
  );

  it(
    'find a dead job, and its copy after a resend @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { deduplicationWindow: 0 });
      const id = "ann's";
      await queue.add('bad', { id });
      const worker = queue.process(() => Promise.reject(new UnrecoverableError('no address')));
      await fixture.until(async () => (await queue.counts()).dead === 1);
      await worker.close();
      const dead = await queue.find(id);
      expect(dead).to.include({ id, data: 'bad', state: 'dead' });
      await queue.resend(dead!);
      await fixture.until(async () => (await queue.find(id))?.state === 'waiting');
      expect([await isDuplicate(queue, id), await queue.cancel(id)]).to.deep.equal([true, 'cancelled']);
      expect(await queue.counts()).to.deep.equal({ waiting: 0, delayed: 0, active: 0, retrying: 0, dead: 0 });
    }),
  );

  it(
    'give the same result if the response to an add is lost @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs');
      await queue.add('old', { id: 'old' });
      await queue.add('', { delay: '1h' });
      let restarted: Promise<void> | undefined;
      fixture.onCommitted((topic) => {
        if (topic !== 'jobs' || restarted !== undefined) return;
        fixture.isolate('application');
        restarted = fixture.pause(1).then(async () => {
          await fixture.restartBrokers();
          fixture.network.heal();
        });
      });
      const adds = [
        queue.add('new', { id: 'new' }),
        queue.add('again', { id: 'old' }),
        queue.add('later', { id: 'later', delay: 1 }),
      ];
      expect((await Promise.all(adds)).map((result) => result.isDuplicate)).to.deep.equal([
        false,
        true,
        false,
      ]);
      expect(restarted).to.not.equal(undefined);
      const done = work(queue);
      await fixture.until(() => done.length >= 3);
      expect(done).to.have.members(['old', 'new', 'later']);
    }),
  );

  it(
    'count only in transactions that commit, and do not fail them @extended',
    scenario(async (fixture, tidemark) => {
      const queue = tidemark.queue<string>('jobs', { partitions: 2 });
      await queue.add('old', { id: 'old' });
      const crashing = fixture.process('crashing');
      const config = { 'transactional.id': 'crashing', 'transaction.timeout.ms': 2_000 };
      void new Producer({ ...crashing.options, config }).transaction(async (transaction) => {
        await transaction.send({ topic: 'jobs', value: '"lost"', headers: { 'tidemark.job.id': 'x' } });
        crashing.kill();
        await new Promise(() => undefined);
      });
      await fixture.pause(1_000);
      expect(await isDuplicate(queue, 'x')).to.equal(false);
      // Each transaction takes one ID first, and then waits for the other one.
      const commits = [0, 1, 2, 3].map((at) => {
        const other = connected(fixture.process(`p${at}`));
        const jobs = other.queue<string>('jobs');
        return other.transaction(async (transaction) => {
          for (const [index, id] of ['a', 'b', 'c', 'd', 'old', 'a'].entries())
            await jobs.add(id, { id, key: `${at + index}`, transaction });
          await jobs.add(`plain ${at}`, { transaction });
        });
      });
      await Promise.all(commits);
      const done = work(queue);
      await fixture.pause(2_000);
      expect(done).to.have.members([
        'old',
        'x again',
        'a',
        'b',
        'c',
        'd',
        'plain 0',
        'plain 1',
        'plain 2',
        'plain 3',
      ]);
    }),
  );
});
