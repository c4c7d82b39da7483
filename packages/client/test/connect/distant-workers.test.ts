// Workers that are far from their brokers fetch ahead, but keep no job from a worker that could run it.
import { expect } from 'chai';
import type { QueueOptions } from '@tidemark/client';
import { queueService } from '@tidemark/grpc';
import {
  application,
  atDistance,
  contextsOf,
  range,
  stub,
  type ClientFixture,
} from '@tidemark/simulation/fixtures';

async function fill(fixture: ClientFixture, count: number, options: QueueOptions<number> = {}) {
  const queue = application(fixture, 'adder').queue<number>('jobs', { partitions: 1, ...options });
  await Promise.all(range(count).map((at) => queue.add(at)));
  return queue;
}

const newWorker = () => ({ jobMs: 10, startsMs: [] as number[], attempts: new Set<number>() });
type Worker = ReturnType<typeof newWorker>;

function runJob(fixture: ClientFixture, worker: Worker, attempt: number): Promise<void> {
  worker.startsMs.push(fixture.nowMs);
  worker.attempts.add(attempt);
  return fixture.pause(worker.jobMs);
}

function nodeWorker(fixture: ClientFixture, name: string, concurrency = 10): Worker {
  const worker = newWorker();
  application(fixture, name)
    .queue('jobs')
    .process(({ attempt }) => runJob(fixture, worker, attempt), { concurrency });
  return worker;
}

function stubWorker(fixture: ClientFixture): Worker {
  const worker = newWorker();
  const stream = stub(fixture).stream(queueService.ProcessJobs);
  stream.on('data', ({ job }) => {
    if (!job) return;
    const results = [{ deliveryId: job.deliveryId, completed: {} }];
    void runJob(fixture, worker, job.attempt).then(() => stream.write({ update: { results } }));
  });
  stream.write({ start: { queue: 'jobs', slots: 10 } });
  return worker;
}

async function startsInNextSecond(fixture: ClientFixture, ...workers: Worker[]): Promise<number[]> {
  const before = workers.map(({ startsMs }) => startsMs.length);
  await fixture.pause(1_000);
  return workers.map(({ startsMs }, at) => startsMs.length - before[at]!);
}

// A slot of ProcessJobs is also idle for one round trip after each job, so it can run only 25 jobs per
// second.
const KINDS = [
  { kind: 'Queue.process', start: nodeWorker, rate: 850 },
  { kind: 'ProcessJobs', start: stubWorker, rate: 210 },
];

for (const { kind, start, rate } of KINDS) {
  describe(`a distant worker with ${kind} @extended`, () => {
    for (const partitions of [1, 3]) {
      it(
        `keeps its slots busy, and so does one that joins, with ${partitions} partitions`,
        atDistance(async (fixture) => {
          const queue = application(fixture, 'adder').queue('jobs', { partitions });
          await Promise.all(range(8 * rate).map((at) => queue.add(at, { id: `job-${at}` })));
          const first = start(fixture, 'first');
          await fixture.until(() => first.startsMs.length > rate / 2);
          const second = start(fixture, 'second');
          await fixture.until(() => second.startsMs.length > rate / 2);
          for (const count of await startsInNextSecond(fixture, first, second))
            expect(count).to.be.above(rate);
        }),
      );
    }

    it(
      'gives its waiting jobs to others when its jobs become slow',
      atDistance(async (fixture) => {
        await fill(fixture, 2 * rate);
        const workers = [start(fixture, 'first'), start(fixture, 'second')];
        const left = () => workers.reduce((sum, { startsMs }) => sum - startsMs.length, 2 * rate);
        await fixture.until(() => left() < rate / 3);
        workers[0]!.jobMs = 60_000;
        const slowMs = fixture.nowMs;
        await fixture.until(() => left() === 0);
        expect(fixture.nowMs - slowMs).to.be.below(1_000);
        expect([...workers[1]!.attempts]).to.deep.equal([1]);
      }),
    );

    it(
      'loses its waiting jobs to drain()',
      atDistance(async (fixture) => {
        const queue = await fill(fixture, 4 * rate);
        const worker = start(fixture, 'worker');
        await fixture.until(() => worker.startsMs.length > rate / 2);
        await queue.drain();
        expect(await startsInNextSecond(fixture, worker)).to.deep.equal([0]);
        expect(await queue.counts()).to.include({ waiting: 0, active: 0 });
      }),
    );

    it(
      'starts no job after pause() has resolved',
      atDistance(async (fixture) => {
        const queue = await fill(fixture, 2 * rate);
        const worker = start(fixture, 'worker');
        await fixture.until(() => worker.startsMs.length > rate / 2);
        // The jobs that it has fetched now last for longer than the call.
        worker.jobMs = 60;
        await queue.pause();
        expect(await startsInNextSecond(fixture, worker)).to.deep.equal([0]);
        await queue.resume();
        await fixture.until(() => worker.startsMs.length === 2 * rate);
        expect([...worker.attempts]).to.deep.equal([1]);
      }),
    );
  });
}

describe('a distant worker @extended', () => {
  for (const call of ['pause', 'drain'] as const) {
    it(
      `starts no job after ${call}() although it is cut off`,
      atDistance(async (fixture) => {
        const queue = await fill(fixture, 500);
        fixture.setRoundTrips({ clientMs: 150 });
        const worker = nodeWorker(fixture, 'worker', 2);
        await fixture.until(() => worker.startsMs.length > 200);
        fixture.isolate('worker');
        fixture.setRoundTrips({});
        worker.jobMs = 60;
        await (call === 'pause' ? fixture.admin.queues.alter('jobs', { paused: true }) : queue.drain());
        expect(await startsInNextSecond(fixture, worker)).to.deep.equal([0]);
      }),
    );
  }

  it(
    'starts no job that has expired while it waited',
    atDistance(async (fixture) => {
      const queue = await fill(fixture, 1);
      const expiresMs = fixture.nowMs + 4_000;
      const headers = { 'tidemark.expire.at': `${Math.floor(fixture.main.clock.wallMs()) + 4_000}` };
      await fixture.configureGroup('jobs', { 'share.expiration.enable': 'true' });
      await Promise.all(range(500).map((at) => queue.add(at, { headers })));
      const worker = nodeWorker(fixture, 'worker', 1);
      await fixture.pause(expiresMs - fixture.nowMs);
      worker.jobMs = 40;
      await fixture.pause(1_000);
      expect(worker.startsMs.at(-1)! - expiresMs).to.be.within(-50, 150);
    }),
  );

  it(
    'does not fetch ahead if jobs have a time to live',
    atDistance(async (fixture) => {
      const queue = await fill(fixture, 200);
      await fixture.configureGroup('jobs', { 'share.record.ttl.ms': '3600000' });
      const worker = nodeWorker(fixture, 'worker', 1);
      await fixture.until(() => worker.startsMs.length > 20);
      expect((await queue.counts()).active).to.be.below(3);
    }),
  );

  it(
    'uses no attempts of its waiting jobs if it is lost',
    atDistance(async (fixture) => {
      const queue = await fill(fixture, 150, { attempts: 1 });
      await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': '2000' });
      const worker = nodeWorker(fixture, 'worker', 1);
      await fixture.until(() => worker.startsMs.length > 60);
      fixture.isolate('worker');
      expect((await queue.counts()).active).to.be.above(10);
      await fixture.pause(3_000);
      const { active, dead } = await queue.counts();
      expect(active + dead).to.be.at.most(1);
    }),
  );

  it(
    'does not use up maxActive with jobs that wait',
    atDistance(async (fixture) => {
      const queue = await fill(fixture, 200, { maxActive: 20 });
      const worker = nodeWorker(fixture, 'worker', 1);
      await fixture.until(() => worker.startsMs.length > 20);
      expect((await queue.counts()).active).to.be.below(3);
    }),
  );

  it(
    'is charged for the large jobs that its broker has fetched ahead, until they are released',
    atDistance(async (fixture) => {
      const queue = application(fixture, 'adder').queue('jobs', { partitions: 1 });
      await Promise.all(range(400).map(() => queue.add('x'.repeat(4_000))));
      const readBytes = () =>
        Math.max(...contextsOf(fixture).map(({ memoryShares }) => memoryShares.data.read.buffers.usedBytes));
      const worker = stubWorker(fixture);
      await fixture.until(() => worker.startsMs.length > 200);
      worker.jobMs = 60_000;
      await fixture.pause(150);
      // Ten slots get 320 KB, which the last batch of a fetch can exceed.
      expect(readBytes()).to.be.within(50_000, 700_000);
      await fixture.pause(1_000);
      expect(readBytes()).to.equal(0);
      expect((await queue.counts()).active).to.equal(10);
    }),
  );

  it(
    'keeps to a rate limit',
    atDistance(async (fixture) => {
      await fill(fixture, 200, { rateLimit: { max: 50, per: '1s' } });
      const { startsMs } = nodeWorker(fixture, 'worker', 1);
      await fixture.until(() => startsMs.length === 200);
      expect(Math.min(...startsMs.slice(50).map((ms, at) => ms - startsMs[at]!))).to.be.at.least(1_000);
    }),
  );
});
