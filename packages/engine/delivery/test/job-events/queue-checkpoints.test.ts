// The state of a queue between two checkpoints, when only its event log has the latest changes.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

const JOBS = { topic: 'jobs', partition: 0 };
const ALL_EVENTS = { topic: 'jobs-job-events', partition: 0, beforeOffset: 'end' } as const;

async function setUp(fixture: ClientFixture) {
  const application = (name: string) => {
    const { brokers, clock, random, transport } = fixture.process(name).options;
    return connect(brokers, { clock, random, transport, onError: () => undefined });
  };
  await fixture.admin.queues.create('jobs', { attempts: 3, backoff: '1m', partitions: 1 });
  const [queue, worker] = [application('producer').queue<string>('jobs'), application('worker')];
  const runs: string[] = [];
  worker.queue<string>('jobs').process(
    async ({ data }) => {
      runs.push(data);
      if (data === 'fails') throw new Error('not yet');
      if (data === 'slow') await fixture.pause(8_000);
      if (data === 'large') await fixture.pause(500 - (fixture.nowMs % 500));
      return data === 'large' ? 'x'.repeat(300_000) : data;
    },
    { concurrency: 5 },
  );
  /** Resolves when the jobs have started, and the quick ones have ended. */
  const run = async (...jobs: string[]): Promise<void> => {
    const count = runs.length + jobs.length;
    await Promise.all(jobs.map((data) => queue.add(data)));
    await fixture.until(() => runs.length === count);
    await fixture.pause(100);
  };
  return { fixture, groups: fixture.admin.groups, queue, worker, runs, run };
}

const scenario = (test: (app: Awaited<ReturnType<typeof setUp>>) => Promise<void>) => () =>
  ClientFixture.run(async (fixture) => test(await setUp(fixture)));

describe('a queue whose checkpoint is behind', () => {
  it(
    'keeps its locks, delays and finished jobs through two restarts @extended',
    scenario(async ({ fixture, queue, runs, run }) => {
      for (const data of ['fails', 'done', 'slow']) await run(data);
      for (let restarts = 0; restarts < 2; restarts++) {
        await fixture.restartBrokers();
        expect(await queue.counts()).to.include({ waiting: 0, active: 1, retrying: 1 });
      }
      await fixture.until(async () => (await queue.counts()).active === 0);
      expect(runs).to.deep.equal(['fails', 'done', 'slow']);
    }),
  );

  it(
    'reports its exact offsets and lag',
    scenario(async ({ groups, run }) => {
      await run('done', 'slow', 'done');
      expect((await groups.listShareOffsets('jobs'))[0]).to.include({ startOffset: 1, lag: 1 });
    }),
  );

  for (const how of ['seek', 'reset']) {
    it(
      `does not finish jobs again that a ${how} has reopened @extended`,
      scenario(async ({ fixture, groups, queue, worker, run }) => {
        await run('done', 'done');
        await worker.close();
        if (how === 'seek') await groups.seek('jobs', [{ ...JOBS, to: 0 }]);
        else await groups.alterShareOffsets('jobs', [{ ...JOBS, startOffset: 0 }]);
        await fixture.restartBrokers();
        expect(await queue.counts()).to.include({ waiting: 2 });
      }),
    );
  }

  it(
    'repeats no job after an operator has deleted its events @extended',
    scenario(async ({ fixture, runs, run }) => {
      await run('first');
      const [deleted] = await fixture.admin.topics.deleteRecords([ALL_EVENTS]);
      expect(deleted!.logStartOffset).to.be.above(0);
      await fixture.restartBrokers();
      await run('second');
      expect(runs).to.deep.equal(['first', 'second']);
    }),
  );

  it(
    'has one result for each job after a crash between the appends of a large write @extended',
    scenario(async ({ fixture, queue, runs }) => {
      await Promise.all([1, 2, 3].map(() => queue.add('large')));
      await fixture.until(() => runs.length === 3);
      let restarted: Promise<void> | undefined;
      fixture.onCommitted((topic) => {
        if (topic === ALL_EVENTS.topic) restarted ??= fixture.restartBrokers();
      });
      await fixture.until(async () => restarted !== undefined && (await queue.counts()).active === 0);
      const events = (await fixture.records(ALL_EVENTS.topic)).filter(({ key }) => key !== null);
      expect([runs.length, events.length]).to.deep.equal([3, 3]);
    }),
  );

  it(
    'shows a listener no gap if only state records were deleted @extended',
    scenario(async ({ fixture, queue, run }) => {
      const next = async (after?: string) => {
        for await (const event of queue.events({ after })) return event;
        return undefined;
      };
      const waiting = next();
      await fixture.pause(500);
      await run('slow');
      await fixture.admin.topics.deleteRecords([ALL_EVENTS]);
      const first = (await waiting)!;
      await fixture.admin.topics.deleteRecords([ALL_EVENTS]);
      await run('done');
      expect([first.type, (await next(first.position))!.type]).to.deep.equal(['completed', 'completed']);
    }),
  );
});
