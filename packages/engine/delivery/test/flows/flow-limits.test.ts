// No flow waits for ever or without a reason, and none takes more than its share.
import { expect } from 'chai';
import { connect, UnrecoverableError, type Flow } from '@tidemark/client';
import {
  ClientFixture,
  failureOf,
  sendHeartbeatsInstead,
  type FixtureOptions,
} from '@tidemark/simulation/fixtures';

const MIB = 1024 * 1024;

async function setUp(fixture: ClientFixture) {
  const { brokers, clock, random, transport } = fixture.main.options;
  const tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
  for (const name of ['uploads', 'resize'])
    await fixture.admin.queues.create(name, {
      partitions: 1,
      deduplicationWindow: 0,
      keepFinished: { bytes: MIB },
    });
  const [uploads, resize] = [tidemark.queue<string>('uploads'), tidemark.queue<string>('resize')];
  const flowOf = (id: string, children: readonly Partial<Flow>[], queue = 'uploads'): Flow => ({
    queue,
    id,
    children: children.map((child) => ({ queue: 'resize', data: 'a', ...child })),
  });
  const add = (...children: Partial<Flow>[]) => tidemark.addFlow(flowOf('root', children));
  /** A job with the data `large` has a result of 300 KB. */
  const startWorkers = (): void => {
    uploads.process(async (job) =>
      job.data === 'large'
        ? 'x'.repeat(300_000)
        : (await job.children<string | undefined>())
            .map(({ result, state }) => result?.slice(0, 5) ?? state)
            .join(),
    );
    resize.process(({ data }) => {
      if (data === 'bad') throw new UnrecoverableError('no image');
      return data === 'large' ? 'x'.repeat(300_000) : data;
    });
  };
  const deleteRecords = (topic: string) =>
    failureOf(fixture.admin.topics.deleteRecords([{ topic, partition: 0, beforeOffset: 'end' }]));
  return { fixture, tidemark, uploads, resize, flowOf, add, startWorkers, deleteRecords };
}

const scenario =
  (test: (app: Awaited<ReturnType<typeof setUp>>) => Promise<void>, options?: FixtureOptions) => () =>
    ClientFixture.run(async (fixture) => test(await setUp(fixture)), options);

describe('a parent that loses a child @extended', () => {
  it(
    'is dead although its queue has never had a worker',
    scenario(async ({ uploads, resize, add }) => {
      await add({ id: 'child' });
      await resize.cancel('child');
      expect(await failureOf(uploads.wait('root', { timeout: '20s' }))).to.contain('its child child');
      expect(await uploads.counts()).to.include({ waiting: 0, dead: 1 });
    }),
  );

  it(
    'is told, because DeleteRecords stops at an unfinished child',
    scenario(async ({ uploads, resize, add, deleteRecords }) => {
      await add({ delay: '1h', optional: true });
      await resize.add('other');
      expect(await deleteRecords('resize')).to.equal('no error');
      await uploads.cancel('root');
      await add({});
      expect(await deleteRecords('resize')).to.contain('drain, cancel or discard those first');
      await resize.drain();
      expect(await deleteRecords('resize')).to.equal('no error');
      expect(await failureOf(uploads.wait('root', { timeout: '20s' }))).to.contain('was drained');
    }),
  );

  it(
    'is told, because DeleteRecords stops at a dead child',
    scenario(async ({ uploads, resize, add, startWorkers, deleteRecords, fixture }) => {
      startWorkers();
      await add({ data: 'bad' });
      await fixture.until(async () => (await resize.list('dead')).length === 1);
      expect(await deleteRecords('resize-dead')).to.contain('drain, cancel or discard those first');
      await resize.discardAll();
      expect(await deleteRecords('resize-dead')).to.equal('no error');
      expect(await failureOf(uploads.wait('root', { timeout: '20s' }))).to.contain('was discarded');
    }),
  );

  it(
    'says that the child is missing if a filter of the group has passed over it',
    scenario(async ({ fixture, uploads, add, startWorkers }) => {
      await fixture.configureGroup('resize', { 'share.filter.selector': "size = 'small'" });
      startWorkers();
      await add({});
      const lastError = async () => (await uploads.find('root'))!.children!.waitingFor[0]!.lastError;
      await fixture.until(lastError);
      expect(await lastError()).to.contain('missing from its queue');
    }),
  );
});

describe('an unfinished parent @extended', () => {
  it(
    'keeps its own events, and lets retention delete those of later jobs',
    scenario(
      async ({ fixture, uploads, resize, add, startWorkers }) => {
        startWorkers();
        await add(
          {},
          { data: 'bad', optional: true },
          { id: 'second', data: 'b', delay: '1h' },
          { id: 'last', data: 'c', delay: '1h' },
        );
        for (let round = 0; round < 2; round++) {
          const first = (await uploads.add('large')).id;
          for (let count = 0; count < 10; count++) await uploads.wait((await uploads.add('large')).id);
          await fixture.until(async () => (await uploads.find(first)) === undefined);
          await fixture.restartBrokers();
          await resize.runNow('second');
        }
        await resize.runNow('last');
        expect(await uploads.wait('root', { timeout: '1m' })).to.equal('a,dead,b,c');
      },
      { hasCleanup: true },
    ),
  );

  it(
    'makes its queue reject flows while the results of children fill keepFinished.bytes',
    scenario(async ({ fixture, tidemark, uploads, resize, flowOf, add, startWorkers }) => {
      startWorkers();
      await add(...Array.from({ length: 4 }, () => ({ data: 'large' })), { id: 'last', delay: '1h' });
      await fixture.until(async () => (await uploads.find('root'))!.children!.ended === 4);
      const next = flowOf('next', [{}]);
      expect(await failureOf(tidemark.addFlow(next))).to.contain('raise keepFinished.bytes');
      expect(await uploads.find('next')).to.equal(undefined);
      await resize.runNow('last');
      await uploads.wait('root');
      await fixture.pause(100);
      await tidemark.addFlow(next);
      expect(await uploads.wait('next')).to.equal('a');
    }),
  );
});

describe('flows @extended', () => {
  it(
    'continue while the queue of other parents is not available',
    scenario(async ({ fixture, tidemark, uploads, resize, flowOf, startWorkers }) => {
      await fixture.admin.queues.create('lonely', { partitions: 1, replicationFactor: 1 });
      await tidemark.addFlow(
        flowOf('stuck', [{ data: 'x' }, { id: 'later', data: 'y', delay: '1h' }], 'lonely'),
      );
      // The markers of that transaction must reach the only replica, or its producer cannot begin another.
      await fixture.pause(200);
      const { leaderId } = (await fixture.admin.topics.describe('lonely-job-events')).partitions[0]!;
      const host = fixture.hosts.find(({ id }) => id === leaderId)!;
      host.end('kill');
      startWorkers();
      for (const id of ['first', 'second']) {
        await tidemark.addFlow(flowOf(id, [{}]));
        expect(await uploads.wait(id, { timeout: '30s' })).to.equal('a');
        await resize.runNow('later');
      }
      await resize.wait('later');
      host.start();
      const lonely = tidemark.queue('lonely');
      lonely.process(async (job) => (await job.children()).map(({ result }) => result).join());
      expect(await lonely.wait('stuck', { timeout: '1m' })).to.equal('x,y');
    }),
  );

  it(
    'can take longer to add than a small transaction may',
    scenario(
      async ({ fixture, tidemark, resize, flowOf }) => {
        // `onCommitted` also reports that a broker begins to lead a new partition.
        await fixture.pause(200);
        let healing: Promise<void> | undefined;
        fixture.onCommitted((topic) => {
          if (topic !== 'resize' || healing !== undefined) return;
          fixture.isolate('main');
          void sendHeartbeatsInstead(fixture);
          healing = fixture.pause(13_000).then(() => fixture.network.heal());
        });
        await tidemark.addFlow(
          flowOf(
            'root',
            Array.from({ length: 2_000 }, () => ({})),
          ),
        );
        const [first] = await resize.list('waiting', { limit: 1 });
        expect(first!.record.offset, 'no attempt was aborted').to.equal(0);
      },
      { maxEvents: 500_000 },
    ),
  );
});

describe('a flow in a transaction @extended', () => {
  it(
    'is added once with the completion of a job, although the handler runs twice',
    scenario(async ({ fixture, tidemark, uploads, resize, flowOf, startWorkers }) => {
      const steps = tidemark.queue('steps', { backoff: 100 });
      const added: { readonly id: string }[] = [];
      steps.process(async ({ transaction, attempt }) => {
        added.push(
          await tidemark.addFlow({ ...flowOf('', [{}, { data: 'b' }]), id: undefined }, { transaction }),
        );
        await resize.add('plain', { transaction });
        // As a result, it would complete the job.
        return attempt === 1 ? new Error('not yet') : 'done';
      });
      expect(await steps.wait((await steps.add({})).id)).to.equal('done');
      await fixture.pause(1_000);
      expect(() => added[0]!.id).to.throw('until its transaction is committed');
      expect([(await uploads.counts()).waitingChildren, (await resize.counts()).waiting]).to.deep.equal([
        1, 3,
      ]);
      startWorkers();
      expect(await uploads.wait(added[1]!.id)).to.equal('a,b');
    }),
  );

  it(
    'is left out if its ID is taken, and fails the transaction if that of a child is',
    scenario(async ({ tidemark, resize, flowOf, add }) => {
      await add({ id: 'child' });
      const commit = (flow: Flow) =>
        tidemark.transaction(async (transaction) => {
          await resize.add('plain', { transaction });
          await tidemark.addFlow(flow, { transaction });
        });
      await commit(flowOf('root', [{}]));
      expect(await failureOf(commit(flowOf('other', [{ id: 'child' }])))).to.contain('of a child is taken');
      expect((await resize.list('waiting')).map(({ data }) => data)).to.deep.equal(['a', 'plain']);
    }),
  );
});
