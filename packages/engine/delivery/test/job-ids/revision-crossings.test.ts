// Revisions of jobs and failing flows, where they meet each other, namespaces, dead letters and plain gRPC.
import { expect } from 'chai';
import { Postpone } from '@tidemark/client';
import { decodeUtf8 } from '@tidemark/core';
import { queueService } from '@tidemark/grpc';
import { CommitScenario, commitScenario, failureOf, ResumingWorker } from '@tidemark/simulation/fixtures';

const never = () => new Promise(() => undefined);
const fail = (text = 'broken'): never => {
  throw new Error(text);
};

describe('a successor @extended', () => {
  commitScenario('can be delayed or a flow, in the full queue of a namespace', async (_, fixture) => {
    await fixture.admin.namespaces.create('shop', { allowAnonymous: true });
    const { tidemark, errors } = new CommitScenario(fixture, 'shop');
    const queue = tidemark.queue('steps', { maxBacklog: { jobs: 2 }, partitions: 2 });
    for (const id of ['a', 'b']) await queue.add(0, { id, key: id });
    queue.process(async ({ id, name, revision, transaction, children }) => {
      if (name === 'child') return 'done';
      const next = { id, key: id, revision: revision + 1 };
      if (revision === 0) await queue.add(0, { ...next, delay: 300, transaction });
      else if (revision < 3)
        await tidemark.addFlow(
          {
            ...next,
            queue,
            children: [
              { queue, name: 'child' },
              { queue, name: 'child' },
            ],
          },
          { transaction },
        );
      return [revision, (await children()).length];
    });
    expect(await Promise.all(['a', 'b'].map((id) => queue.wait(id, { timeout: 10_000 })))).to.deep.equal([
      [3, 2],
      [3, 2],
    ]);
    expect(errors).to.deep.equal([]);
  });

  commitScenario('is added on a stream, also by a job that was resent', async (s, fixture) => {
    let hasFailed = false;
    const worker = new ResumingWorker(
      fixture.process('gateway-worker'),
      { queue: 'orders', slots: 1 },
      ({ job }) => {
        if (!job) return;
        const { id, revision } = job;
        const jobs = revision < 2 ? [{ queue: 'orders', job: { id, revision: revision + 1 } }] : [];
        const fails = revision === 1 && !hasFailed;
        hasFailed ||= fails;
        worker.finish(job, fails ? { failed: { error: 'broken' } } : { completed: { jobs } });
      },
    );
    worker.connect(fixture.network.addresses[1]!);
    await s.add('a');
    expect(await failureOf(s.orders.wait('a'))).to.include('broken');
    expect(await s.orders.resend('a')).to.equal(true);
    await s.orders.wait('a');
    expect(await s.orders.find('a')).to.include({ state: 'completed', revision: 2 });
  });

  commitScenario('of a failed or postponed attempt does not take the ID', async (s) => {
    await s.orders.add('a', { id: 'a', attempts: 2, backoff: 100 });
    s.work(({ id, revision, transaction }, tidemark) => {
      if (revision === 0) void tidemark.queue('orders').add('b', { id, revision: 1, transaction });
      if (s.runs.length === 1) throw new Postpone(100);
      return s.runs.length === 2 ? fail() : revision;
    });
    expect(await s.orders.wait('a')).to.equal(1);
    expect(s.runs).to.have.length(4);
  });
});

describe('a corrected job @extended', () => {
  commitScenario(
    'has its own dead letter, and keeps its result when earlier ones are discarded',
    async (s, fixture) => {
      const collected: unknown[] = [];
      const repairs = s.tidemark.queue('repairs');
      await repairs.bind('orders-dead', '#');
      repairs.process(({ data }) => void collected.push(data));
      s.work(({ data }) => (data === 'good' ? data : fail(data)));
      for (const revision of [0, 1]) {
        expect(await s.orders.add(`bad ${revision}`, { id: 'a', revision })).to.include({
          isDuplicate: false,
        });
        expect(await failureOf(s.orders.wait('a'))).to.include(`bad ${revision}`);
      }
      expect(await s.orders.add('good', { id: 'a', revision: 2 })).to.include({ isDuplicate: false });
      await s.orders.wait('a');
      await fixture.until(() => collected.length === 2);
      expect(await s.orders.discardAll()).to.equal(2);
      await fixture.pause(500);
      expect(await s.orders.wait('a')).to.equal('good');
      expect(await s.orders.find('a')).to.include({ state: 'completed', result: 'good' });
    },
  );

  commitScenario('follows a drained one, and its ID is free in a recreated queue', async (s, fixture) => {
    await s.add('a');
    await s.orders.drain();
    expect(await s.orders.add('b', { id: 'a' })).to.include({ isDuplicate: true });
    expect(await s.orders.add('b', { id: 'a', revision: 1 })).to.include({ isDuplicate: false });
    await fixture.admin.queues.delete('orders');
    expect(await s.orders.add('c', { id: 'a' })).to.include({ isDuplicate: false });
  });

  commitScenario('does not hide the dead child whose ID it has', async (s, fixture) => {
    const uploads = s.tidemark.queue('uploads');
    s.work(({ revision }) => (revision === 0 ? fail() : never()));
    await s.tidemark.addFlow({ queue: uploads, id: 'root', children: [{ queue: 'orders', id: 'a' }] });
    await failureOf(s.orders.wait('a'));
    await s.orders.add('', { id: 'a', revision: 1 });
    await fixture.pause(300);
    expect((await uploads.find('root'))!.children!.waitingFor[0]).to.include({
      state: 'dead',
      lastError: 'broken',
    });
  });

  commitScenario('can be a whole flow', async (s) => {
    const uploads = s.tidemark.queue('uploads');
    uploads.process(async ({ children }) => (await children())[0]!.result);
    s.work(({ revision }) => (revision === 0 ? fail() : 'resized'));
    const add = (revision: number, childRevision = revision) =>
      s.tidemark.addFlow({
        queue: uploads,
        id: 'root',
        revision,
        children: [{ queue: 'orders', id: 'a', revision: childRevision, failParentOnFailure: true }],
      });
    await add(0);
    expect(await failureOf(uploads.wait('root'))).to.include('broken');
    expect(await failureOf(add(1, 0))).to.include('is taken');
    expect(await add(1)).to.include({ isDuplicate: false });
    expect(await add(1)).to.include({ isDuplicate: true });
    expect(await uploads.wait('root')).to.equal('resized');
  });
});

describe('a parent @extended', () => {
  commitScenario(
    'shows progress to FindJob, and fails when the worker of its child crashes',
    async (s, fixture) => {
      const uploads = s.tidemark.queue('uploads');
      const { process } = s.work(({ progress }) => (progress({ done: 3 }), never()));
      await s.tidemark.addFlow({
        queue: uploads,
        id: 'root',
        children: [
          { queue: 'orders', failParentOnFailure: true },
          { queue: 'orders', delay: '4s' },
        ],
      });
      await fixture.pause(1_000);
      const connection = fixture.main.options.transport!(fixture.network.addresses[2]!);
      const { job } = await connection.unary(
        queueService.FindJob,
        { queue: 'uploads', id: 'root' },
        { timeoutMs: 5_000 },
      );
      expect(job!.children!.waitingFor.map(({ progress }) => decodeUtf8(progress))).to.deep.equal([
        '{"done":3}',
        '',
      ]);
      process.kill();
      expect(await failureOf(uploads.wait('root', { timeout: 30_000 }))).to.include('HandlerError');
      expect(await uploads.discard('root')).to.equal(true);
      s.work(() => 1, { name: 'next' });
      await fixture.until(async () => (await s.orders.list('completed')).length === 1);
      expect(await uploads.counts()).to.deep.equal({
        waiting: 0,
        delayed: 0,
        active: 0,
        retrying: 0,
        dead: 0,
      });
    },
  );

  commitScenario('shows progress to a user who may not list the jobs of its children', async (s, fixture) => {
    const acl = { resourceType: 'group', resourceName: 'orders', patternType: 'literal', host: '*' };
    await fixture.admin.security.createAcls([
      { ...acl, principal: 'User:gateway-node', operation: 'all', permission: 'allow' },
    ]);
    s.work(({ progress }) => (progress(40), never()));
    const { tidemark } = s.start('gateway-web');
    const uploads = tidemark.queue('uploads');
    await tidemark.addFlow({ queue: uploads, id: 'root', children: [{ queue: 'orders' }] });
    await fixture.pause(1_000);
    expect((await uploads.find('root'))!.children!.waitingFor[0]).to.include({
      state: undefined,
      progress: 40,
    });
    expect(await failureOf(tidemark.queue('orders').wait('old'))).to.include('may still be a dead job');
  });

  commitScenario('fails when its child is pushed out of a full queue', async ({ tidemark }) => {
    const uploads = tidemark.queue('uploads');
    const queue = tidemark.queue('small', { maxBacklog: { jobs: 1, overflow: 'dead-letter' } });
    await tidemark.addFlow({ queue: uploads, id: 'root', children: [{ queue, failParentOnFailure: true }] });
    await queue.add(1);
    expect(await failureOf(uploads.wait('root', { timeout: 5_000 }))).to.include('HandlerError');
  });
});
