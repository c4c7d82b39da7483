// QueueService as a client in any language sees it. guarantees.test.ts has what it shares with the other
// kinds of client.
import { rmSync } from 'node:fs';
import { expect } from 'chai';
import fc from 'fast-check';
import { connect, Consumer, type Tidemark } from '@tidemark/client';
import type { NewQueueOptions } from '@tidemark/client/admin';
import { queueService } from '@tidemark/grpc';
import type {
  JobInfoOutput,
  JobResult,
  ProcessJobsRequest,
  WaitForJobResponseOutput,
  WatchJobsResponseOutput,
} from '@tidemark/messages';
import { TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import { until } from '../../eventually.ts';
import { NamespaceBroker } from '../namespaces/namespace-broker.ts';
import { errorName, GrpcQueue, GrpcWorker, textOf } from './grpc-queue.ts';

const MIB = 1024 * 1024;
/** No lock and no session expires during a test. */
const SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'group.share.record.lock.duration.ms': '3600000',
  'group.share.session.timeout.ms': '600000',
};

describe('QueueService', () => {
  let broker: NamespaceBroker;
  let caller: TestCaller;
  let tidemark: Tidemark;
  let queue: GrpcQueue;
  let count = 0;

  before(async () => {
    broker = await NamespaceBroker.start({
      ...SETTINGS,
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'client.buffer.max.bytes': `${32 * MIB}`,
    });
    caller = broker.secured.admin;
    tidemark = connect(broker.brokers);
  });
  after(async () => {
    await tidemark.close();
    await broker.stop();
  });
  beforeEach(() => {
    count += 1;
    queue = new GrpcQueue(caller, `mails-${count}`);
  });

  const declare = (options: NewQueueOptions) => broker.operator.queues.create(queue.name, options);
  const find = async (id: string): Promise<JobInfoOutput | null> => {
    const { job } = await caller.call(queueService.FindJob, { queue: queue.name, id });
    return job;
  };
  const topicNames = async (): Promise<string[]> =>
    (await broker.operator.topics.list()).map(({ name }) => name).filter((name) => name.includes(queue.name));

  describe('AddJobs', () => {
    it('has a result for each job, and stores the valid ones', async () => {
      const jobs = [
        { data: 'a', id: 'one' },
        { data: 'b', id: 'one' },
        { data: 'c', priority: 10 },
        { data: 'd', backoffMs: 1, backoffDelaysMs: [1] },
        { data: 'd', headers: [{ key: 'tidemark.job.id', value: Buffer.from('two') }] },
        { data: 'e', deliverAtMs: 2 ** 62 },
        { data: 'f', delayMs: -1 },
        'x'.repeat(1.5 * MIB),
        { data: 'g', delayMs: 3_600_000 },
        '',
      ];
      expect(await queue.tryAdd(jobs)).to.deep.equal([
        'added',
        'duplicate',
        'INVALID_REQUEST',
        'INVALID_REQUEST',
        'INVALID_REQUEST',
        'INVALID_REQUEST',
        'INVALID_REQUEST',
        'MESSAGE_TOO_LARGE',
        'added',
        'added',
      ]);
      await queue.untilCounts('waiting 2, delayed 1');
      const { results } = await caller.call(queueService.AddJobs, {
        queue: queue.name,
        jobs: [{}, { priority: -1 }],
      });
      expect(results[1]!.error?.message).to.contain('priority is -1');
    });

    it('rejects an invalid call as a whole @extended', async () => {
      const failure = (jobs: readonly string[]) =>
        caller
          .call(queueService.AddJobs, {
            queue: queue.name,
            jobs: jobs.map((data) => ({ data: Buffer.from(data) })),
          })
          .catch(String);
      expect(await new GrpcQueue(caller, 'no spaces').tryAdd(['a'])).to.deep.equal([
        'INVALID_TOPIC_EXCEPTION',
      ]);
      expect(await failure([])).to.contain('INVALID_ARGUMENT');
      expect(await queue.tryAdd([{ data: 'a', priority: 10 }])).to.deep.equal(['INVALID_REQUEST']);
      expect(await failure(new Array<string>(5).fill('x'.repeat(MIB)))).to.contain(
        'above the limit of 4194304',
      );
      expect(await failure(new Array<string>(10_001).fill(''))).to.contain('10001 jobs, above the limit');
      const headers = new Array<object>(100_001).fill({});
      expect(
        await caller.call(queueService.AddJobs, { queue: queue.name, jobs: [{ headers }] }).catch(String),
      ).to.contain('100001 headers');
      expect(await topicNames()).to.deep.equal([]);
    });

    it('waits for a full queue until its deadline, and limits the memory of the waiting jobs @extended', async () => {
      await declare({ maxBacklog: { jobs: 1 } });
      await queue.add('a');
      await until(
        async () => (await queue.tryAdd(['b'], { timeoutMs: 400 }))[0] === 'THROTTLING_QUOTA_EXCEEDED',
      );
      const waiting = queue.tryAdd(new Array<string>(3).fill('x'.repeat(0.9 * MIB)), { timeoutMs: 120_000 });
      await until(async () => {
        const probe = caller.call(queueService.AddJobs, { queue: queue.name, jobs: [{ priority: -1 }] });
        return /RESOURCE_EXHAUSTED.*wait to be added/.test(await probe.then(() => '', String));
      });
      await new GrpcQueue(caller, `${queue.name}-other`).add('c');
      await tidemark.queue(queue.name).setMaxBacklog(null);
      expect(await waiting).to.deep.equal(['added', 'added', 'added']);
      await queue.add('d');
    });
  });

  describe('ProcessJobs', () => {
    it('sends a job for each free slot, and locks no others', async () => {
      const headers = [{ key: 'trace', value: Buffer.from('t') }];
      await queue.add({ data: 'a', id: 'one', key: 'ann', headers }, 'b', 'c', 'd', 'e');
      const worker = queue.work();
      const first = await worker.next();
      expect(first).to.include({ id: 'one', key: 'ann', attempt: 1, topic: queue.name });
      expect(String(first.headers.find(({ key }) => key === 'trace')?.value)).to.equal('t');
      expect(await queue.counts()).to.equal('waiting 4, active 1');
      worker.finish(first);
      const second = await worker.next();
      worker.call.write({ update: { slots: 2 } });
      const third = await worker.next();
      expect([first, second, third].map(textOf)).to.deep.equal(['a', 'b', 'c']);
      await queue.untilCounts('waiting 2, active 2');
      worker.call.write({ update: { slots: 0 } });
      worker.finish(second);
      worker.finish(third);
      await queue.untilCounts('waiting 2');
      expect(await worker.stop()).to.deep.equal([]);
      expect(worker.jobs).to.deep.equal([]);
    });

    it('stores each outcome before it ends the stream', async () => {
      await queue.add(
        ...['completed', 'failed', 'unrecoverable', 'released', 'kept'].map((id) => ({ data: id, id })),
      );
      const worker = queue.work(5);
      await until(() => worker.jobs.length === 5);
      const [completed, failed, unrecoverable, released] = worker.jobs;
      worker.finish(completed!);
      worker.finish(failed!, { failed: { error: 'no route' } });
      worker.finish(unrecoverable!, { failed: { unrecoverable: true, error: 'no address' } });
      worker.finish(released!, { released: {} });
      expect(await worker.stop()).to.deep.equal([]);
      expect(await find('completed')).to.include({ state: 'QUEUE_JOB_STATE_COMPLETED' });
      expect(await find('failed')).to.include({
        state: 'QUEUE_JOB_STATE_RETRYING',
        attempts: 1,
        lastError: 'no route',
      });
      for (const id of ['released', 'kept'])
        expect(await find(id)).to.include({ state: 'QUEUE_JOB_STATE_WAITING', attempts: 0 });
      await until(async () => (await find('unrecoverable'))?.lastError === 'no address');
      await queue.untilCounts('waiting 2, retrying 1, dead 1');
    });

    it('uses an attempt for the jobs of a broken stream, and gives them to others after resume_timeout_ms', async () => {
      await declare({ backoff: 0 });
      await queue.add('a', 'b', 'c');
      const crashed = queue.work(2, { resumeTimeoutMs: 1 });
      await until(() => crashed.jobs.length === 2);
      crashed.call.cancel();
      const worker = queue.work(1);
      const attempts: string[] = [];
      while (attempts.length < 3) {
        const job = await worker.next();
        attempts.push(`${textOf(job)} ${job.attempt}`);
        worker.finish(job);
      }
      expect(attempts).to.have.members(['a 2', 'b 2', 'c 1']);
      worker.call.cancel();
    });

    it('tells the worker that it has lost a job, which keeps its slot until the result', async () => {
      await declare({ attempts: 1 });
      await queue.add('slow', 'next');
      const worker = queue.work(1, { maxProcessingMs: 100 });
      const slow = await worker.next();
      await until(() => worker.lost.length > 0);
      expect(worker.lost[0]).to.deep.include({ deliveryId: slow.deliveryId });
      expect(worker.lost[0]!.reason).to.contain('longer than 100 ms');
      await queue.untilCounts('waiting 1, dead 1');
      worker.finish(slow);
      expect(textOf(await worker.next())).to.equal('next');
      worker.call.cancel();
    });

    it('tells the worker that its job is cancelled, and applies maxActive and debouncing @extended', async () => {
      await declare({ maxActive: 1 });
      await queue.add({ data: 'running', id: 'one' }, { data: 'replaced', id: 'two', debounceMs: 3_600_000 });
      const worker = queue.work(2);
      const running = await worker.next();
      const { caller, name } = queue;
      const jobs = [{ data: Buffer.from('last'), id: 'two', debounceMs: 0 }];
      const { results } = await caller.call(queueService.AddJobs, { queue: name, jobs });
      expect(results[0]).to.include({ duplicate: false, replaced: true });
      const { outcome } = await caller.call(queueService.CancelJob, { queue: name, id: 'one' });
      expect(outcome).to.equal('CANCEL_OUTCOME_CANCELLED');
      await until(() => worker.lost.length > 0);
      expect(worker.lost[0]!.reason).to.contain('the job was cancelled');
      expect(await queue.counts()).to.equal('waiting 1, active 1');
      worker.finish(running, { failed: {} });
      expect(textOf(await worker.next())).to.equal('last');
      await queue.untilCounts('active 1');
      worker.call.cancel();
    });

    it('sends few jobs to a worker that does not read, and uses no attempt for the others @extended', async () => {
      const total = 40;
      for (let at = 0; at < total; at += 4)
        await queue.add(...new Array<string>(4).fill('x'.repeat(MIB / 2)));
      const worker = queue.work(total);
      worker.call.pause();
      await until(() => worker.call.readableLength >= worker.call.readableHighWaterMark);
      const other = queue.work(total);
      await until(() => other.jobs.length >= total - worker.call.readableHighWaterMark - 8);
      expect(other.jobs.map(({ attempt }) => attempt)).to.not.include(2);
      for (const each of [worker, other]) each.call.cancel();
    });

    it('ends the stream after an invalid request @extended', async () => {
      const start = { queue: queue.name };
      const errorsOf = (first: ProcessJobsRequest, second: ProcessJobsRequest = { heartbeat: {} }) => {
        const worker = new GrpcWorker(caller, first);
        worker.call.write(second);
        return worker.ended;
      };
      await queue.add({ data: 'a', id: 'one' });
      const worker = queue.work();
      await worker.next();
      worker.call.write({ update: { slots: -1 } });
      expect(await worker.ended).to.deep.equal(['INVALID_REQUEST']);
      await queue.untilCounts('retrying 1');
      expect(await find('one')).to.include({ attempts: 1 });
      for (const errors of [
        errorsOf({ update: { slots: 1 } }),
        errorsOf({ start: { ...start, slots: 1_001 } }),
        errorsOf({ start: { ...start, maxProcessingMs: -1 } }),
        errorsOf({ start }, { start }),
        errorsOf({ start }, { update: { results: [{ deliveryId: Buffer.from('7'), completed: {} }] } }),
        errorsOf({ start }, { update: { reports: [{ deliveryId: Buffer.from('7') }] } }),
        errorsOf({ start }, {}),
        errorsOf({ start: { ...start, resumeTimeoutMs: -1 } }),
        errorsOf({ start: { ...start, resume: { streamNumber: 1 } } }),
      ])
        expect(await errors).to.deep.equal(['INVALID_REQUEST']);
    });

    it('responds to the requests of the client library @extended', async () => {
      const worker = queue.work();
      const ask = async (outcome: JobResult) => {
        const reply = tidemark.queue(queue.name).request('tea', { timeout: '2m' }).catch(String);
        worker.finish(await worker.next(), outcome);
        return reply;
      };
      const large = 'x'.repeat(MIB / 4);
      expect(await ask({ completed: { value: Buffer.from(JSON.stringify({ large })) } })).to.deep.equal({
        large,
      });
      expect(await ask({ failed: { error: 'sold out' } })).to.equal('HandlerError: sold out');
      expect(await ask({ completed: { value: Buffer.from('no JSON') } })).to.match(/^HandlerError: .*JSON/);
      worker.call.cancel();
    });
  });

  it('applies the options of a job, and the delays that a worker or an operator chooses', async () => {
    await queue.add({ data: 'a', id: 'a', name: 'hook', attempts: 2, backoffDelaysMs: [0] });
    const worker = queue.work();
    const runNow = async () =>
      (await caller.call(queueService.RunJobNow, { queue: queue.name, id: 'a' })).found;
    for (const outcome of ['released', 'failed'] as const) {
      const job = await worker.next();
      expect(job).to.include({ name: 'hook', attempt: 1, lastAttempt: false });
      worker.finish(job, { [outcome]: { delayMs: 3_600_000 } });
      await queue.untilCounts(outcome === 'released' ? 'delayed 1' : 'retrying 1');
      expect((await find('a'))!.dueAtMs).to.be.above(Date.now());
      expect(await runNow()).to.equal(true);
    }
    const last = await worker.next();
    expect(last).to.include({ attempt: 2, lastAttempt: true });
    worker.finish(last, { failed: {} });
    await queue.untilCounts('dead 1');
    expect([await runNow(), await worker.stop()]).to.deep.equal([false, []]);
  });

  it('returns results and events as the worker has sent them @extended', async () => {
    const { results } = await caller.call(queueService.AddJobs, { queue: queue.name, jobs: [{}, {}] });
    const [first, second] = results.map(({ id }) => ({ queue: queue.name, id }));
    const waits = [first!, second!].map(
      (request) =>
        queue.follow(queueService.WaitForJob, request).toArray() as Promise<WaitForJobResponseOutput[]>,
    );
    const worker = queue.work();
    const large = '12345678901234567891';
    worker.finish(await worker.next(), { completed: { value: Buffer.from(large) } });
    worker.finish(await worker.next(), { failed: { unrecoverable: true, error: 'sold out' } });
    const [completed, dead] = (await Promise.all(waits)).map((responses) => responses.at(-1)!.ended);
    expect(textOf({ data: completed!.result })).to.equal(large);
    expect(dead).to.include({ type: 'QUEUE_JOB_EVENT_TYPE_DEAD', error: 'sold out' });
    expect(await find(first!.id)).to.include({ state: 'QUEUE_JOB_STATE_COMPLETED', attempts: 1 });
    const list = { queue: queue.name, state: 'QUEUE_JOB_STATE_COMPLETED' } as const;
    const { jobs } = await caller.call(queueService.ListQueueJobs, list);
    expect(jobs.map(({ result }) => textOf({ data: result }))).to.deep.equal([large]);
    const watch = (request: object) =>
      queue.follow(queueService.WatchJobs, request).toArray() as Promise<WatchJobsResponseOutput[]>;
    const events = await watch(second!);
    const { resumeToken } = events[1]!;
    expect((await watch({ ...second, resumeToken })).slice(1)).to.deep.equal(events.slice(2));
    expect(await watch({ ...first, resumeToken }).catch(errorName)).to.equal('INVALID_REQUEST');
    expect(await queue.follow(queueService.WaitForJob, { id: 'none' }).toArray().catch(errorName)).to.equal(
      'RESOURCE_NOT_FOUND',
    );
    expect(events.map(({ event }) => event?.type)).to.deep.equal([
      undefined,
      'QUEUE_JOB_EVENT_TYPE_FAILED',
      'QUEUE_JOB_EVENT_TYPE_DEAD',
    ]);
    worker.call.cancel();
  });

  it('adds a flow, shows what its parent waits for, and returns the results of the children @extended', async () => {
    const job = (data: string, id = '') => ({ queue: queue.name, job: { data: Buffer.from(data), id } });
    const addFlow = () =>
      caller.call(queueService.AddFlow, { jobs: [job('all', 'root'), job('a', 'a'), job('b')] });
    expect(await addFlow().catch(errorName)).to.equal('RESOURCE_NOT_FOUND');
    const missing = caller.call(queueService.GetChildren, { queue: queue.name, id: 'root' });
    expect(await missing.catch(errorName)).to.equal('RESOURCE_NOT_FOUND');
    const optionalRoot = caller.call(queueService.AddFlow, { jobs: [{ ...job('all'), optional: true }] });
    expect(await optionalRoot.catch(errorName)).to.equal('INVALID_REQUEST');
    await declare({});
    expect(await addFlow()).to.include({ id: 'root', duplicate: false });
    expect(await addFlow()).to.include({ duplicate: true });
    const root = (await find('root'))!;
    expect(root.state).to.equal('QUEUE_JOB_STATE_WAITING_CHILDREN');
    expect(root.children!.waitingFor[0]).to.include({ id: 'a', state: 'QUEUE_JOB_STATE_WAITING' });
    expect((await find('a'))!.parent).to.deep.equal({ queue: queue.name, id: 'root' });
    expect(await caller.call(queueService.GetJobCounts, { queue: queue.name })).to.include({
      waitingChildren: 1,
    });
    const worker = queue.work();
    for (const result of ['1', '12345678901234567890'])
      worker.finish(await worker.next(), { completed: { value: Buffer.from(result) } });
    const parent = await worker.next();
    const { children, total } = await caller.call(queueService.GetChildren, {
      queue: queue.name,
      id: parent.id,
      fromIndex: 1,
    });
    expect([total, children.map(({ result }) => textOf({ data: result }))]).to.deep.equal([
      2,
      ['12345678901234567890'],
    ]);
    worker.finish(parent);
    await worker.stop();
  });

  it('takes over no topic, and lets a dead child fail its parent @extended', async () => {
    const job = (id: string) => ({ queue: queue.name, job: { id } });
    await broker.operator.topics.create({ name: queue.name });
    const added = caller.call(queueService.AddJobs, { queue: queue.name, jobs: [{}] });
    expect(await added.catch(errorName)).to.equal('INVALID_CONFIG');
    await broker.operator.queues.create(queue.name, {}, { adopt: true });
    await caller.call(queueService.AddFlow, {
      jobs: [job('root'), { ...job('a'), failParentOnFailure: true }],
    });
    const worker = queue.work();
    worker.finish(await worker.next(), { failed: { error: 'broken', unrecoverable: true } });
    expect(await tidemark.queue(queue.name).wait('root').catch(String)).to.include('is dead: broken');
    await worker.stop();
  });

  it('returns large results of children in pages, whatever the order in which they have ended @extended', async () => {
    const steps = tidemark.queue<number>(queue.name, { partitions: 1 });
    const order = [5, 0, 7, 2, 4, 6, 1, 3];
    const children = order.map((_, data) => ({ queue: steps, data, priority: 9 - order.indexOf(data) }));
    const parents = tidemark.queue(`${queue.name}-parents`);
    await tidemark.addFlow({ queue: parents, id: 'root', children });
    const worker = steps.process(({ data }) => `${data}`.repeat(0.75 * MIB));
    await until(async () => (await parents.find('root'))!.state === 'waiting');
    await worker.close();
    const pages: string[] = [];
    for (let fromIndex = 0; fromIndex < order.length; fromIndex += pages.at(-1)!.length) {
      const page = await caller.call(queueService.GetChildren, {
        queue: parents.name,
        id: 'root',
        fromIndex,
      });
      pages.push(page.children.map(({ result }) => textOf({ data: result })[1]).join(''));
    }
    expect(pages).to.deep.equal(['012', '345', '67']);
  });

  it('finds, cancels, lists, resends and discards jobs', async () => {
    const request = { queue: queue.name };
    await queue.add({ data: 'later', id: 'later', key: 'ann', delayMs: 3_600_000 }, 'a', 'b', 'c', 'd');
    await queue.untilCounts('waiting 4, delayed 1');
    const delayed = await find('later');
    expect(delayed).to.include({ state: 'QUEUE_JOB_STATE_DELAYED', id: 'later', key: 'ann' });
    expect(delayed!.dueAtMs).to.be.above(Date.now());
    const cancel = async () =>
      (await caller.call(queueService.CancelJob, { ...request, id: 'later' })).outcome;
    expect([await cancel(), await cancel()]).to.deep.equal([
      'CANCEL_OUTCOME_CANCELLED',
      'CANCEL_OUTCOME_NOT_FOUND',
    ]);

    const worker = queue.work();
    for (let at = 0; at < 4; at++) worker.finish(await worker.next(), { failed: { unrecoverable: true } });
    worker.call.write({ update: { slots: 0 } });
    await queue.untilCounts('dead 4');
    const list = async (after = '') =>
      (
        await caller.call(queueService.ListQueueJobs, {
          ...request,
          state: 'QUEUE_JOB_STATE_DEAD',
          limit: 3,
          after,
        })
      ).jobs;
    const page = await list();
    const dead = [...page, ...(await list(page.at(-1)!.reference))];
    expect([page.length, ...dead.map(textOf).sort()]).to.deep.equal([3, 'a', 'b', 'c', 'd']);
    const close = (name: 'DiscardJobs' | 'ResendJobs', which: object) =>
      caller.call(queueService[name], { ...request, ...which }).then((response) => response.count, errorName);
    const references = dead.map(({ reference }) => reference);
    expect(await close('ResendJobs', { references: [references[0], delayed!.reference] })).to.equal(
      'INVALID_REQUEST',
    );
    expect(await close('ResendJobs', { references: [references[0], references[0]] })).to.equal(1);
    expect(await close('DiscardJobs', { references: references.slice(0, 2) })).to.equal(1);
    for (const which of [{}, { references, all: true }, { references: ['a'] }])
      expect(await close('DiscardJobs', which)).to.equal('INVALID_REQUEST');
    expect(await close('ResendJobs', { all: true })).to.equal(2);
    await queue.untilCounts('waiting 3');
    worker.call.cancel();
  });

  it('ends a list of large jobs before it exceeds what gRPC clients accept @extended', async () => {
    for (let at = 0; at < 6; at++) await queue.add('x'.repeat(0.9 * MIB));
    const request = { queue: queue.name, state: 'QUEUE_JOB_STATE_WAITING' } as const;
    expect((await caller.call(queueService.ListQueueJobs, request)).jobs.length).to.be.within(1, 2);
  });

  it('creates a queue only to add or process jobs, also after it was deleted @extended', async () => {
    const expectEmpty = async (): Promise<void> => {
      const request = { queue: queue.name, id: 'one', all: true, state: 'QUEUE_JOB_STATE_DEAD' } as const;
      expect(await queue.counts()).to.equal('');
      expect(await find('one')).to.equal(null);
      expect((await caller.call(queueService.CancelJob, request)).outcome).to.equal(
        'CANCEL_OUTCOME_NOT_FOUND',
      );
      expect(await caller.call(queueService.ListQueueJobs, request)).to.deep.include({
        jobs: [],
      });
      for (const method of [queueService.ResendJobs, queueService.DiscardJobs])
        expect(await caller.call(method, request)).to.include({ count: 0 });
      expect(await topicNames()).to.deep.equal([]);
    };
    await expectEmpty();
    await queue.add({ data: 'old', id: 'one' });
    expect(await queue.counts()).to.equal('waiting 1');
    await broker.operator.queues.delete(queue.name);
    await expectEmpty();
    expect(await queue.tryAdd([{ data: 'new', id: 'one' }])).to.deep.equal(['added']);
    expect(await queue.counts()).to.equal('waiting 1');
  });

  it('ends the worker of a deleted queue, whose result completes no job of a new one @extended', async () => {
    await queue.add('old');
    const worker = queue.work(1);
    const old = await worker.next();
    await broker.operator.queues.delete(queue.name);
    await queue.add('new');
    expect((await worker.ended).at(-1)).to.equal('RESOURCE_NOT_FOUND');
    const resumed = queue.work(1, worker.resuming(old));
    resumed.finish(old);
    expect(await resumed.ended).to.deep.equal(['RESOURCE_NOT_FOUND']);
    expect(await queue.counts()).to.equal('waiting 1');
  });

  it('has the permissions of each caller', async () => {
    const allow = (user: string, resourceType: 'group' | 'topic', operation: 'read' | 'write') =>
      broker.secured.allow({ principal: `User:${user}`, resourceType, resourceName: queue.name, operation });
    const [ann, bob] = [
      new GrpcQueue(await broker.secured.as('ann'), queue.name),
      new GrpcQueue(await broker.secured.as('bob'), queue.name),
    ];
    expect((await ann.tryAdd(['a']))[0]).to.match(/AUTHORIZATION_FAILED$/);
    expect(await topicNames()).to.deep.equal([]);
    await queue.add({ data: 'secret', id: 'one' });
    await allow('ann', 'topic', 'write');
    await ann.add('a');
    const denied = await bob.caller
      .call(queueService.AddJobs, { queue: queue.name, jobs: [{}] })
      .catch(String);
    expect(denied).to.contain('TOPIC_AUTHORIZATION_FAILED: User:bob may not write to topic');
    const request = { queue: queue.name, id: 'one', all: true, state: 'QUEUE_JOB_STATE_WAITING' } as const;
    for (const name of [
      'GetJobCounts',
      'FindJob',
      'CancelJob',
      'RunJobNow',
      'GetChildren',
      'ListQueueJobs',
      'ResendJobs',
      'DiscardJobs',
      'PutRecurringJob',
      'DeleteRecurringJob',
      'ListRecurringJobs',
    ] as const) {
      const call = bob.caller.call(queueService[name] as typeof queueService.FindJob, request);
      expect(await call.catch(errorName), name).to.match(/AUTHORIZATION_FAILED$/);
    }
    const own = queue.work(0);
    await until(() => own.resumeToken.length > 0);
    for (const start of [{}, own.resuming()])
      expect(await bob.work(1, start).ended).to.deep.equal(['GROUP_AUTHORIZATION_FAILED']);
    expect(await own.stop()).to.deep.equal([]);
    expect(await queue.counts()).to.equal('waiting 2');
    await allow('bob', 'topic', 'read');
    await allow('bob', 'group', 'read');
    const worker = bob.work();
    expect(textOf(await worker.next())).to.equal('secret');
    await broker.operator.security.deleteAcls({ principal: 'User:bob', resourceType: 'topic' });
    expect((await worker.ended).at(-1)).to.equal('TOPIC_AUTHORIZATION_FAILED');
  });

  it('stores reports and results, and commits new jobs and records with a result @extended', async () => {
    await queue.add('a', 'b');
    const next = new GrpcQueue(caller, `${queue.name}-next`);
    const worker = queue.work();
    const first = await worker.next();
    worker.call.write({
      update: { reports: [{ deliveryId: first.deliveryId, progress: Buffer.from('50'), logs: ['half'] }] },
    });
    worker.finish(first, {
      completed: {
        value: Buffer.from('12345678901234567890'),
        jobs: [{ queue: next.name, job: { data: Buffer.from('c') } }],
        records: [{ topic: `${queue.name}-audit`, value: Buffer.from('d') }],
      },
    });
    await next.untilCounts('waiting 1');
    const lost = [{ queue: next.name, job: { data: Buffer.from('e') } }];
    worker.finish(await worker.next(), {
      completed: {
        value: Buffer.from('no JSON'),
        jobs: lost,
      },
    });
    await queue.untilCounts('dead 1');
    await worker.stop();
    expect(worker.confirmed.map(({ error }) => error?.name)).to.deep.equal([undefined, 'INVALID_REQUEST']);
    expect(await next.counts()).to.equal('waiting 1');

    const config = { 'isolation.level': 'read_committed', 'auto.offset.reset': 'earliest' } as const;
    const consumer = new Consumer({ brokers: broker.brokers, config });
    await consumer.assignAll([`${queue.name}-job-events`, `${queue.name}-audit`]);
    const values: string[] = [];
    await until(
      async () =>
        values.push(
          ...(await consumer.poll({ timeoutMs: 100 }))
            .filter(({ topic, key }) => key !== null || topic.endsWith('-audit'))
            .map(({ value }) => textOf({ data: value! })),
        ) === 6,
    );
    await consumer.close();
    expect(values).to.include('d');
    expect(values.join()).to.match(/half,.*50,.*12345678901234567890.,.*is not JSON/s);
  });

  it('keeps the user of a namespace in it, and within its limits', async () => {
    await broker.create('shop', { limits: { maxPartitions: 4 } });
    const shop = await broker.secured.as('shop');
    const own = new GrpcQueue(shop, 'shop.mails');
    await own.add('a');
    const worker = own.work();
    expect(await worker.next()).to.include({ topic: 'shop.mails' });
    worker.call.cancel();
    expect((await new GrpcQueue(shop, queue.name).tryAdd(['a']))[0]).to.match(/AUTHORIZATION_FAILED$/);
    const results: string[] = [];
    for (const name of ['b', 'c', 'd', 'e'])
      results.push(...(await new GrpcQueue(shop, `shop.${name}`).tryAdd(['a'])));
    expect(results.at(-1)).to.equal('POLICY_VIOLATION');
  });

  it('counts jobs against the quota of their caller', async () => {
    await queue.add('a');
    await broker.secured.allow({
      principal: 'User:eve',
      resourceType: 'topic',
      resourceName: queue.name,
      operation: 'write',
    });
    await broker.operator.security.alterQuotas({ user: 'eve' }, { producer_byte_rate: 100_000 });
    const eve = new GrpcQueue(await broker.secured.as('eve'), queue.name);
    const startedMs = performance.now();
    for (const data of ['x'.repeat(150_000), 'b', 'c']) await eve.add(data);
    expect(performance.now() - startedMs).to.be.above(400);
  });

  it('responds to extreme values in any field, and keeps running @extended', async () => {
    const text = fc.constantFrom(
      '',
      'a',
      '\0',
      'é'.repeat(300),
      `${queue.name}-dead:${'A'.repeat(22)}:0:0`,
      'a:b:7:9',
    );
    const int32 = fc.constantFrom(0, 1, -1, 9, 2 ** 31 - 1, -(2 ** 31));
    const int64 = fc.constantFrom(undefined, 0, -1, 2 ** 53 - 1, 2 ** 62, -(2 ** 62));
    const key = fc.constantFrom(
      '',
      'JMSPriority',
      'tidemark.job.id',
      'tidemark.delay.ms',
      'tidemark.requester.id',
    );
    const header = fc.record(
      { key, value: text.map((each) => Buffer.from(each)) },
      { requiredKeys: ['key'] },
    );
    const job = fc.record(
      { id: text, key: text, priority: int32, delayMs: int64, deliverAtMs: int64, headers: fc.array(header) },
      { requiredKeys: [] },
    );
    const request = fc.record({
      queue: fc.constantFrom(
        queue.name,
        queue.name,
        queue.name,
        '',
        '..',
        `${queue.name}-dead`,
        '__consumer_offsets',
      ),
      jobs: fc.array(job, { maxLength: 3 }),
      id: text,
      state: fc.integer({ min: -1, max: 6 }),
      limit: int32,
      after: text,
      references: fc.array(text, { maxLength: 2 }),
      all: fc.boolean(),
    });
    const methods = Object.values(queueService).filter(({ responseStream }) => !responseStream);
    const worker = queue.work(1_000);
    for (const each of fc.sample(request, { seed: 1, numRuns: 40 })) {
      for (const method of methods) {
        const call = caller.call(method as typeof queueService.FindJob, each);
        expect(await call.then(() => '', String), method.path).to.not.match(/INTERNAL|UNKNOWN_SERVER_ERROR/);
      }
    }
    expect(await worker.stop()).to.deep.equal([]);
  });

  describe('on a broker of its own', () => {
    let own: TestBroker;
    let client: TestCaller;
    const start = async (settings: Readonly<Record<string, string>>, folder?: string): Promise<GrpcQueue> => {
      own = await TestBroker.start({ ...SETTINGS, ...settings }, folder);
      client = new TestCaller(own.port);
      return new GrpcQueue(client, 'mails');
    };
    afterEach(async () => {
      client.client.close();
      await own.stop();
      rmSync(own.folder, { recursive: true, force: true });
    });

    it('keeps the jobs of a worker through a restart @extended', async () => {
      const mails = await start({});
      await mails.add('running', 'waiting');
      const worker = mails.work();
      const job = await worker.next();
      const closing = own.broker.close(600_000);
      expect(await mails.tryAdd(['late'])).to.deep.equal(['NETWORK_EXCEPTION']);
      expect(await worker.ended).to.deep.equal(['NETWORK_EXCEPTION']);
      expect([...worker.lost, ...worker.jobs]).to.deep.equal([]);
      client.client.close();
      await closing;
      await own.stop(true);
      const resumed = (await start({}, own.folder)).work(1, worker.resuming(job));
      resumed.finish(job);
      expect(textOf(await resumed.next())).to.equal('waiting');
      await resumed.stop();
      expect(resumed.confirmed[0]).to.include({ alreadyEnded: false, error: null });
    });

    it('renews the lock of a job while the stream lives @extended', async () => {
      const mails = await start({ 'group.share.record.lock.duration.ms': '4000' });
      await mails.add('long', { data: 'after the lock', delayMs: 6_000 });
      const worker = mails.work(2);
      const jobs = [await worker.next(), await worker.next()];
      expect(jobs.map(textOf)).to.deep.equal(['long', 'after the lock']);
      expect(worker.lost).to.deep.equal([]);
      worker.call.cancel();
    });
  });
});
