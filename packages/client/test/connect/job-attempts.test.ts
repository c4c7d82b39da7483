// A job uses an attempt if its handler fails or its worker dies, and in no other way.
import { expect } from 'chai';
import { connect, ShareConsumer, type Queue, type QueueJob } from '@tidemark/client';
import { ClientFixture, type ClientProcess } from '@tidemark/simulation/fixtures';

const LOCK_MS = 4_000;
const ignore = (): void => undefined;

function connected({ options: { brokers, clock, random, transport } }: ClientProcess) {
  return connect(brokers, { clock, random, transport, onError: ignore });
}

const queueIn = (process: ClientProcess): Queue<string> => connected(process).queue<string>('jobs');

/** A queue with one job. */
async function prepare(fixture: ClientFixture, attempts: number, lockMs = LOCK_MS): Promise<Queue<string>> {
  const queue = connected(fixture.main).queue<string>('jobs', { attempts, backoff: 0, partitions: 1 });
  await queue.add('report');
  await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': `${lockMs}` });
  return queue;
}

const untilAborted = ({ signal }: QueueJob<string>): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('stopped'))));

/** Starts another worker, and waits until no job is unfinished. */
async function outcome(fixture: ClientFixture, queue: Queue<string>) {
  const repeated: number[] = [];
  queue.process(({ attempt }) => repeated.push(attempt));
  await fixture.until(async () => {
    const { waiting, active, retrying } = await queue.counts();
    return waiting + active + retrying === 0;
  });
  return { repeated, dead: (await queue.counts()).dead };
}

async function outage(fixture: ClientFixture, ms: number): Promise<void> {
  for (const host of fixture.hosts) host.end('kill');
  await fixture.pause(ms);
  for (const host of fixture.hosts) host.start();
}

describe('a clean shutdown', () => {
  const handlers = {
    'throws when its signal is aborted': untilAborted,
    'returns when its signal is aborted': (job: QueueJob<string>) => untilAborted(job).catch(ignore),
    'ignores its signal': () => new Promise(ignore),
  };
  for (const [at, [name, handler]] of Object.entries(handlers).entries()) {
    it(`uses no attempt of a handler that ${name}${at === 0 ? '' : ' @extended'}`, () =>
      ClientFixture.run(async (fixture) => {
        const queue = await prepare(fixture, 1, 30_000);
        for (const concurrency of [1, 5]) {
          const tidemark = connected(fixture.process(`worker ${concurrency}`));
          let hasStarted = false;
          tidemark
            .queue<string>('jobs')
            .process((job) => ((hasStarted = true), handler(job)), { concurrency });
          await fixture.until(() => hasStarted);
          await fixture.pause(500);
          await tidemark.close({ timeout: 0 });
        }
        const closedMs = fixture.nowMs;
        expect(await outcome(fixture, queue)).to.deep.equal({ repeated: [1], dead: 0 });
        expect(fixture.nowMs - closedMs).to.be.below(5_000);
      }));
  }

  it('uses the attempt of a handler that fails meanwhile @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = await prepare(fixture, 1);
      const tidemark = connected(fixture.process('worker'));
      let closed: Promise<void> | undefined;
      tidemark.queue('jobs').process(async ({ signal }) => {
        closed = tidemark.close({ timeout: '2s' });
        await fixture.pause(500);
        throw new Error(`no luck, ${signal.aborted}`);
      });
      await fixture.until(() => closed !== undefined);
      await closed;
      expect(await outcome(fixture, queue)).to.deep.equal({ repeated: [], dead: 1 });
    }));

  it('of a ShareConsumer uses an attempt only if the job may be its cause @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = await prepare(fixture, 5);
      for (const cause of ['signal', 'exception', 'crash']) {
        const { options } = fixture.process(cause);
        const consumer = new ShareConsumer({ ...options, groupId: 'jobs', topics: ['jobs'] });
        const jobs = consumer.records();
        const { value: job } = await jobs.next();
        expect(job!.deliveryCount, cause).to.equal(cause === 'crash' ? 2 : 1);
        await fixture.pause(500);
        if (cause === 'exception') await jobs.return();
        await consumer.close({ hasCrashed: cause === 'crash' });
      }
      expect(await outcome(fixture, queue)).to.deep.equal({ repeated: [3], dead: 0 });
    }));
});

describe('an outage of the brokers that is longer than the lock', () => {
  for (const [when, jobMs] of [
    ['during it', 2 * LOCK_MS],
    ['long after it @extended', 10 * LOCK_MS],
  ] as const) {
    it(`does not repeat a job that ends ${when}`, () =>
      ClientFixture.run(async (fixture) => {
        const queue = await prepare(fixture, 2);
        let starts = 0;
        queueIn(fixture.process('worker')).process(() => (starts++, fixture.pause(jobMs)), {
          concurrency: 2,
        });
        await fixture.until(() => starts === 1);
        await fixture.pause(500);
        await outage(fixture, 3 * LOCK_MS);
        expect([await outcome(fixture, queue), starts]).to.deep.equal([{ repeated: [], dead: 0 }, 1]);
      }));
  }

  it('uses no attempt of a handler that stops because of it @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = await prepare(fixture, 1);
      const attempts: number[] = [];
      queueIn(fixture.process('worker')).process((job) =>
        attempts.push(job.attempt) === 1 ? untilAborted(job) : undefined,
      );
      await fixture.until(() => attempts.length === 1);
      await fixture.pause(500);
      await outage(fixture, 3 * LOCK_MS);
      const { repeated, dead } = await outcome(fixture, queue);
      expect([[...attempts, ...repeated], dead]).to.deep.equal([[1, 1], 0]);
    }));
});

describe('a lock that expires @extended', () => {
  for (const attempts of [1, 2]) {
    for (const afterMs of [0, 500]) {
      it(`does not void the result of a worker that freezes after ${afterMs} ms, with ${attempts} attempts`, () =>
        ClientFixture.run(async (fixture) => {
          const queue = await prepare(fixture, attempts);
          const worker = fixture.process('worker');
          let [starts, ends] = [0, 0];
          const handler = async (): Promise<void> => {
            starts += 1;
            await worker.pause(afterMs);
            worker.clock.pause();
            // The group removes the worker, too.
            void fixture.pause(3 * LOCK_MS).then(() => worker.clock.resume());
            await worker.pause(afterMs + 10);
            ends += 1;
          };
          queueIn(worker).process(handler, { concurrency: 2 });
          await fixture.until(() => ends === 1);
          await fixture.pause(500);
          expect([await outcome(fixture, queue), starts]).to.deep.equal([{ repeated: [], dead: 0 }, 1]);
        }));
    }
  }

  it('uses an attempt of a job that kills its worker, until it is dead', () =>
    ClientFixture.run(async (fixture) => {
      const queue = await prepare(fixture, 2);
      const attempts: number[] = [];
      for (const round of [1, 2]) {
        const worker = fixture.process(`worker ${round}`);
        queueIn(worker).process(async ({ attempt }) => {
          attempts.push(attempt);
          await worker.pause(300);
          worker.kill();
          await worker.pause(1);
        });
        await fixture.until(() => attempts.length === round);
      }
      expect([await outcome(fixture, queue), attempts]).to.deep.equal([{ repeated: [], dead: 1 }, [1, 2]]);
    }));

  it('uses an attempt of a job that always freezes its worker and then stops', () =>
    ClientFixture.run(async (fixture) => {
      const queue = await prepare(fixture, 2);
      const worker = fixture.process('worker');
      queueIn(worker).process(async (job) => {
        const stopped = untilAborted(job);
        await worker.pause(300);
        worker.clock.pause();
        void fixture.pause(1.5 * LOCK_MS).then(() => worker.clock.resume());
        await stopped;
      });
      await fixture.until(async () => (await queue.counts()).dead === 1);
    }));
});

describe('a job that crashes its worker', () => {
  for (const [attempts, crashMs, neighborMs] of [
    [2, 0, 500],
    [3, 0, 500],
    [3, 300, 2 * LOCK_MS],
    [3, LOCK_MS / 2, 2 * LOCK_MS],
  ] as const)
    it(`after ${crashMs} ms dies alone, with ${attempts} attempts and neighbors of ${neighborMs} ms${attempts === 2 ? '' : ' @extended'}`, () =>
      ClientFixture.run(
        async (fixture) => {
          const queue = await prepare(fixture, 5);
          await queue.add('neighbor', { attempts });
          const startWorker = (round: number): void => {
            const worker = fixture.process(`worker ${round}`);
            const handler = async ({ data }: QueueJob<string>): Promise<void> => {
              if (data !== 'crash') return worker.pause(neighborMs);
              if (crashMs > 0) await worker.pause(crashMs);
              worker.kill();
              startWorker(round + 1);
              await worker.pause(1);
            };
            queueIn(worker).process(handler, { concurrency: 10 });
          };
          startWorker(1);
          await fixture.until(async () => (await queue.counts()).active === 2);
          await queue.add('neighbor', { attempts });
          await fixture.pause(200);
          await queue.add('crash', { attempts });
          await fixture.until(async () => {
            const { waiting, active, retrying } = await queue.counts();
            return waiting + active + retrying === 0;
          });
          expect((await queue.list('dead')).map(({ data }) => data)).to.deep.equal(['crash']);
        },
        { maxEvents: 2_000_000 },
      ));
});
