// A worker of QueueService continues its jobs through another broker.
import { expect } from 'chai';
import { jobDeliveryId } from '@tidemark/api';
import { connect } from '@tidemark/client';
import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import type { DeliveredJobOutput, WorkerStart } from '@tidemark/messages';
import { ClientFixture, ResumingWorker } from '@tidemark/simulation/fixtures';

const LOCK_MS = 4_000;

/** The worker has the only job, which has one attempt, through a broker that does not lead its partition. */
async function prepare(
  fixture: ClientFixture,
  start: WorkerStart = {},
  { attempts = 1, partitions = 1 } = {},
) {
  const { brokers, clock, random, transport } = fixture.main.options;
  const tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
  const queue = tidemark.queue<string>('jobs', { attempts, backoff: 0, partitions });
  await queue.add('a', { id: 'a' });
  await fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': `${LOCK_MS}` });
  const { leaderId } = (await fixture.admin.topics.describe('jobs')).partitions[0]!;
  const nodes = fixture.hosts.map((host, at) => ({ host, address: fixture.network.addresses[at]! }));
  const [own, other] = nodes.filter(({ host }) => host.id !== leaderId);
  const jobs: DeliveredJobOutput[] = [];
  const told: string[] = [];
  const worker = new ResumingWorker(
    fixture.process('gateway-worker'),
    { queue: 'jobs', ...start },
    ({ job, lost, confirmed, warning }) => {
      if (job) jobs.push(job);
      if (lost) told.push(`lost: ${lost.reason}`);
      if (warning) told.push(warning.message);
      for (const { alreadyEnded, error, duplicateJobs } of confirmed?.results ?? [])
        told.push(
          error?.message ?? (alreadyEnded ? 'already ended' : 'stored'),
          ...duplicateJobs.map((at) => `dropped ${at}`),
        );
    },
  );
  const first = worker.connect(own!.address);
  await fixture.until(() => jobs.length > 0);
  const confirmed = () => fixture.until(() => worker.unconfirmedCount === 0);
  const state = async () => queue.find('a').then((job) => `${job?.state} ${job?.attempts}`);
  const expectCompletion = async (): Promise<void> => {
    worker.finish(jobs[0]!);
    await confirmed();
    expect([told, jobs.length, await state()]).to.deep.equal([['stored'], 1, 'completed 1']);
  };
  return {
    tidemark,
    queue,
    worker,
    first,
    own: own!,
    other: other!,
    jobs,
    told,
    confirmed,
    state,
    expectCompletion,
  };
}

describe('a worker that resumes', () => {
  it('fences its old stream, and keeps its job for longer than a lock lasts', () =>
    ClientFixture.run(async (fixture) => {
      const { worker, first, other, expectCompletion } = await prepare(fixture, { resumeTimeoutMs: 1 });
      worker.connect(other.address);
      expect(await Promise.race([first.ended, fixture.pause(500)])).to.equal('FENCED_INSTANCE_ID');
      await fixture.pause(1.5 * LOCK_MS);
      await expectCompletion();
    }));

  it('gets a job that was on its way without an attempt, after a cut that has begun like a half-close @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { queue, worker, first, other, jobs } = await prepare(fixture, { slots: 2 });
      worker.detach();
      await queue.add('b', { id: 'b' });
      await fixture.pause(300);
      first.stream.end();
      await fixture.pause(100);
      first.stream.cancel();
      await fixture.pause(1_000);
      expect(await queue.counts()).to.include({ active: 2 });
      worker.connect(other.address);
      await fixture.pause(1_000);
      expect(jobs.map(({ id, attempt }) => `${id} ${attempt}`)).to.deep.equal(['a 1', 'b 1']);
    }));

  it('is not disturbed by an interrupted or a delayed stream @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { worker, own, other, expectCompletion } = await prepare(fixture);
      const delayed = worker.nextStart();
      worker.connect(other.address);
      worker.detach();
      await fixture.pause(300);
      worker.connect(own.address);
      await fixture.pause(300);
      const proxy = new ResumingWorker(fixture.process('gateway-proxy'), {}, () => undefined);
      expect(await proxy.connect(other.address, delayed).ended).to.equal('FENCED_INSTANCE_ID');
      await expectCompletion();
    }));

  it('is told of a cancellation during the gap @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { queue, worker, first, other, jobs, told, confirmed } = await prepare(fixture);
      first.stream.cancel();
      await queue.cancel('a');
      worker.connect(other.address);
      await fixture.until(() => told.length > 0);
      worker.finish(jobs[0]!);
      await confirmed();
      expect(told.join()).to.match(/^lost: .*the job was cancelled,already ended$/);
    }));

  it('adds a successor with the ID of its job, and learns of dropped jobs @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { queue, worker, other, jobs, told } = await prepare(fixture);
      const result = queue.wait('a');
      worker.connect(other.address);
      const followUps = [0, 1].map((revision) => ({ queue: 'jobs', job: { id: 'a', revision } }));
      worker.finish(jobs[0]!, { completed: { jobs: followUps } });
      await fixture.until(() => jobs.length === 2 && told.length > 0);
      expect([told, jobs[1]!.revision]).to.deep.equal([['stored', 'dropped 0'], 1]);
      worker.finish(jobs[1]!, { completed: { value: encodeUtf8('7') } });
      expect(await result).to.equal(7);
    }));

  it('gets no more time for its job @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { worker, other, told } = await prepare(fixture, { maxProcessingMs: 2_000 });
      await fixture.pause(1_500);
      worker.connect(other.address);
      await fixture.pause(700);
      expect(told.join()).to.match(/^lost: .*longer than 2000 ms/);
    }));

  it('cannot complete another job that has the offset of its own, as after a restore', () =>
    ClientFixture.run(async (fixture) => {
      const { worker, other, jobs, state } = await prepare(fixture);
      const resume = worker.nextStart().resume!;
      const ownerId = /stream:(.{22})/.exec(decodeUtf8(resume.resumeToken as Uint8Array))![1]!;
      const deliveryId = jobDeliveryId.encode(ownerId, {
        ...jobDeliveryId.decode(ownerId, '', jobs[0]!.deliveryId),
        recordEpoch: 77,
      });
      const { stream } = worker.connect(other.address, {
        queue: 'jobs',
        slots: 0,
        resume: { ...resume, deliveryIds: [deliveryId] },
      });
      stream.write({ update: { results: [{ deliveryId, completed: {} }] } });
      await fixture.pause(500);
      expect(await state()).to.equal('waiting 0');
    }));

  it('is refused with a wrong token, number or delivery ID @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { worker, other, jobs, expectCompletion } = await prepare(fixture);
      const { resume } = worker.nextStart();
      const { deliveryId } = jobs[0]!;
      for (const start of [
        { queue: 'others', resume: { ...resume } },
        { resume: { ...resume, streamNumber: 0 } },
        { resume: { ...resume, resumeToken: deliveryId } },
        { resume: { ...resume, deliveryIds: [deliveryId.subarray(0, -1)] } },
        { resume: { ...resume, deliveryIds: [deliveryId, deliveryId] } },
      ])
        expect(await worker.connect(other.address, { queue: 'jobs', ...start }).ended).to.equal(
          'INVALID_REQUEST',
        );
      worker.connect(other.address);
      await expectCompletion();
    }));

  it('gets an expired lock back if no other worker has taken the job @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { worker, first, other, state, expectCompletion } = await prepare(
        fixture,
        { resumeTimeoutMs: 1 },
        { attempts: 2 },
      );
      first.stream.cancel();
      await fixture.until(async () => (await state()) === 'retrying 1');
      worker.connect(other.address);
      await expectCompletion();
    }));

  it('does not wait for a leader that has stopped responding @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { worker, own, other, expectCompletion } = await prepare(fixture);
      fixture.isolateBroker(fixture.hosts.find((host) => host !== own.host && host !== other.host)!);
      const startMs = fixture.nowMs;
      worker.connect(other.address);
      await expectCompletion();
      expect(fixture.nowMs - startMs).to.be.below(8_000);
    }));

  it('continues a job of a bound topic, and a request whose caller gets the failure @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { tidemark, queue, worker, other, jobs, told, confirmed } = await prepare(
        fixture,
        { slots: 3 },
        { attempts: 5 },
      );
      await queue.bind('orders', '#');
      await tidemark.topic('orders').send('b', { routingKey: 'eu' });
      const reply = queue.request('c').catch(String);
      await fixture.until(() => jobs.length === 3);
      worker.connect(other.address);
      for (const job of jobs)
        worker.finish(
          job,
          decodeUtf8(job.data) === '"c"' ? { failed: { error: 'sold out' } } : { completed: {} },
        );
      await confirmed();
      expect([told.join(), await reply]).to.deep.equal(['stored,stored,stored', 'HandlerError: sold out']);
    }));

  it('keeps its job through a restart of all brokers @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { worker, other, expectCompletion } = await prepare(fixture);
      await fixture.restartBrokers();
      while (await Promise.race([worker.connect(other.address).ended, fixture.pause(2_000)]))
        await fixture.pause(100);
      await expectCompletion();
    }));

  it('gets the jobs of all partitions without waiting for the session of its crashed broker @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { queue, worker, own, other, jobs } = await prepare(fixture, { slots: 100 }, { partitions: 12 });
      own.host.end('kill');
      worker.connect(other.address);
      await Promise.all(Array.from({ length: 40 }, (_, at) => queue.add('b', { key: `${at}` })));
      await fixture.pause(3_000);
      expect(jobs).to.have.length(41);
    }));

  for (const cause of ['cut', 'crash']) {
    it(`commits follow-ups once, whenever a ${cause} interrupts their transaction @extended`, async () => {
      for (let delayMs = 0; delayMs <= 40; delayMs += 4) {
        await ClientFixture.run(async (fixture) => {
          const { tidemark, worker, first, own, other, jobs, told, confirmed, state } =
            await prepare(fixture);
          const next = tidemark.queue('next');
          await tidemark.transaction((transaction) => next.add(0, { transaction }));
          worker.finish(jobs[0]!, {
            completed: { jobs: [{ queue: 'next', job: { data: encodeUtf8('1') } }] },
          });
          worker.detach();
          await fixture.pause(delayMs);
          if (cause === 'cut') first.stream.cancel();
          else own.host.end('kill');
          worker.connect(other.address);
          await confirmed();
          expect(told.at(-1)).to.be.oneOf(['stored', 'already ended']);
          await fixture.until(
            async () => (await next.list('waiting')).length >= 2 && (await state()) === 'completed 1',
          );
          expect(await next.list('waiting')).to.have.length(2);
        });
      }
    });
  }
});

describe('the job of a worker that does not resume', () => {
  it('stays locked for resume_timeout_ms, and then uses an attempt @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { first, state } = await prepare(fixture, { resumeTimeoutMs: 1_500 });
      first.stream.cancel();
      await fixture.pause(1_200);
      expect(await state()).to.equal('active 1');
      await fixture.pause(800);
      expect(await state()).to.equal('dead 1');
    }));

  it('uses no attempt if its broker has crashed @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { queue, own } = await prepare(fixture);
      await fixture.pause(2 * LOCK_MS);
      own.host.end('kill');
      expect(await new Promise((resolve) => queue.process(({ attempt }) => resolve(attempt)))).to.equal(1);
    }));
});
