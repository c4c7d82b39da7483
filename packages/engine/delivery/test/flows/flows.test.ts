// A flow is added as a whole, and each parent runs after its children.
import { expect } from 'chai';
import {
  connect,
  UnrecoverableError,
  type ChildJob,
  type Flow,
  type Queue,
  type QueueJob,
} from '@tidemark/client';
import { ClientFixture, crashAtCommit, failureOf } from '@tidemark/simulation/fixtures';

/**
 * The jobs of `uploads` are parents, and record what they get. Those of `resize` return their data, or die if
 * it is `bad`.
 */
async function setUp(fixture: ClientFixture) {
  const { brokers, clock, random, transport } = fixture.main.options;
  const tidemark = connect(brokers, {
    clock,
    random,
    transport,
    sendTimeout: '20s',
    onError: () => undefined,
  });
  const [uploads, resize] = [tidemark.queue<string>('uploads'), tidemark.queue<string>('resize')];
  for (const name of ['uploads', 'resize'])
    await fixture.admin.queues.create(name, { partitions: 2, deduplicationWindow: 0 });
  const runs: (readonly ChildJob[])[] = [];
  const state = { isRepaired: false };
  uploads.process(async (job) => {
    const children = await job.children<string | undefined>();
    runs.push(children);
    return children.map(({ result, state: outcome }) => result ?? outcome).join();
  });
  const work = ({ data }: QueueJob<string>): string => {
    if (data === 'bad' && !state.isRepaired) throw new UnrecoverableError('no such image');
    return data;
  };
  const startResizing = () => resize.process(work, { concurrency: 100 });
  const add = (children: readonly Partial<Flow>[]) =>
    tidemark.addFlow({
      queue: 'uploads',
      id: 'root',
      data: 'all',
      children: children.map((child) => ({ queue: 'resize', data: 'a', ...child })),
    });
  const untilState = (id: string, expected: string) =>
    fixture.until(async () => (await uploads.find(id))?.state === expected);
  return { fixture, tidemark, uploads, resize, runs, state, startResizing, add, untilState };
}

const withQueues = (test: (app: Awaited<ReturnType<typeof setUp>>) => Promise<void>) => () =>
  ClientFixture.run(async (fixture) => test(await setUp(fixture)));

describe('a flow', () => {
  it(
    'can name a queue that a worker of its client has just begun to create @extended',
    withQueues(async ({ tidemark, uploads, add }) => {
      await uploads.wait((await add([])).id);
      tidemark.queue('new').process(() => 'done');
      expect(await uploads.wait((await add([{ queue: 'new' }])).id)).to.equal('done');
    }),
  );

  it(
    'runs each parent after its children, with their results in the order of the flow',
    withQueues(async ({ tidemark, uploads, resize, runs, startResizing }) => {
      const inner = {
        queue: uploads,
        data: 'inner',
        children: ['b', 'c'].map((data) => ({ queue: resize, data, key: data })),
      };
      const { id, isDuplicate } = await tidemark.addFlow({
        queue: 'uploads',
        name: 'publish',
        data: 'all',
        children: [
          { queue: 'resize', data: 'a', delay: '2s' },
          inner,
          { queue: 'resize', data: 'd', id: 'last' },
        ],
      });
      expect(isDuplicate).to.equal(false);
      expect(await uploads.counts()).to.include({ waitingChildren: 2, delayed: 0, waiting: 0 });
      expect((await uploads.list('waiting-children')).map(({ data }) => data)).to.have.members([
        'all',
        'inner',
      ]);
      expect(await uploads.list('delayed')).to.deep.equal([]);
      expect((await resize.find('last'))!.parent).to.deep.equal({ queue: 'uploads', id });
      const waiting = (await uploads.find(id))!;
      expect(waiting).to.include({ state: 'waiting-children', name: 'publish', dueAt: undefined });
      expect(waiting.children!.waitingFor.map(({ state }) => state)).to.deep.equal([
        'delayed',
        'waiting-children',
        'waiting',
      ]);
      expect(await uploads.runNow(id)).to.equal(false);
      startResizing();
      expect(await uploads.wait(id)).to.equal('a,b,c,d');
      expect(runs).to.have.length(2);
      expect((await uploads.find(id))!.children).to.deep.equal({ total: 3, ended: 3, waitingFor: [] });
    }),
  );

  it(
    'has the age of a waiting parent @extended',
    withQueues(async ({ fixture, uploads, add }) => {
      await add([{}]);
      await fixture.pause(60_000);
      const [found, [listed]] = [(await uploads.find('root'))!, await uploads.list('waiting-children')];
      const sinceAddedMs = fixture.main.options.clock!.wallMs() - found.addedAt!.getTime();
      for (const ageMs of [found.ageMs, listed!.ageMs, sinceAddedMs])
        expect(ageMs).to.be.within(59_000, 65_000);
    }),
  );

  it(
    'is added once while its root holds the ID, and anew afterwards @extended',
    withQueues(async ({ uploads, resize, add, startResizing, untilState }) => {
      await add([{ data: 'first' }]);
      expect(await add([{ data: 'again' }])).to.deep.equal({ id: 'root', isDuplicate: true });
      expect(await resize.counts()).to.include({ waiting: 1 });
      const worker = startResizing();
      expect(await uploads.wait('root')).to.equal('first');
      await worker.close();
      await add([{ data: 'second' }, { data: 'third' }]);
      await untilState('root', 'waiting-children');
      startResizing();
      expect(await uploads.wait('root')).to.equal('second,third');
    }),
  );

  it(
    'stores nothing if a part of it is invalid, missing, taken or full @extended',
    withQueues(async ({ fixture, tidemark, uploads, resize, add }) => {
      const cycle = { queue: 'uploads', children: [] as Flow[] };
      cycle.children.push(cycle);
      expect(await failureOf(tidemark.addFlow(cycle))).to.contain('has a cycle');
      let deep: Flow = { queue: 'resize' };
      for (let level = 0; level < 32; level++) deep = { queue: 'uploads', children: [deep] };
      expect(await failureOf(tidemark.addFlow(deep))).to.contain('more than 32 levels');
      expect(await failureOf(add(Array.from({ length: 20_001 }, () => ({}))))).to.contain(
        'above the limit of 20000',
      );
      expect(await failureOf(add([{ delay: 5, children: [{ queue: 'resize' }] }]))).to.contain(
        'can have no delay',
      );
      expect(await failureOf(add([{}, { queue: 'resise' }]))).to.contain('the queue resise does not exist');
      await resize.add('other', { id: 'taken' });
      expect(await failureOf(add([{}, { id: 'taken' }]))).to.contain('"taken" of a child is taken in resize');
      await resize.setMaxBacklog({ jobs: 1 });
      await fixture.pause(2_000);
      expect(await failureOf(add([{}]))).to.contain('THROTTLING_QUOTA_EXCEEDED');
      await resize.setMaxBacklog(null);
      await uploads.pause();
      await uploads.add('other');
      await uploads.setMaxBacklog({ jobs: 1 });
      await fixture.pause(2_000);
      expect(await failureOf(add([{}]))).to.contain('THROTTLING_QUOTA_EXCEEDED');
      for (const queue of [uploads, resize])
        expect(await queue.counts()).to.deep.equal({
          waiting: 1,
          delayed: 0,
          active: 0,
          retrying: 0,
          dead: 0,
        });
    }),
  );

  it(
    'shows the dead child that blocks it, and continues when that is resent, also after a restart @extended',
    withQueues(async ({ fixture, uploads, resize, state, add, startResizing, runs }) => {
      await add([...Array.from({ length: 30 }, () => ({ delay: '20s' })), { data: 'bad', id: 'broken' }]);
      startResizing();
      const first = async () => (await uploads.find('root'))!.children!.waitingFor[0];
      await fixture.until(async () => (await first())!.id === 'broken');
      await fixture.pause(30_000);
      await fixture.restartBrokers();
      expect(await first()).to.deep.equal({
        queue: 'resize',
        id: 'broken',
        state: 'dead',
        lastError: 'no such image',
      });
      expect(runs).to.have.length(0);
      state.isRepaired = true;
      await resize.resendAll();
      expect(await uploads.wait('root')).to.equal(`${'a,'.repeat(30)}bad`);
      await fixture.restartBrokers();
      await fixture.pause(10_000);
      expect(runs).to.have.length(1);
    }),
  );

  type App = Awaited<ReturnType<typeof setUp>>;
  const losses: readonly (readonly [string, Partial<Flow>, (app: App) => Promise<unknown>, string])[] = [
    ['cancelled', {}, ({ resize }) => resize.cancel('lost'), 'cancelled'],
    ['cancelled while it is delayed', { delay: '1h' }, ({ resize }) => resize.cancel('lost'), 'cancelled'],
    ['drained', {}, ({ resize }) => resize.drain(), 'drained'],
    [
      'drained while it is delayed',
      { delay: '1h' },
      ({ resize }) => resize.drain({ delayed: true }),
      'cancelled',
    ],
    [
      'discarded',
      { data: 'bad' },
      async ({ fixture, resize, startResizing }) => {
        startResizing();
        await fixture.until(async () => (await resize.discardAll()) === 1);
      },
      'discarded',
    ],
    ['deleted with its queue', {}, ({ fixture }) => fixture.admin.queues.delete('resize'), 'deleted'],
  ];
  for (const [what, options, lose, reason] of losses) {
    it(
      `has a dead parent if a child is ${what}, which runs when it is resent${what === 'cancelled' ? '' : ' @extended'}`,
      withQueues(async (app) => {
        const { uploads, runs, add, untilState } = app;
        await add([{ id: 'lost', ...options }]);
        await lose(app);
        await untilState('root', 'dead');
        expect((await uploads.find('root'))!.lastError).to.contain(`queue resize was ${reason}`);
        expect(runs).to.have.length(0);
        await uploads.resendAll();
        await untilState('root', 'completed');
        expect(runs[0]![0]).to.include({ id: 'lost', state: 'cancelled', reason, optional: false });
      }),
    );
  }

  const crashes: readonly (readonly [string, Partial<Flow>, string, (queue: Queue) => Promise<unknown>])[] = [
    ['cancels a child', {}, '__share_group_state', (queue) => queue.cancel('lost')],
    ['cancels a delayed child', { delay: '1h' }, '__schedules', (queue) => queue.cancel('lost')],
    ['drains a delayed child', { delay: '1h' }, '__schedules', (queue) => queue.drain({ delayed: true })],
    ['discards a child', { data: 'bad' }, 'resize-dead', (queue) => queue.discardAll()],
  ];
  const crashAt = ({ fixture }: App, topic: string, act: (queue: Queue) => Promise<unknown>) =>
    crashAtCommit(fixture, topic, (operator) => act(operator.queue('resize')));
  for (const [what, options, topic, act] of crashes) {
    it(
      `has a dead parent after all brokers and the client have crashed while it ${what} @extended`,
      withQueues(async (app) => {
        await app.add([{ id: 'lost', ...options }]);
        if (options.data === 'bad') app.startResizing();
        await crashAt(app, topic, act);
        expect(await failureOf(app.uploads.wait('root', { timeout: '1m' }))).to.contain('its child lost');
      }),
    );
  }

  for (const delay of [undefined, '30s']) {
    it(
      `keeps a ${delay === undefined ? 'waiting' : 'delayed'} child whose cancellation was only announced @extended`,
      withQueues(async (app) => {
        await app.add([{ id: 'lost', delay }]);
        await crashAt(app, 'resize-job-events', (queue) => queue.cancel('lost'));
        await app.fixture.pause(15_000);
        app.startResizing();
        expect(await app.uploads.wait('root')).to.equal('a');
        await app.fixture.pause(35_000);
        expect((await app.resize.find('lost'))!.state).to.equal('completed');
      }),
    );
  }

  it(
    'runs a parent without an optional child @extended',
    withQueues(async ({ uploads, resize, add, startResizing }) => {
      await add([{ id: 'lost', optional: true }, {}]);
      await resize.cancel('lost');
      startResizing();
      expect(await uploads.wait('root')).to.equal('cancelled,a');
    }),
  );

  it(
    'counts a dead optional child as ended, once and for good @extended',
    withQueues(async ({ fixture, uploads, resize, state, add, startResizing, runs }) => {
      await add([
        { id: 'broken', data: 'bad', optional: true },
        { id: 'late', delay: '1h' },
      ]);
      startResizing();
      await fixture.until(async () => (await resize.counts()).dead === 1);
      await fixture.pause(2_000);
      const { ended, waitingFor } = (await uploads.find('root'))!.children!;
      expect([ended, waitingFor.map(({ id }) => id)]).to.deep.equal([1, ['late']]);
      await resize.runNow('late');
      expect(await uploads.wait('root', { timeout: '1m' })).to.equal('dead,a');
      expect(runs[0]![0]).to.include({ state: 'dead', reason: 'no such image', optional: true });
      state.isRepaired = true;
      await resize.resendAll();
      await fixture.until(async () => (await resize.find('broken'))?.state === 'completed');
      await fixture.restartBrokers();
      await fixture.pause(5_000);
      expect(runs).to.deep.equal([await fixture.admin.queues.listChildren('uploads', 'root')]);
    }),
  );

  it(
    'keeps the children of a cancelled parent, and tells the parent above @extended',
    withQueues(async ({ uploads, resize, add, startResizing, untilState, runs }) => {
      await add([{ queue: 'uploads', id: 'inner', children: [{ queue: 'resize', id: 'leaf', data: 'a' }] }]);
      await uploads.drain({ delayed: true });
      expect(await uploads.cancel('inner')).to.equal('cancelled');
      await untilState('root', 'dead');
      startResizing();
      expect(await resize.wait('leaf')).to.equal('a');
      expect(runs).to.have.length(0);
    }),
  );

  it(
    'does not involve a queue that was created again @extended',
    withQueues(async ({ fixture, resize, add, startResizing, runs }) => {
      await add([{ id: 'orphan' }]);
      await fixture.admin.queues.delete('uploads');
      await fixture.admin.queues.create('uploads');
      startResizing();
      expect(await resize.wait('orphan')).to.equal('a');
      await fixture.pause(3_000);
      expect([runs, await fixture.records('uploads-job-events')]).to.deep.equal([[], []]);
    }),
  );

  it(
    'counts a child that is completed in a transaction @extended',
    withQueues(async ({ tidemark, uploads, resize, add }) => {
      await add([{}]);
      resize.process(async ({ transaction }) => {
        await tidemark.topic('sizes').send(1, { transaction });
        return 'committed';
      });
      expect(await uploads.wait('root')).to.equal('committed');
    }),
  );

  it(
    'ignores a job that copies the headers of a child, and an operator who moves its parent @extended',
    withQueues(async ({ fixture, uploads, resize, add, startResizing }) => {
      await add([{ id: 'real', delay: '1h' }]);
      const { value } = (await resize.find('real'))!.record.headers.find(
        ({ key }) => key === 'tidemark.job.parent',
      )!;
      const { id } = await resize.add('forged', {
        headers: { 'tidemark.job.parent': Buffer.from(value!).toString() },
      });
      startResizing();
      await resize.wait(id);
      const { record } = (await uploads.find('root'))!;
      expect(await failureOf(fixture.admin.schedules.reschedule(record, 0))).to.contain(
        'waits for its children',
      );
      await fixture.pause(2_000);
      await resize.runNow('real');
      expect(await uploads.wait('root')).to.equal('a');
    }),
  );
});

describe('a child with failParentOnFailure', () => {
  const bad = { queue: 'resize', id: 'leaf', data: 'bad', failParentOnFailure: true };
  const inner = { queue: 'uploads', id: 'inner', children: [bad] };

  it(
    'fails each level that has the option, and these can be resent only from the bottom up @extended',
    withQueues(async ({ fixture, uploads, resize, runs, state, add, startResizing }) => {
      await add([{ ...inner, failParentOnFailure: true }, {}]);
      startResizing();
      expect(await failureOf(uploads.wait('root'))).to.include(
        'its child inner in the queue uploads is dead: its child leaf in the queue resize is dead: no such image',
      );
      await fixture.restartBrokers();
      await fixture.until(async () => (await uploads.counts()).dead === 2);
      expect(await failureOf(uploads.resendAll())).to.include('without the results of its children');
      expect(runs).to.deep.equal([]);
      state.isRepaired = true;
      for (const [queue, id] of [
        [resize, 'leaf'],
        [uploads, 'inner'],
        [uploads, 'root'],
      ] as const) {
        expect(await queue.resend(id)).to.equal(true);
        await queue.wait(id);
      }
      expect(await uploads.wait('root')).to.equal('bad,a');
    }),
  );

  it(
    'fails no job above an optional one, and lets its parent be resent after it is discarded @extended',
    withQueues(async ({ uploads, resize, add, startResizing }) => {
      await add([{ ...inner, optional: true }]);
      startResizing();
      expect(await uploads.wait('root')).to.equal('dead');
      await resize.discard('leaf');
      await uploads.resend('inner');
      expect(await uploads.wait('inner')).to.equal('cancelled');
      expect(await failureOf(add([{ ...bad, optional: true }]))).to.include('set either');
    }),
  );

  it(
    'fails a parent in a paused queue without workers, however long its error is @extended',
    withQueues(async ({ tidemark, resize }) => {
      const idle = tidemark.queue('idle');
      await idle.pause();
      resize.process(() => Promise.reject(new UnrecoverableError('€'.repeat(2_000))));
      const { id } = await tidemark.addFlow({ queue: idle, children: [bad] });
      expect(await failureOf(idle.wait(id, { timeout: '20s' }))).to.include('is dead: €€€');
    }),
  );
});

describe('a waiting parent', () => {
  it(
    'shows the progress of its children @extended',
    withQueues(async ({ fixture, uploads, resize, add }) => {
      await add([{}, { delay: '1h' }]);
      resize.process(async (job) => {
        job.progress({ percent: 40 });
        await fixture.pause(60_000);
      });
      await fixture.pause(2_000);
      const { waitingFor } = (await uploads.find('root'))!.children!;
      expect(waitingFor.map(({ progress }) => progress)).to.deep.equal([{ percent: 40 }, undefined]);
    }),
  );
});
