// No job, result or report stops a worker or a listener of QueueService, and a bad one affects only its job.
// A resumed worker follows the same rules as a running one, and a stuck queue does not stop the others.
import { expect } from 'chai';
import { UnrecoverableError } from '@tidemark/client';
import { encodeUtf8 } from '@tidemark/core';
import { queueService, type CallDefinition } from '@tidemark/grpc';
import type { ConfirmedResultOutput, DeliveredJobOutput, JobResult, WorkerStart } from '@tidemark/messages';
import { JOB_LIMITS } from '@tidemark/record';
import { ClientFixture, CommitScenario, PlainCaller, ResumingWorker } from '@tidemark/simulation/fixtures';

const MIB = 1024 * 1024;
const SMALL_LIMIT = 64 * 1024;

const json = (bytes: number): Uint8Array => encodeUtf8(`"${'x'.repeat(bytes - 2)}"`);
const ids = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

function scenario(title: string, body: (s: CommitScenario, fixture: ClientFixture) => Promise<void>): void {
  const options = { segmentBytes: 20 * MIB, maxEvents: 2_000_000, hasDefaultTimeouts: true };
  it(title, () => ClientFixture.run((fixture) => body(new CommitScenario(fixture), fixture), options));
}

function unary<I, O>(fixture: ClientFixture, method: CallDefinition<I, O>, request: NoInfer<I>): Promise<O> {
  return fixture.main.options.transport!(fixture.network.addresses[0]!).unary(method, request);
}

/** Resolves when the worker has `count` jobs. */
async function work(fixture: ClientFixture, count: number, start: WorkerStart = {}) {
  const seen = {
    jobs: [] as DeliveredJobOutput[],
    confirmed: [] as ConfirmedResultOutput[],
    warnings: [] as string[],
    maxBytes: 0,
  };
  const worker = new ResumingWorker(fixture.main, { queue: 'orders', slots: count, ...start }, (response) => {
    const { job, confirmed, warning } = response;
    seen.maxBytes = Math.max(seen.maxBytes, queueService.ProcessJobs.responseSerialize(response).length);
    if (job) seen.jobs.push(job);
    if (warning) seen.warnings.push(warning.message);
    seen.confirmed.push(...(confirmed?.results ?? []));
  });
  const call = worker.connect(fixture.network.addresses[0]!);
  await fixture.until(() => seen.jobs.length === count);
  return { worker, call, seen };
}

describe('a job above max_message_bytes', () => {
  scenario('can be added alone, and reaches a worker with a higher limit @extended', async (_, fixture) => {
    await fixture.admin.queues.create('orders');
    await fixture.configureTopic('orders', { 'max.message.bytes': `${8 * MIB}` });
    await unary(fixture, queueService.AddJobs, { queue: 'orders', jobs: [{ data: json(6 * MIB) }] });
    const { seen } = await work(fixture, 1, { maxMessageBytes: 8 * MIB });
    expect(seen.jobs[0]!.data.length).to.equal(6 * MIB);
  });

  scenario('uses its attempts, delays no other job, and can be listed and resent', async (s, fixture) => {
    const orders = s.tidemark.queue('orders', { attempts: 2, backoff: 10, partitions: 1 });
    await orders.add('x'.repeat(SMALL_LIMIT), { id: 'data' });
    await orders.add(1, { id: 'key', key: '€'.repeat(SMALL_LIMIT / 3) });
    await orders.add(1, { id: 'header', headers: { large: 'x'.repeat(SMALL_LIMIT) } });
    await orders.add(1, { id: 'small' });
    const request = { queue: 'orders', maxMessageBytes: SMALL_LIMIT };
    const { worker, call, seen } = await work(fixture, 1, request);
    worker.finish(seen.jobs[0]!);
    await fixture.until(async () => (await orders.list('dead')).length === 3);
    expect(seen.jobs.map(({ id }) => id)).to.deep.equal(['small']);
    expect(seen.warnings).to.have.length(6);
    call.stream.end();
    expect(await call.ended).to.equal('OK');

    const { jobs } = await unary(fixture, queueService.ListQueueJobs, {
      ...request,
      state: 'QUEUE_JOB_STATE_DEAD',
    });
    expect(jobs.map(({ omittedBytes }) => omittedBytes > SMALL_LIMIT)).to.deep.equal([true, true, true]);
    const find = async (maxMessageBytes: number) =>
      (await unary(fixture, queueService.FindJob, { ...request, id: 'data', maxMessageBytes })).job!;
    const { data, failures, omittedBytes } = await find(SMALL_LIMIT);
    expect([data.length, failures.length]).to.deep.equal([0, 2]);
    expect(failures[0]!.error).to.include('start.max_message_bytes is 65536');
    expect((await find(omittedBytes)).data).to.have.length(SMALL_LIMIT + 2);
    await orders.resendAll();
    await work(fixture, 3);
  });
});

for (const isResumed of [false, true]) {
  describe(`a ${isResumed ? 'resumed' : 'running'} worker`, () => {
    scenario('loses only the job of a bad result, and none to a bad report', async (s, fixture) => {
      const long = 'x'.repeat(2 * SMALL_LIMIT);
      const cases: [JobResult, string][] = [
        [{}, 'retrying 1 error'],
        [{ failed: { delayMs: -1 } }, 'retrying 1 error'],
        [{ released: { delayMs: 2 ** 30 } }, 'retrying 1 error'],
        [{ failed: { error: long, stack: long } }, 'retrying 1'],
        [{ released: {} }, 'waiting 0'],
        [{ completed: { value: encodeUtf8(long) } }, 'dead 1 error'],
        [{ completed: { value: json(5 * MIB) } }, 'dead 1 error'],
        [{ completed: { jobs: [{ queue: long, job: {} }] } }, 'dead 1 error'],
        [{ completed: { jobs: [{ queue: 'mails', job: { id: long } }] } }, 'dead 1 error'],
        [{ completed: { jobs: [{ queue: 'mails', job: { name: long } }] } }, 'dead 1 error'],
        [{ completed: { jobs: [{ queue: 'mails', job: { data: json(2 * MIB) } }] } }, 'dead 1 error'],
        [{ completed: { records: [{ topic: long }] } }, 'dead 1 error'],
        [{ completed: {} }, 'completed 1'],
      ];
      const orders = s.tidemark.queue('orders', { backoff: '1h' });
      await Promise.all(cases.map(() => orders.add(1)));
      const { worker, call, seen } = await work(fixture, cases.length, { maxMessageBytes: SMALL_LIMIT });
      const { stream, ended } = isResumed ? worker.connect(fixture.network.addresses[1]!) : call;
      const { deliveryId, id: lastId } = seen.jobs.at(-1)!;
      stream.write({ update: { slots: 0, reports: [{ deliveryId, progress: json(5_000), logs: [long] }] } });
      for (const [at, [result]] of cases.entries()) worker.finish(seen.jobs[at]!, result);
      stream.write({ update: { results: [{ deliveryId, failed: {} }] } });
      stream.end();
      expect(await ended).to.equal('OK');
      const outcomes = seen.jobs.map(async (job) => {
        const { state, attempts } = (await orders.find(job.id))!;
        const { error } = seen.confirmed.find((each) => each.deliveryId.join() === job.deliveryId.join())!;
        return `${state} ${attempts}${error ? ' error' : ''}`;
      });
      expect(await Promise.all(outcomes)).to.deep.equal(cases.map(([, outcome]) => outcome));
      expect(seen.warnings.join()).to.include('progress has 5000 bytes').and.include('a result was dropped');
      expect((await orders.find(lastId))!.logs).to.have.length(1);
      expect(seen.maxBytes).to.be.at.most(SMALL_LIMIT);
    });

    scenario('stores the largest results, which reach listeners @extended', async (s, fixture) => {
      await s.add(...ids(5));
      const watch = new PlainCaller(fixture).open(queueService.WatchJobs, { queue: 'orders' });
      await fixture.until(() => watch.responses.length > 0);
      const { worker, call, seen } = await work(fixture, 5);
      if (isResumed) worker.detach();
      const next = { queue: 'mails', job: { data: json(800_000) } };
      for (const [at, job] of seen.jobs.entries())
        worker.finish(job, {
          completed: { value: json(JOB_LIMITS.resultBytes), jobs: at ? [] : [next, next] },
        });
      const { stream, ended } = isResumed ? worker.connect(fixture.network.addresses[1]!) : call;
      stream.end();
      expect(await ended).to.equal('OK');
      await s.expectCompleted(...ids(5));
      await fixture.until(
        () => watch.responses.filter(({ event }) => event?.result.length === MIB).length === 5,
      );
    });

    scenario('gives its jobs back without an attempt when it stops @extended', async (s, fixture) => {
      await s.add(...ids(20));
      const { worker, call } = await work(fixture, 8);
      const start = worker.nextStart();
      // The resumed worker lists no jobs, as if they had all been on their way.
      const resume = { ...start.resume, deliveryIds: [] };
      const { stream, ended } = isResumed
        ? worker.connect(fixture.network.addresses[1]!, { ...start, resume })
        : call;
      stream.end();
      expect(await ended).to.equal('OK');
      expect(await s.orders.counts()).to.include({ waiting: 20 });
    });
  });
}

describe('a worker with several queues @extended', () => {
  for (const stuck of ['orders', 'orders-job-events', 'mails']) {
    scenario(`commits the results of another queue while ${stuck} accepts no writes`, async (s, fixture) => {
      await fixture.admin.queues.create('mails');
      await s.add(...ids(100));
      await s.tidemark.queue('bills').add(1);
      const [orders, bills] = [await work(fixture, 100), await work(fixture, 1, { queue: 'bills' })];
      await fixture.configureTopic(stuck, { 'min.insync.replicas': '3' });
      fixture.hosts[2]!.end('kill');
      await fixture.pause(10_000);
      for (const job of orders.seen.jobs)
        orders.worker.finish(job, { completed: { jobs: [{ queue: 'mails', job: {} }] } });
      await fixture.pause(500);
      bills.worker.finish(bills.seen.jobs[0]!, { completed: { jobs: [{ queue: 'bills', job: {} }] } });
      expect(await s.tookMs(() => fixture.until(() => bills.seen.confirmed.length))).to.be.below(1_500);
    });
  }
});

describe('a worker of the client library @extended', () => {
  scenario('stores the largest result and log, and loses only the job of a larger result', async (s) => {
    await s.add('plain', 'commit', 'above');
    s.work(({ id, log, progress, transaction }, tidemark) => {
      for (let line = 0; line < 1_100; line++) log('€'.repeat(2_000));
      progress('x'.repeat(JOB_LIMITS.progressBytes - 2));
      if (id === 'commit') void tidemark.queue('mails').add(1, { transaction });
      return 'x'.repeat(JOB_LIMITS.resultBytes - (id === 'above' ? 1 : 2));
    });
    await s.expectCompletedOnce('plain', 'commit');
    await s.expectRejected('above', 'above the limit');
  });
});

describe('the children of a job @extended', () => {
  scenario('fit into a message, whatever their reasons', async (s, fixture) => {
    const children = ids(1_500).map(() => ({ queue: s.orders, data: '', optional: true }));
    const parents = s.tidemark.queue('parents');
    const { id } = await s.tidemark.addFlow({ queue: parents, children });
    const error = Object.assign(new UnrecoverableError('€'.repeat(1_000)), { stack: '' });
    s.work(() => Promise.reject(error), { concurrency: 500 });
    await work(fixture, 1, { queue: 'parents' });
    const page = await unary(fixture, queueService.GetChildren, { queue: 'parents', id });
    expect(queueService.GetChildren.responseSerialize(page).length).to.be.within(MIB, 4 * MIB);
  });
});
